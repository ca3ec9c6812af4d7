id: SHARD-06c
title: a group does not record the epoch of its configuration
origin: external
source: "tikv/tikv#6460"
sharded: true
quick: true
oracles: [liveness]
specification:
  class: other-layer
edits:
  - package: kv/replica
    func: Membership.Converge
    old: |
      if target.Epoch > config.Epoch {
      	changes = append(changes, confchange.Change{Kind: confchange.Advance, Epoch: target.Epoch})
      }
    new: ''
