package cluster

import (
	"context"
	"errors"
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
	// network is the node's namespace. It is nil unless the node runs in namespaces.
	network *sandbox.Network
	began   time.Time
	// reached is set once a connection to the node has succeeded, and visited once a client's has.
	reached, visited atomic.Bool
	// supervised is set if the life follows an expected exit. stopping is set once it is asked to
	// end.
	supervised bool
	stopping   atomic.Bool
	// doom names the fault that is killing the node. It and serving are guarded by Cluster.mu.
	doom    string
	serving bool
	// restarted is set if the node has served in an earlier life.
	restarted bool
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
	if c.isolates() {
		cmd.Isolation = c.isolationOf(n)
		cmd.Env = append(os.Environ(), "TMPDIR="+n.tempDir)
	}
	return cmd
}

// Start starts a node that is down. It does not wait until the node serves.
func (c *Cluster) Start(ctx context.Context, id uint64) error {
	return c.act(id, "starting", func(n *node) error {
		switch l := c.lifeOf(n); {
		case ctx.Err() != nil:
			return context.Cause(ctx)
		case l == nil:
			return c.start(n, false)
		case l.supervised:
			return nil // The supervisor was quicker.
		}
		return errors.New("it is already running")
	})
}

func (c *Cluster) start(n *node, supervised bool) error {
	l := &life{began: time.Now(), supervised: supervised, over: make(chan struct{})}
	commands := n.program.Start
	if n.starts > 0 && len(n.program.Restart) > 0 {
		commands = n.program.Restart
	}
	cmd := c.command(n, commands...)
	cmd.Disk, cmd.Clock = n.disk, n.clock
	n.starts++
	if cmd.Isolation != nil {
		// The IDs in the PID files of recent starts then belong to no process.
		cmd.Isolation.FirstPID = 64 * (1 + n.starts%8)
		cmd.Isolation.Prepare = func(network *sandbox.Network) error {
			l.network = network
			return c.attach(n, network)
		}
	}
	if err := c.handOverPorts(n); err != nil {
		return err
	}
	if n.starts > 1 {
		n.log.Note("%s %d", startNote, n.starts)
	}
	n.starting.Lock()
	defer n.starting.Unlock()
	var err error
	if l.group, err = c.spawn(n, l, cmd); err != nil {
		return err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	n.life = l
	if l.restarted = n.hasServed; l.restarted {
		c.restarts++
	}
	c.relay.SetDown(n.ID, false)
	c.cfg.Course.Add(events.Event{Kind: events.Up, Node: int(n.ID)})
	go c.watch(n, l, n.starts)
	return nil
}

// Replace sets the commands with which a node is started from now on.
func (c *Cluster) Replace(id uint64, commands []string) error {
	return c.act(id, "changing the commands of", func(n *node) error {
		n.program.Restart = commands
		return nil
	})
}

// watch records the end of a life, which began with the given start.
func (c *Cluster) watch(n *node, l *life, start int) {
	defer close(l.over)
	<-l.group.Done()
	var output, fatal string
	if !l.group.Killed() || !c.condemned(l) { // Searching the log takes a while.
		output, fatal = n.log.Tail(), n.log.FatalLine(l.began)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	// A node may exit by itself just before it would have been killed.
	if !l.group.Killed() && !l.stopping.Load() {
		l.doom = ""
	}
	how := l.doom
	if how == "" {
		how = "it ended: " + l.group.Status()
		exit := process.Exit{Node: n.ID, Status: l.group.Status(), Output: output, Fatal: fatal, At: time.Now(), Excuse: n.excuse()}
		if c.expects(exit) {
			exit.Excuse = process.Expected
			go c.supervise(n, start)
		}
		c.exits = append(c.exits, exit)
	}
	c.cfg.Course.Add(events.Event{Kind: events.Down, Node: int(n.ID), Name: how})
	c.relay.SetDown(n.ID, true)
	n.life = nil
}

// excuse returns the fault that may make a node exit now. It requires Cluster.mu.
func (n *node) excuse() process.Excuse {
	switch {
	case n.diskBroken && n.disk.Failed() || n.diskFailed:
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
	firstEver := first && !n.hasServed
	if first {
		l.serving, n.wiped, n.hasServed = true, false, true
	}
	if first && l.restarted {
		c.rejoins++
	}
	c.mu.Unlock()
	if first && n.disk != nil {
		n.disk.Serving()
	}
	if firstEver && n.disk != nil {
		// A run is short, so its cluster counts as having been set up long before.
		for _, each := range c.nodes {
			each.disk.Age()
		}
	}
}

// Rejoins returns how often nodes were started again, and how often they then served.
func (c *Cluster) Rejoins() (restarts, rejoins int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.restarts, c.rejoins
}

// Visited reports whether a node has accepted a client's connection since its last start.
func (c *Cluster) Visited(id uint64) bool {
	l := c.lifeOf(c.nodes[id-1])
	return l != nil && l.visited.Load()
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
	if c.cfg.Machines != nil {
		return c.cfg.Machines.ShiftClock(id, offset)
	}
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

func (c *Cluster) condemned(l *life) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return l.doom != ""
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

// Stop asks the servers of a node to end with SIGTERM, and returns when they are gone. If ctx ends
// first, it kills them, and reports that the stop was not graceful.
func (c *Cluster) Stop(ctx context.Context, id uint64) (graceful bool, err error) {
	err = c.act(id, "stopping", func(n *node) error {
		l := c.condemn(n, "SIGTERM")
		if l == nil {
			return ErrDown
		}
		l.stopping.Store(true)
		n.log.Note("SIGTERM")
		l.group.Terminate()
		graceful = l.group.Wait(ctx) == nil
		<-l.over
		_ = c.reclaimPorts(n) // The next start tries again, and reports a failure.
		return nil
	})
	return graceful, err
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
