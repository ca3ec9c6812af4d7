id: SESS-05
title: an expired session is re-created by its next command, so that a late retry is applied again
origin: external
source: "apache/ratis PR#915, apache/iotdb PR#11045"
oracles: [linearizability, read-index, crash/machine, state-hash, serializability]
edits:
  - package: kv/machine
    func: Machine.activeSession
    old: |
      if s == nil {
      	return nil
      }
      if m.expired(s) {
      	m.dropSession(s)
      	return nil
      }
    new: |
      if s != nil && m.expired(s) {
      	m.dropSession(s)
      	s = nil
      }
      if s == nil {
      	s = &session{id: id, lastActive: m.meta.logTime, lastIndex: index}
      	m.sessions.add(s)
      }
