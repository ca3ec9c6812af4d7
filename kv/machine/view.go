package machine

import (
	"fmt"

	"github.com/holdfastdb/holdfast/kv/env"
)

// View is a point-in-time view of a machine's keys. One goroutine at a time may read it, on any
// lane, while the machine continues to apply entries.
type View struct {
	keys     layout
	snapshot env.Snapshot
	// The remaining fields describe the machine at the time of the view.
	index, newest, level uint64
	leaseTime            int64
	anyExpiry            bool
	keyspaces, omitted   []string
}

// View returns a view of the keys at the applied index. It must be called on the machine's lane.
// The caller must close the view, because the engine retains all data that the view can read.
func (m *Machine) View() (*View, error) {
	if err := m.readable(); err != nil {
		return nil, err
	}
	s, err := m.engine.Snapshot()
	if err != nil {
		return nil, fmt.Errorf("machine: partition %d: take an engine snapshot: %w", m.Group(), err)
	}
	if m.observer != nil {
		m.observer.Viewed(m)
	}
	return &View{
		keys: m.store.keys, snapshot: s,
		index: m.store.meta.index, newest: m.Newest(), level: m.Level(),
		leaseTime: m.leases.clock, anyExpiry: m.expiries.any(), keyspaces: m.keyspaces.Names(), omitted: m.keyspaces.Loading(),
	}, nil
}

// Index returns the applied index at which the view was taken.
func (v *View) Index() uint64 { return v.index }

// Newest returns a version that no key in the view exceeds, and that every later write exceeds.
func (v *View) Newest() uint64 { return v.newest }

// Close releases the view.
func (v *View) Close() error { return v.snapshot.Close() }

// Scan reads a page. more reports whether other pairs follow.
func (v *View) Scan(p *Page) (pairs []Pair, more bool, err error) {
	if p.Backward {
		pairs, more, err = readPage(v.keys, v.snapshot.ScanBack, p)
	} else {
		pairs, more, err = readPage(v.keys, v.snapshot.Scan, p)
	}
	if err != nil || !p.TTLs {
		return pairs, more, err
	}
	if err := v.addTTLs(pairs); err != nil {
		return nil, false, fmt.Errorf("machine: partition %d: read the TTLs of keys: %w", v.keys.group, err)
	}
	return pairs, more, nil
}
