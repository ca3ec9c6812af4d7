package live

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/holdfastdb/holdfast/attack/clock"
	"github.com/holdfastdb/holdfast/attack/cluster"
	"github.com/holdfastdb/holdfast/attack/disk"
	"github.com/holdfastdb/holdfast/attack/process"
	"github.com/holdfastdb/holdfast/attack/sandbox"
	"github.com/holdfastdb/holdfast/testsuite/live/target"
)

var _ target.Powered = (*Fleet)(nil)

// trackDisks gives each node a disk that can lose power, or records why that is not possible. It
// also gives them clocks that can be shifted. The disks follow the strictest model of names.
func (c *Cluster) trackDisks() error {
	if c.cfg.Clocks && cluster.CheckClocks() == nil {
		for _, n := range c.nodes {
			n.clock = new(clock.Clock)
		}
	}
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
	losses, err := process.LosePower(ctx, f.powered(ids)...)
	f.reapExcused()
	for _, loss := range losses {
		// A node that has ended by itself is not reaped, so that Died reports it.
		if loss.Killed {
			err = errors.Join(err, f.reap(loss.Node))
		}
		f.mu.Lock()
		if n := f.node(loss.Node); n.diskFailed {
			n.diskFailed, n.lastExcused = n.diskBroken, n.starts
		}
		f.mu.Unlock()
	}
	return losses, err
}

func (f *Fleet) powered(ids []uint64) []process.Powered {
	nodes := make([]process.Powered, len(ids))
	for i, id := range ids {
		nodes[i] = process.Powered{ID: id, Disk: f.node(id).disk}
		if p := f.process(id); p != nil {
			nodes[i].Group = p.Group
		}
	}
	return nodes
}

// AwaitCrashPoint waits until one of the nodes has stopped at a crash point, or has taken too long
// to reach one. A kill or a power loss must follow.
func (f *Fleet) AwaitCrashPoint(ctx context.Context, aim disk.Aim, ids ...uint64) string {
	return process.AwaitCrashPoint(ctx, aim, f.powered(ids)...)
}

// ArmStart makes the next start of a node that is down stop at a crash point.
func (f *Fleet) ArmStart(id uint64, aim disk.Aim) { f.node(id).disk.Arm(aim) }

// serving takes note that a node has answered.
func (c *Cluster) serving(id uint64) {
	if d := c.node(id).disk; d != nil {
		d.Serving()
	}
}

// BreakDisk makes calls on a node's disk fail until RepairDisk. The node may stop serving, or exit,
// until it has lost power. It requires CanLosePower.
func (f *Fleet) BreakDisk(id uint64, failure disk.Failure, patience time.Duration) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.node(id).diskBroken, f.node(id).diskFailed = true, true
	f.node(id).disk.Break(failure, patience)
}

// RepairDisk ends BreakDisk, and returns the number of calls that have failed.
func (f *Fleet) RepairDisk(id uint64) int {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.node(id).diskBroken = false
	return f.node(id).disk.Repair()
}

// DelaySyncs calls disk.Disk.DelaySyncs for a node. It requires CanLosePower.
func (f *Fleet) DelaySyncs(id uint64, delay time.Duration) (end func() (syncs int)) {
	return f.node(id).disk.DelaySyncs(delay)
}

// excused reports whether a disk error may have stopped one of the starts of a node.
func (c *Cluster) excused(id uint64, start int) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.node(id).diskFailed || start > 0 && start == c.node(id).lastExcused
}

// reapExcused removes the nodes that have exited after a disk error from the running ones.
func (c *Cluster) reapExcused() {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, n := range c.nodes {
		if n.diskFailed && n.proc != nil && n.proc.Ended() && !n.proc.Killed() {
			_ = n.reap() // Closing the connection to a process that is gone loses nothing.
		}
	}
}

// CanShiftClocks reports whether ShiftClock works.
func (f *Fleet) CanShiftClocks() bool { return f.nodes[0].clock != nil }

// ShiftClock sets the distance of a node's wall clock from the true time. It returns how often the
// node has read a shifted clock so far.
func (f *Fleet) ShiftClock(id uint64, offset time.Duration) (reads int64) {
	f.node(id).clock.Shift(offset)
	return f.node(id).clock.Reads()
}
