id: SNAP-07
title: a snapshot reads the engine while it changes, not a frozen view
origin: external
source: "vesoft-inc/nebula#3710"
oracles: [rules/snapshot-invalid]
specification:
  class: covered
  rule: Apply/plain-map-result
edits:
  - package: kv/machine
    func: Machine.Export
    old: 's, err := m.engine.Snapshot()'
    new: |
      s, err := m.engine.Snapshot()
      // The methods of the engine hide those of the snapshot, which are embedded more deeply.
      type frozen struct{ env.Snapshot }
      s = struct {
      	env.Reader
      	frozen
      }{m.engine, frozen{s}}
