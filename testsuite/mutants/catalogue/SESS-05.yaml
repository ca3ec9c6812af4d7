id: SESS-05
title: an expired session is re-created by its next command, so that a late retry is applied again
source: "apache/ratis PR#915, apache/iotdb PR#11045"
oracles: [linearizability, read-index, crash/machine, state-hash, serializability]
edits:
  - file: kv/machine/exactlyonce.go
    old: |2
      	s := m.sessions.byID[id]
      	if s == nil {
      		return nil
      	}
      	if m.expired(s) {
      		m.dropSession(s)
      		return nil
      	}
    new: |2
      	s := m.sessions.byID[id]
      	if s != nil && m.expired(s) {
      		m.dropSession(s)
      		s = nil
      	}
      	if s == nil {
      		s = &session{id: id, lastActive: m.meta.logTime, lastIndex: index}
      		m.sessions.add(s)
      	}
