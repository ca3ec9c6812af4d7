package cluster

import (
	"context"
	"errors"
	"net"
	"os"
	"slices"
	"sync/atomic"
	"time"

	"github.com/holdfastdb/holdfast/attack/process"
	"github.com/holdfastdb/holdfast/attack/sandbox"
	"github.com/holdfastdb/holdfast/checker/events"
)

// life is one run of a node, from its start to the end of its processes.
type life struct {
	group *process.Group
	// network is the node's namespace, and peers are the relay's listeners there. Both are nil if
	// the network is Proxy.
	network *sandbox.Network
	peers   []net.Listener
	began   time.Time
	// reached is set once a connection to the node has succeeded.
	reached atomic.Bool
	// doom names the fault that is killing the node. It and serving are guarded by Cluster.mu.
	doom    string
	serving bool
	// over is closed when the end has been recorded.
	over chan struct{}
}

func (c *Cluster) lifeOf(n *node) *life {
	c.mu.Lock()
	defer c.mu.Unlock()
	return n.life
}

// command returns how the programs of a node are run.
func (c *Cluster) command(n *node, commands ...string) process.Command {
	cmd := process.Command{Shells: commands, Dir: n.Dir, Stdout: n.log, Stderr: n.log, Janitor: c.janitor}
	if c.cfg.Network == Namespaces {
		cmd.Isolation = &sandbox.Isolation{}
	}
	return cmd
}

// Start starts a node that is down. It does not wait until the node serves.
func (c *Cluster) Start(ctx context.Context, id uint64) error {
	return c.act(id, "starting", func(n *node) error {
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		if c.lifeOf(n) != nil {
			return errors.New("it is already running")
		}
		l := &life{began: time.Now(), over: make(chan struct{})}
		cmd := c.command(n, n.program.Start...)
		cmd.Disk, cmd.Clock = n.disk, n.clock
		n.starts++
		if cmd.Isolation != nil {
			// The IDs in the PID files of recent starts then belong to no process.
			cmd.Isolation.FirstPID = 64 * (1 + n.starts%8)
			cmd.Isolation.Prepare = func(network *sandbox.Network) error { return c.connectPeers(n, l, network) }
		}
		if err := c.handOverPorts(n); err != nil {
			return err
		}
		if n.starts > 1 {
			n.log.Note("start number %d", n.starts)
		}
		n.starting.Lock()
		defer n.starting.Unlock()
		var err error
		if l.group, err = process.Spawn(cmd); err != nil {
			closeAll(l.peers)
			return err
		}
		c.mu.Lock()
		defer c.mu.Unlock()
		n.life = l
		c.cfg.Course.Add(events.Event{Kind: events.Up, Node: int(id)})
		go c.watch(n, l)
		return nil
	})
}

// watch records the end of a life.
func (c *Cluster) watch(n *node, l *life) {
	defer close(l.over)
	<-l.group.Done()
	closeAll(l.peers)
	output := n.log.Tail()
	c.mu.Lock()
	defer c.mu.Unlock()
	// A node may exit by itself just before it would have been killed.
	if !l.group.Killed() {
		l.doom = ""
	}
	how := l.doom
	if how == "" {
		how = "it ended: " + l.group.Status()
		c.exits = append(c.exits, process.Exit{Node: n.ID, Status: l.group.Status(), Output: output, At: time.Now(), Excuse: n.excuse()})
	}
	c.cfg.Course.Add(events.Event{Kind: events.Down, Node: int(n.ID), Name: how})
	n.life = nil
}

// excuse returns the fault that may make a node exit now. It requires Cluster.mu.
func (n *node) excuse() process.Excuse {
	switch {
	case n.diskBroken || n.diskFailed:
		return process.DiskError
	case n.wiped || n.corrupted && !n.life.serving:
		return process.Damaged
	case n.corrupted:
		return process.LateDamage
	}
	return ""
}

// Served takes note that a client of a node has completed an operation that it began at a given
// time. Some clients follow redirects, so that counts only if the node has accepted a connection.
func (c *Cluster) Served(id uint64, began time.Time) {
	n := c.nodes[id-1]
	c.mu.Lock()
	l := n.life
	first := l != nil && !l.serving && l.reached.Load() && began.After(l.began)
	if first {
		l.serving, n.wiped = true, false
	}
	c.mu.Unlock()
	if first && n.disk != nil {
		n.disk.Serving()
	}
}

// Serving returns the IDs of the nodes that have served since their last start.
func (c *Cluster) Serving() []uint64 {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.DeleteFunc(c.Members(), func(id uint64) bool { return c.nodes[id-1].life == nil || !c.nodes[id-1].life.serving })
}

// ShiftClock sets the distance of a node's wall clock from the true time. It returns how often the
// node has read a shifted clock so far.
func (c *Cluster) ShiftClock(id uint64, offset time.Duration) (reads int64) {
	clock := c.nodes[id-1].clock
	clock.Shift(offset)
	return clock.Reads()
}

// condemn announces that a node is about to be killed, and returns its life, or nil if it is down.
func (c *Cluster) condemn(n *node, doom string) *life {
	c.mu.Lock()
	defer c.mu.Unlock()
	if n.life != nil {
		n.life.doom = doom
	}
	return n.life
}

func (c *Cluster) kill(n *node, doom string) error {
	l := c.condemn(n, doom)
	if l == nil {
		return ErrDown
	}
	err := l.group.Kill()
	<-l.over
	_ = c.reclaimPorts(n) // The next start tries again, and reports a failure.
	if err == nil && l.doom == "" {
		return ErrDown
	}
	return err
}

// Pause stops all processes of a node until Resume or Kill.
func (c *Cluster) Pause(ctx context.Context, id uint64) error {
	return c.act(id, "pausing", func(n *node) error { return c.signal(ctx, n, events.Pause, (*process.Group).Pause) })
}

// Resume continues all processes of a node.
func (c *Cluster) Resume(ctx context.Context, id uint64) error {
	return c.act(id, "resuming", func(n *node) error { return c.signal(ctx, n, events.Resume, (*process.Group).Resume) })
}

func (c *Cluster) signal(ctx context.Context, n *node, kind events.Kind, send func(*process.Group, context.Context) error) error {
	l := c.lifeOf(n)
	if l == nil {
		return ErrDown
	}
	err := send(l.group, ctx)
	if errors.Is(err, os.ErrProcessDone) {
		<-l.over
		return ErrDown
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if err == nil && n.life == l {
		c.cfg.Course.Add(events.Event{Kind: kind, Node: int(n.ID)})
	}
	return err
}
