id: DISK-11
title: a segment is purged although an idle group still needs it
origin: external
source: "tikv/raft-engine 2c76690 (#314), 3353011 (#288), 2bac95b (#142, effect in tikv PR#11885)"
quick: true
oracles: [durability/unreadable, crash/wal, recovery, liveness/no-progress-after-healing]
sharded: true
specification:
  class: outside
  reason: The log cannot be opened after a crash, and a replica that does not start takes no step.
edits:
  - package: kv/wal
    func: Log.plan
    old: |2
      	return cmp.Or(cmp.Compare(a.oldest, b.oldest), cmp.Compare(a.group, b.group))
      })
    new: |2
      	return cmp.Or(cmp.Compare(a.oldest, b.oldest), cmp.Compare(a.group, b.group))
      })
      holders = holders[max(len(holders)-1, 0):]
  - package: kv/wal
    func: Log.Prune
    old: 'l.mustNotNeed(floor)'
    new: ''
