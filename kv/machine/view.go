package machine

import (
	"fmt"

	"github.com/holdfastdb/holdfast/kv/env"
)

// View is the data of a machine at one log position. It may be read on another lane than the
// machine's, by one goroutine at a time, while the machine continues.
type View struct {
	machine Machine // only what Scan needs
	// clock is the lease time, and expires is false if no key expires.
	clock    int64
	expires  bool
	snapshot env.Snapshot
}

// View takes the data at Applied() on the machine's lane. The caller must close it: the engine
// keeps everything that it can read.
func (m *Machine) View() (*View, error) {
	if err := m.readable(); err != nil {
		return nil, err
	}
	s, err := m.engine.Snapshot()
	if err != nil {
		return nil, fmt.Errorf("machine: partition %d: take a snapshot of the engine: %w", m.keys.group, err)
	}
	if m.observer != nil {
		m.observer.Viewed(m)
	}
	return &View{clock: m.leases.clock, expires: m.Leases().Any, machine: Machine{keys: m.keys, meta: m.meta, feature: m.feature, restore: m.restore}, snapshot: s}, nil
}

// Index returns the log position of the view.
func (v *View) Index() uint64 { return v.machine.meta.index }

// Newest returns a version that no key in the view exceeds, and every later one does.
func (v *View) Newest() uint64 { return v.machine.Newest() }

// Close releases the view.
func (v *View) Close() error { return v.snapshot.Close() }

// Scan reads a page. more reports whether pairs follow.
func (v *View) Scan(p *Page) (pairs []Pair, more bool, err error) {
	if p.Backward {
		pairs, more, err = v.machine.page(v.snapshot.ScanBack, p)
	} else {
		pairs, more, err = v.machine.page(v.snapshot.Scan, p)
	}
	if err != nil || !p.TTLs {
		return pairs, more, err
	}
	if err := v.addTTLs(pairs); err != nil {
		return nil, false, fmt.Errorf("machine: partition %d: read the TTLs of keys: %w", v.machine.keys.group, err)
	}
	return pairs, more, nil
}
