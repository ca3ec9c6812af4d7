id: SESS-02
title: the last use of sessions is not part of a snapshot
origin: external
source: logcabin 445f383
oracles: [core-invariant, election-safety, leadership, leader-append-only, log-matching, leader-completeness, state-machine-safety, state-hash, durability, recovery, monotone-progress, configuration, read-index, linearizability]
seeds: 20000
edits:
  - package: kv/machine
    func: Machine.Install
    old: 'm.meta, m.feature, m.restore, m.sessions = next.meta, next.feature, next.restore, next.sessions'
    new: |
      m.meta, m.feature, m.restore, m.sessions = next.meta, next.feature, next.restore, next.sessions
      for s := m.sessions.oldest; s != nil; s = s.newer {
      	s.lastActive = m.meta.logTime
      }
