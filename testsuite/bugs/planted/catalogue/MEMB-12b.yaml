id: MEMB-12b
title: the old voters are removed before the new ones are promoted
origin: external
source: "async-raft/async-raft#113"
sharded: true
oracles: [liveness]
specification:
  class: not-safety
edits:
  - package: kv/replica
    func: targetPlan.swapVoters
    old: |
      for _, m := range p.kept {
      	if !m.Voter {
      		changes = append(changes, confchange.Change{Kind: confchange.Promote, Member: confchange.Member{ID: m.ID}})
      	}
      }
      for _, m := range p.extra {
      	changes = append(changes, confchange.Change{Kind: confchange.Remove, Member: confchange.Member{ID: m.ID}})
      }
    new: |
      for _, m := range p.extra {
      	changes = append(changes, confchange.Change{Kind: confchange.Remove, Member: confchange.Member{ID: m.ID}})
      }
      for _, m := range p.kept {
      	if !m.Voter && len(p.extra) == 0 {
      		changes = append(changes, confchange.Change{Kind: confchange.Promote, Member: confchange.Member{ID: m.ID}})
      	}
      }
