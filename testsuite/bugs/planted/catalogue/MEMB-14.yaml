id: MEMB-14
title: a new replica inherits its predecessor's term and entries
origin: external
source: "cockroachdb/cockroach#40470, #21146; tikv/tikv#15439"
oracles: [core-invariant, election-safety, leadership, leader-append-only, log-matching, leader-completeness, state-hash, durability, recovery, monotone-progress, configuration, linearizability, read-index, crash]
plan: MEMB-11
specification:
  class: covered
  reason: The log panics when the new replica writes a lower term than the old one's; in the other runs all steps are allowed.
edits:
  - package: kv/wal
    func: state.apply
    old: |
      *st = state{replica: s.replica}
      s.reset = true
    new: 'st.replica = s.replica'
