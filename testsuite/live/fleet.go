package live

import (
	"context"
	"slices"

	"github.com/holdfastdb/holdfast/attack/relay"
)

// Fleet is the part of a target.Store that manages processes behind proxies.
type Fleet struct {
	*Cluster
	// died is guarded by Cluster.acts.
	died []uint64
}

// NewFleet is a fleet of processes that do not run yet; cfg.Proxied is implied.
func NewFleet(cfg ClusterConfig) (*Fleet, error) {
	cfg.Proxied = true
	c, err := NewCluster(cfg)
	if err != nil {
		return nil, err
	}
	return &Fleet{Cluster: c}, nil
}

// CanDisturbLinks returns nil if the proxies can tell the links between nodes apart, and otherwise
// the reason why they cannot.
func (f *Fleet) CanDisturbLinks() error { return relay.CheckOwners() }

// Launch starts a process and does not wait for it to answer.
func (f *Fleet) Launch(id uint64, flags ...string) error { return f.launch(id, flags) }

// Kill is target.Store's.
func (f *Fleet) Kill(ctx context.Context, id uint64) error {
	f.acts.Lock()
	defer f.acts.Unlock()
	f.bury()
	return f.Kill9(ctx, id)
}

// Members is target.Store's.
func (f *Fleet) Members() []uint64 { return f.Ids() }

// Running is target.Store's.
func (f *Fleet) Running() []uint64 {
	f.reapExcused()
	return f.those(func(n *node) bool { return n.proc != nil && !n.outside })
}

// Died is target.Store's.
func (f *Fleet) Died() []uint64 {
	f.acts.Lock()
	defer f.acts.Unlock()
	f.bury()
	return slices.Clone(f.died)
}

// bury records which members ended by themselves; the caller holds acts.
func (f *Fleet) bury() {
	f.reapExcused()
	members := f.Ids()
	for _, id := range f.crashed() {
		if slices.Contains(members, id) && !slices.Contains(f.died, id) {
			f.died = append(f.died, id)
		}
	}
}
