id: VIEW-05
title: a page of a snapshot shows the present state instead of the kept one
origin: own
source: "NODE-20: a page comes from the state that was taken"
quick: true
oracles: [snapshot/wrong-pairs]
edits:
  - package: kv/machine
    func: Machine.View
    old: 's, err := m.engine.Snapshot()'
    new: |
      s, err := m.engine.Snapshot()
      // The methods of the engine hide those of the snapshot, which are embedded more deeply.
      type frozen struct{ env.Snapshot }
      s = struct {
      	env.Reader
      	frozen
      }{m.engine, frozen{s}}
