id: DISK-11
title: a segment is purged although an idle group still needs it
source: "tikv/raft-engine 2c76690 (#314), 3353011 (#288), 2bac95b (#142, effect in tikv PR#11885)"
oracles: [durability/unreadable, crash/wal, recovery, liveness/no-progress-after-healing]
sharded: true
edits:
  - file: kv/wal/prune.go
    old: |2
      		return cmp.Or(cmp.Compare(a.oldest, b.oldest), cmp.Compare(a.group, b.group))
      	})
    new: |2
      		return cmp.Or(cmp.Compare(a.oldest, b.oldest), cmp.Compare(a.group, b.group))
      	})
      	holders = holders[max(len(holders)-1, 0):]
  - file: kv/wal/prune.go
    old: |2
      	l.mustNotNeed(floor)
    new: ""
