id: SNAP-14
title: entries left in the first segment are counted from the snapshot's index on
origin: external
source: canonical/raft a3de078 (found by Jepsen)
seeds: 10000
oracles: [core-invariant, election-safety, leadership, leader-append-only, log-matching, leader-completeness, state-hash, durability, recovery, monotone-progress, configuration, linearizability, read-index, liveness, crash]
specification:
  class: covered
  reason: The core refuses to start from the inconsistent log, and a replica that does not start takes no step.
edits:
  - package: kv/wal
    func: groupIndex.apply
    old: |
      if s.reset {
      	x.extents = x.extents[:0]
      }
    new: ''
  - package: kv/wal
    func: state.advance
    old: 'if m.Index <= st.last && st.term(m.Index) == m.Term {'
    new: 'if m.Index <= st.last {'
