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
    func: targetPlan.swap
    old: |
      for _, m := range w.kept {
      	if !m.Voter {
      		changes = append(changes, confchange.Change{Kind: confchange.Promote, Member: confchange.Member{ID: m.ID}})
      	}
      }
      for _, m := range w.extra {
      	changes = append(changes, confchange.Change{Kind: confchange.Remove, Member: confchange.Member{ID: m.ID}})
      }
    new: |
      for _, m := range w.extra {
      	changes = append(changes, confchange.Change{Kind: confchange.Remove, Member: confchange.Member{ID: m.ID}})
      }
      for _, m := range w.kept {
      	if !m.Voter && len(w.extra) == 0 {
      		changes = append(changes, confchange.Change{Kind: confchange.Promote, Member: confchange.Member{ID: m.ID}})
      	}
      }
