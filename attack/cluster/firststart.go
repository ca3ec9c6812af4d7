package cluster

import (
	"context"
	"errors"
	"fmt"
	"net"
	"time"

	"github.com/holdfastdb/holdfast/attack/disk"
	"github.com/holdfastdb/holdfast/internal/sleep"
)

const (
	// firstStartPoll is the time between two looks at a node in its first start.
	firstStartPoll = 10 * time.Millisecond
	// firstStartQuiet is the time without a new call after which a node that listens has started.
	firstStartQuiet = 300 * time.Millisecond
)

// FirstStart describes the crashes of one node while it sets up its empty data directory.
type FirstStart struct {
	Node uint64
	// Kills and PowerLosses select the kinds of crashes. With both, the power fails at syncs.
	Kills, PowerLosses bool
	// For bounds the time from the first crash to the last one.
	For time.Duration
}

// CrashFirstStart starts a node for the first time, and crashes and restarts it at one call on its
// files after the other. It returns when the node has started or has exited, or when ctx ends. It
// requires Config.Disk.
func (c *Cluster) CrashFirstStart(ctx context.Context, f FirstStart, log func(string)) (crashes int, err error) {
	n := c.nodes[f.Node-1]
	for until := (time.Time{}); ; crashes++ {
		if crashes == 0 || time.Now().Before(until) {
			n.disk.Arm(disk.FirstStart)
		}
		// The node is also started if the time is up, since the run needs it.
		if err := c.Start(context.WithoutCancel(ctx), f.Node); err != nil {
			return crashes, err
		}
		site, sync := c.awaitNewCall(ctx, n)
		if site == "" {
			return crashes, nil
		}
		if crashes == 0 {
			until = time.Now().Add(f.For)
		}
		if f.PowerLosses && (sync || !f.Kills) {
			log(fmt.Sprintf("first start: node %d is without power at %s", f.Node, site))
			_, err = c.LosePower(ctx, f.Node)
		} else {
			log(fmt.Sprintf("first start: node %d is killed at %s", f.Node, site))
			err = c.Kill(ctx, f.Node)
		}
		if err != nil {
			return crashes, err
		}
	}
}

// awaitNewCall returns the site at which a node has been stopped, and whether that is a sync. If it
// returns "", the node's disk is no longer armed.
func (c *Cluster) awaitNewCall(ctx context.Context, n *node) (site string, sync bool) {
	for {
		site, sync, lastNew := n.disk.FirstStartStatus()
		if site != "" {
			return site, sync
		}
		started := time.Since(lastNew) > firstStartQuiet && (lastNew.IsZero() || c.listens(n))
		if over := started || c.lifeOf(n) == nil || !sleep.For(ctx, firstStartPoll); over && n.disk.Disarm() {
			return "", false
		}
	}
}

// listens reports whether a node has opened one of its named ports.
func (c *Cluster) listens(n *node) bool {
	for _, address := range c.listenersOf(n) {
		for _, port := range n.Ports {
			if _, number, _ := net.SplitHostPort(port.Listen); number == fmt.Sprint(address.Port()) {
				return true
			}
		}
	}
	return false
}

// StartOver ends all nodes, and removes their data. The next start of each counts as its first.
func (c *Cluster) StartOver() error {
	for _, n := range c.nodes {
		err := c.act(n.ID, "resetting", func(n *node) error {
			if err := c.kill(n, "the start is repeated"); err != nil && !errors.Is(err, ErrDown) {
				return err
			}
			n.log.Note("the cluster starts over with empty data directories")
			n.starts++ // This cancels a restart after an expected exit.
			return n.emptyData()
		})
		if err != nil {
			return err
		}
	}
	return nil
}
