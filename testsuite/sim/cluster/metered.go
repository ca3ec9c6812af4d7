package cluster

import (
	"time"

	"github.com/holdfastdb/holdfast/kv/env"
)

// metered returns an engine that charges the node's running job for each record (plan.Costs).
func (m *Member) metered(e env.Engine) env.Engine {
	cost := m.cluster.plan.Costs.Record
	if cost == 0 {
		return e
	}
	return &meteredEngine{e, func(records int) { m.Process.Charge(time.Duration(records) * cost) }}
}

// meter charges for a number of records.
type meter func(records int)

// each wraps the callback of a scan.
func (charge meter) each(fn func(key, value []byte) bool) func(key, value []byte) bool {
	return func(key, value []byte) bool {
		charge(1)
		return fn(key, value)
	}
}

type meteredEngine struct {
	env.Engine
	charge meter
}

func (e *meteredEngine) Get(key []byte) ([]byte, bool, error) {
	e.charge(1)
	return e.Engine.Get(key)
}

func (e *meteredEngine) Scan(lo, hi []byte, fn func(key, value []byte) bool) error {
	return e.Engine.Scan(lo, hi, e.charge.each(fn))
}

func (e *meteredEngine) Apply(b env.Batch) error {
	e.charge(b.Len())
	return e.Engine.Apply(b)
}

func (e *meteredEngine) Snapshot() (env.Snapshot, error) {
	s, err := e.Engine.Snapshot()
	if err != nil {
		return nil, err
	}
	return &meteredSnapshot{s, e.charge}, nil
}

type meteredSnapshot struct {
	env.Snapshot
	charge meter
}

func (s *meteredSnapshot) Get(key []byte) ([]byte, bool, error) {
	s.charge(1)
	return s.Snapshot.Get(key)
}

func (s *meteredSnapshot) Scan(lo, hi []byte, fn func(key, value []byte) bool) error {
	return s.Snapshot.Scan(lo, hi, s.charge.each(fn))
}

func (s *meteredSnapshot) ScanBack(lo, hi []byte, fn func(key, value []byte) bool) error {
	return s.Snapshot.ScanBack(lo, hi, s.charge.each(fn))
}
