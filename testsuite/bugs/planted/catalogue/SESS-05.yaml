id: SESS-05
title: an expired session is re-created by its next command, so that a late retry is applied again
origin: external
source: "apache/ratis PR#915, apache/iotdb PR#11045"
oracles: [linearizability, read-index, crash/machine, state-hash, serializability]
specification:
  class: covered
  rule: Apply/first-execution
edits:
  - package: kv/machine
    func: sessionTable.touch
    old: |
      if s == nil {
      	return nil
      }
      if t.expired(s) {
      	t.drop(s)
      	return nil
      }
    new: |
      if s != nil && t.expired(s) {
      	t.drop(s)
      	s = nil
      }
      if s == nil {
      	s = &session{id: id, lastActive: t.store.meta.logTime, lastIndex: index}
      	t.add(s)
      }
