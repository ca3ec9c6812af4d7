package cluster

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/holdfastdb/holdfast/attack/disk"
	"github.com/holdfastdb/holdfast/attack/process"
)

// Crash is a kill or a power loss of one node.
type Crash struct {
	// At is a time at which the node was down. It is the same for nodes that lost power together.
	At    time.Time
	Node  uint64
	Power bool
	// Site, Undone and TookOld are as in process.PowerLoss.
	Site    string
	Undone  []string
	TookOld bool
	// Copy is a directory with the node's data as the crash left it, or "". It may have been removed
	// to make room for later copies.
	Copy string
}

// Crashes returns the crashes so far, oldest first.
func (c *Cluster) Crashes() []Crash {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.Clone(c.crashes)
}

// Usage returns what the disk of a node has seen. It requires Config.Disk.
func (c *Cluster) Usage(id uint64) disk.Usage { return c.nodes[id-1].disk.Usage() }

// ArmStart makes the next start of a node that is down stop at a crash point.
func (c *Cluster) ArmStart(id uint64, aim disk.Aim) {
	if n := c.nodes[id-1]; n.disk != nil {
		n.disk.Arm(aim)
	}
}

// Unexplored reports whether a node has sites that an aim has not tried.
func (c *Cluster) Unexplored(id uint64, aim disk.Aim) bool {
	n := c.nodes[id-1]
	return n.disk != nil && n.disk.Unexplored(aim)
}

// AwaitCrashPoint waits until one of the nodes has stopped at a crash point, or has taken too long
// to reach one. It returns the site, or "". Kill or LosePower must follow.
func (c *Cluster) AwaitCrashPoint(ctx context.Context, aim disk.Aim, ids ...uint64) string {
	nodes := make([]process.Powered, len(ids))
	for i, id := range ids {
		nodes[i] = c.powered(c.nodes[id-1])
	}
	return process.AwaitCrashPoint(ctx, aim, nodes...)
}

func (c *Cluster) powered(n *node) process.Powered {
	p := process.Powered{ID: n.ID, Disk: n.disk}
	if l := c.lifeOf(n); l != nil {
		p.Group = l.group
	}
	return p
}

// Kill ends all processes of a node with SIGKILL, and returns when they are gone.
func (c *Cluster) Kill(_ context.Context, id uint64) error {
	return c.act(id, "killing", func(n *node) error {
		crash := Crash{Node: id}
		if n.disk != nil {
			crash.Site, _ = n.disk.Due()
		}
		err := c.kill(n, "SIGKILL")
		crash.At = time.Now()
		if err == nil {
			c.record(n, crash)
		}
		return err
	})
}

// LosePower kills those of the nodes that run, all at once, and leaves the files of all of them as
// a power loss may. Even with an error, the result lists the nodes that were killed.
func (c *Cluster) LosePower(ctx context.Context, ids ...uint64) ([]process.PowerLoss, error) {
	if c.cfg.Disk == nil || c.cfg.Disk.PointsOnly {
		return nil, errors.New("nodes cannot lose power, because the cluster does not track their syncs")
	}
	ids = slices.Compact(slices.Sorted(slices.Values(ids))) // The order prevents deadlocks.
	for _, id := range ids {
		n, err := c.node(id)
		if err != nil {
			return nil, err
		}
		n.acting.Lock()
		defer n.acting.Unlock()
	}
	if c.closing.Err() != nil {
		return nil, errClosed
	}
	powered := make([]process.Powered, len(ids))
	var lives []*life
	for i, id := range ids {
		powered[i] = c.powered(c.nodes[id-1])
		if l := c.condemn(c.nodes[id-1], "power loss"); l != nil {
			lives = append(lives, l)
		}
		if c.cfg.Machines != nil {
			c.cfg.Machines.CutPower(id)
		}
	}
	losses, err := process.LosePower(ctx, powered...)
	for _, l := range lives {
		<-l.over
	}
	at := time.Now()
	for _, loss := range losses {
		n := c.nodes[loss.Node-1]
		_ = c.reclaimPorts(n) // The next start tries again, and reports a failure.
		if loss.Killed || len(loss.Undone) > 0 {
			c.record(n, Crash{At: at, Node: n.ID, Power: true, Site: loss.Site, Undone: loss.Undone, TookOld: loss.TookOld})
		}
		c.mu.Lock()
		n.diskBroken, n.diskFailed = false, false
		c.mu.Unlock()
	}
	return losses, err
}

// record keeps the state in which a crash has left a node.
func (c *Cluster) record(n *node, crash Crash) {
	what := "kill"
	if crash.Power {
		what = "power loss"
	}
	if crash.Site != "" {
		what += " at " + crash.Site
	}
	var err error
	if crash.Copy, err = n.copies.add(n.Dir); err != nil {
		what += fmt.Sprintf("; the data was not copied: %v", err)
	} else {
		what += "; a copy of the data is in " + crash.Copy
	}
	n.log.Note("%s", strings.Join(append([]string{what}, crash.Undone...), "; "))
	c.mu.Lock()
	defer c.mu.Unlock()
	c.crashes = append(c.crashes, crash)
}

// BreakDisk makes calls on a node's disk fail until RepairDisk. Once one has failed, the node
// may exit, until it has lost power.
func (c *Cluster) BreakDisk(id uint64, f disk.Failure, patience time.Duration) {
	n := c.nodes[id-1]
	c.mu.Lock()
	n.diskBroken = true
	c.mu.Unlock()
	n.disk.Break(f, patience)
}

// RepairDisk ends BreakDisk, and returns the number of calls that have failed.
func (c *Cluster) RepairDisk(id uint64) int {
	n := c.nodes[id-1]
	c.mu.Lock()
	defer c.mu.Unlock()
	failed := n.disk.Repair()
	n.diskBroken, n.diskFailed = false, n.diskFailed || failed > 0 && n.diskBroken
	return failed
}

// DelaySyncs calls disk.Disk.DelaySyncs for a node. It requires Config.Disk.
func (c *Cluster) DelaySyncs(id uint64, delay time.Duration) (end func() (syncs int)) {
	return c.nodes[id-1].disk.DelaySyncs(delay)
}
