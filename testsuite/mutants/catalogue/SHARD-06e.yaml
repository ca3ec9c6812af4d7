id: SHARD-06e
title: the leader of a group follows an older table than the group did before
origin: external
source: "tikv/tikv#6460"
directed:
  package: ./kv/replica
  run: TestGroupConvergesOnItsTarget
specification:
  class: other-layer
edits:
  - package: kv/replica
    func: Membership.Converge
    old: |
      if target.Epoch < config.Epoch {
      	return false
      }
    new: ''
