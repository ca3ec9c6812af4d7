package live

import (
	"context"
	"errors"
	"fmt"
	"os"

	"google.golang.org/grpc"

	"github.com/holdfastdb/holdfast/attack/process"
	"github.com/holdfastdb/holdfast/checker/events"
	"github.com/holdfastdb/holdfast/kv/grpcio/dial"
)

// instance is a node's program from its start until the Cluster has reaped it.
type instance struct {
	*process.Group
	conn *grpc.ClientConn
	// recorded is closed when the course has the end of the program.
	recorded chan struct{}
}

// Start starts a node, with further flags, and waits until it answers. If it ends instead, the
// error has the end of its log.
func (c *Cluster) Start(ctx context.Context, id uint64, flags ...string) error {
	if err := c.launch(id, flags); err != nil {
		return err
	}
	return c.answers(ctx, id)
}

// StartAll starts the nodes together and waits until all answer.
func (c *Cluster) StartAll(ctx context.Context, ids ...uint64) error {
	for _, id := range ids {
		if err := c.launch(id, c.first(id)); err != nil {
			return err
		}
	}
	for _, id := range ids {
		err := c.answers(ctx, id)
		if err != nil && c.cameTooLate(id) {
			if err = c.kill(id); err == nil {
				err = c.Start(ctx, id, "--new")
			}
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// cameTooLate reports whether an initial member of a sharded cluster has ended without creating its
// data directory. If it starts while the others are bootstrapping, it cannot rule out that it lost
// its data, and tells the operator to use --new.
func (c *Cluster) cameTooLate(id uint64) bool {
	_, err := os.Stat(c.Data(id))
	p := c.process(id)
	return c.cfg.Partitions > 0 && p != nil && p.Ended() && errors.Is(err, os.ErrNotExist)
}

// first returns what a node needs for its first start. Without partitions, an initial member that
// starts much later than the others, as on a busy machine, could not be told from one that lost its
// data. The same can happen with partitions when a plan's cluster starts slowly.
func (c *Cluster) first(id uint64) []string {
	if _, err := os.Stat(c.Data(id)); (c.cfg.Partitions == 0 || c.cfg.Proxied) && errors.Is(err, os.ErrNotExist) {
		return []string{"--new"}
	}
	return nil
}

// launch starts a node's program, and does not wait for it to answer.
func (c *Cluster) launch(id uint64, flags []string) error {
	c.acts.Lock()
	defer c.acts.Unlock()
	// The proxies wait for this lock, so they know the process by the time it connects to them.
	c.mu.Lock()
	defer c.mu.Unlock()
	n := c.node(id)
	if n.proc != nil {
		return fmt.Errorf("live: node %d is already running", id)
	}
	log, err := os.OpenFile(n.log, os.O_APPEND|os.O_CREATE|os.O_WRONLY, 0o644)
	if err != nil {
		return fmt.Errorf("live: the log of node %d: %w", id, err)
	}
	defer log.Close()
	conn, err := dial.Node(n.address, c.open)
	if err != nil {
		return fmt.Errorf("live: node %d: %w", id, err)
	}
	binary, args := c.cfg.Binary, c.Args(id, flags...)
	if c.cfg.Command != nil {
		binary, args = c.cfg.Command(c, id)
	}
	cmd := newCommand(binary, args...)
	cmd.Stdout, cmd.Stderr, cmd.Disk, cmd.Clock = log, log, n.disk, n.clock
	c.course.Add(events.Event{Kind: events.Up, Node: int(id)})
	group, err := process.Spawn(cmd)
	if err != nil {
		err = fmt.Errorf("live: starting %s: %w", binary, err)
		c.course.Add(events.Event{Kind: events.Down, Node: int(id), Name: err.Error()})
		return errors.Join(err, conn.Close())
	}
	n.proc = &instance{Group: group, conn: conn, recorded: make(chan struct{})}
	n.starts++
	go c.recordEnd(id, n.proc)
	return nil
}

// recordEnd waits for the end of a node's program, and adds it to the course.
func (c *Cluster) recordEnd(id uint64, p *instance) {
	defer close(p.recorded)
	<-p.Done()
	how := "SIGKILL"
	if !p.Killed() {
		how = "it ended: " + p.Status()
	}
	c.course.Add(events.Event{Kind: events.Down, Node: int(id), Name: how})
}

// answers waits for a node's status.
func (c *Cluster) answers(ctx context.Context, id uint64) error {
	err := await(ctx, fmt.Sprintf("node %d to answer", id), func() (bool, error) {
		if proc := c.process(id); proc == nil || proc.Ended() {
			return false, &fatalError{fmt.Errorf("it has ended instead")}
		}
		_, err := c.Status(ctx, id)
		return err == nil, err
	})
	if err != nil {
		return fmt.Errorf("%w\nthe end of its log:\n%s", err, c.Tail(id))
	}
	return nil
}

// process returns nil if the node is down. A program that has ended by itself is still returned.
func (c *Cluster) process(id uint64) *instance {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.node(id).proc
}

// groups returns the processes of nodes that must all be running (PROC-2).
func (c *Cluster) groups(ids ...uint64) ([]*process.Group, error) {
	var groups []*process.Group
	for _, id := range ids {
		p := c.process(id)
		if p == nil {
			return nil, fmt.Errorf("live: node %d does not run", id)
		}
		if p.Ended() {
			return nil, fmt.Errorf("live: node %d has ended by itself: %s\n%s", id, p.Status(), c.Tail(id))
		}
		groups = append(groups, p.Group)
	}
	return groups, nil
}

// Kill9 ends nodes with SIGKILL, all at once, and waits until they are gone. A node that has ended
// in another way is an error, and counts as crashed.
func (c *Cluster) Kill9(_ context.Context, ids ...uint64) error {
	groups, err := c.groups(ids...)
	if err != nil {
		return err
	}
	errs := []error{process.Kill(groups...)}
	for i, id := range ids {
		if groups[i].Killed() {
			errs = append(errs, c.reap(id))
		} else {
			errs = append(errs, fmt.Errorf("live: node %d was to be killed, but ended by itself: %s", id, groups[i].Status()))
		}
	}
	return errors.Join(errs...)
}

// Stop ends nodes with SIGTERM and waits until they have ended gracefully: any exit code but 0 is
// an error.
func (c *Cluster) Stop(ctx context.Context, ids ...uint64) error {
	groups, err := c.groups(ids...)
	if err != nil {
		return err
	}
	errs := []error{process.Stop(ctx, groups...)}
	for i, id := range ids {
		errs = append(errs, c.reap(id))
		if !groups[i].Succeeded() {
			errs = append(errs, fmt.Errorf("live: node %d did not stop gracefully: %s\n%s", id, groups[i].Status(), c.Tail(id)))
		}
	}
	return errors.Join(errs...)
}

// kill ends a node's program if it has one, however that ends.
func (c *Cluster) kill(id uint64) error {
	p := c.process(id)
	if p == nil {
		return nil
	}
	return errors.Join(p.Kill(), c.reap(id))
}

// reap removes a node whose program has ended from the running ones.
func (c *Cluster) reap(id uint64) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.node(id).reap()
}

// reap requires Cluster.mu.
func (n *node) reap() error {
	p := n.proc
	if p == nil {
		return nil
	}
	<-p.recorded
	n.proc, n.paused = nil, false
	return p.conn.Close()
}

// Pause stops a node with SIGSTOP, until Resume or Kill9. It returns when the node is stopped.
func (c *Cluster) Pause(ctx context.Context, id uint64) error {
	return c.setPaused(ctx, id, (*process.Group).Pause, events.Pause)
}

// Resume continues a paused node.
func (c *Cluster) Resume(ctx context.Context, id uint64) error {
	return c.setPaused(ctx, id, (*process.Group).Resume, events.Resume)
}

func (c *Cluster) setPaused(ctx context.Context, id uint64, signal func(*process.Group, context.Context) error, kind events.Kind) error {
	groups, err := c.groups(id)
	if err != nil {
		return err
	}
	if err := signal(groups[0], ctx); err != nil {
		return fmt.Errorf("live: pausing or resuming node %d: %w", id, err)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.node(id).paused = kind == events.Pause
	c.course.Add(events.Event{Kind: kind, Node: int(id)})
	return nil
}
