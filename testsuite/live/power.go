package live

import (
	"context"
	"errors"
	"fmt"

	"github.com/holdfastdb/holdfast/attack/disk"
	"github.com/holdfastdb/holdfast/attack/process"
	"github.com/holdfastdb/holdfast/attack/sandbox"
	"github.com/holdfastdb/holdfast/testsuite/live/target"
)

var _ target.Powered = (*Fleet)(nil)

// trackDisks gives each node a disk that can lose power, or records why that is not possible.
func (c *Cluster) trackDisks() error {
	if !c.cfg.PowerLoss {
		c.untracked = errors.New("the cluster was started without tracking its syncs")
		return nil
	}
	for _, n := range c.nodes {
		var err error
		if n.disk, err = disk.New(n.data, disk.Options{Filesystem: disk.POSIX, Seed: c.cfg.Seed<<8 + n.id}); errors.Is(err, sandbox.ErrUnavailable) {
			c.untracked = err
		} else if err != nil {
			return fmt.Errorf("live: tracking the syncs of node %d: %w", n.id, err)
		}
	}
	return nil
}

// CanLosePower implements target.Powered.
func (f *Fleet) CanLosePower() error { return f.untracked }

// LosePower implements target.Powered.
func (f *Fleet) LosePower(ctx context.Context, ids ...uint64) ([]target.PowerLoss, error) {
	if f.untracked != nil {
		return nil, fmt.Errorf("live: nodes cannot lose power: %w", f.untracked)
	}
	f.acts.Lock()
	defer f.acts.Unlock()
	nodes := make([]process.Powered, len(ids))
	for i, id := range ids {
		nodes[i] = process.Powered{ID: id, Disk: f.node(id).disk}
		if p := f.process(id); p != nil {
			nodes[i].Group = p.Group
		}
	}
	losses, err := process.LosePower(ctx, nodes...)
	for _, loss := range losses {
		// A node that has ended by itself is not reaped, so that Died reports it.
		if loss.Killed {
			err = errors.Join(err, f.reap(loss.Node))
		}
	}
	return losses, err
}
