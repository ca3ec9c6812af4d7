id: DISK-11c
title: the vote of an idle group is lost when its old segments are purged
origin: external
source: "tikv/raft-engine 2c76690 (#314), 3353011 (#288), 2bac95b (#142, effect in tikv PR#11885)"
quick: true
oracles: [rules/checkpoint]
specification:
  class: covered
  reason: It needs a restart after all of an idle group's records were pruned; no run lost a vote that way.
edits:
  - package: kv/wal
    func: appendCheckpoint
    old: 'uint64(id), uint64(st.replica), st.hard.Term, uint64(st.hard.Vote), st.hard.Commit,'
    new: 'uint64(id), uint64(st.replica), st.hard.Term, 0, st.hard.Commit,'
