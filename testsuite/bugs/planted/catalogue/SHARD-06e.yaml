id: SHARD-06e
title: the leader of a group follows an older table than the group did before
origin: external
source: "tikv/tikv#6460"
oracles: [rules/follows-older-table]
sharded: true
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
