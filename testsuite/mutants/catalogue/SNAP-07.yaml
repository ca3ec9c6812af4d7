id: SNAP-07
title: a snapshot reads the engine while it changes, not a frozen view
source: "vesoft-inc/nebula#3710"
directed:
  package: ./kv/machine
  run: TestAnInstalledSnapshotIsTheStateItWasTakenOf
edits:
  - file: kv/machine/export.go
    old: |2
      	s, err := m.engine.Snapshot()
    new: |2
      	s, err := m.engine.Snapshot()
      	s = notFrozen{s, m.engine}
  - file: kv/machine/export.go
    old: |2-
      var errNothingApplied
    new: |2-
      type notFrozen struct {
      	env.Snapshot
      	engine env.Reader
      }

      func (s notFrozen) Scan(lo, hi []byte, fn func(key, value []byte) bool) error { return s.engine.Scan(lo, hi, fn) }

      var errNothingApplied
