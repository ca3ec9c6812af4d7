id: SESS-02
title: the last use of sessions is not part of a snapshot
origin: external
source: logcabin 445f383
oracles: [core-invariant, election-safety, leadership, leader-append-only, log-matching, leader-completeness, state-hash, durability, recovery, monotone-progress, configuration, read-index, linearizability]
seeds: 20000
specification:
  class: covered
  rule: Apply/plain-map-result
edits:
  - package: kv/machine
    func: Machine.Install
    old: 'm.state, m.stage = next, nil'
    new: |
      m.state, m.stage = next, nil
      for s := m.sessions.oldest; s != nil; s = s.newer {
      	s.lastActive = m.store.meta.logTime
      }
