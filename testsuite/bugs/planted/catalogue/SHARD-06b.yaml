id: SHARD-06b
title: a group follows its leader's table, even if it is older than the one before
origin: external
source: "tikv/tikv#6460"
sharded: true
oracles: [placement/configuration-goes-back]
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
  - package: kv/replica
    func: Membership.Converge
    old: 'if target.Epoch > config.Epoch {'
    new: 'if target.Epoch != config.Epoch {'
  - package: raft/confchange
    func: Config.advance
    old: 'if epoch <= c.Epoch {'
    new: 'if epoch == c.Epoch {'
