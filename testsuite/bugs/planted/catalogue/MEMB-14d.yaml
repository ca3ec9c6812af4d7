id: MEMB-14d
title: tombstones are lost with the segments that they were written to
origin: external
source: "cockroachdb/cockroach#40470, #21146; tikv/tikv#15439"
sharded: true
seeds: 10000
oracles: [placement/zombie, node-failure, crash, core-invariant, election-safety, leadership, leader-append-only, log-matching, leader-completeness, state-hash, durability, recovery, monotone-progress, configuration, linearizability, read-index, liveness]
specification:
  class: covered
  rule: Restart/keeps-term
edits:
  - package: kv/wal
    func: appendCheckpoint
    old: 'if st.replica == 0 {'
    new: 'if st.replica == 0 || st.hard.Term == tombTerm {'
