package live

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/testsuite/live/target"
)

// askTime is the timeout of one status request.
const askTime = 2 * time.Second

// Ids returns the ids of all members.
func (c *Cluster) Ids() []uint64 {
	return c.those(func(n *node) bool { return !n.outside })
}

// endpoints returns the addresses of all members, as the value of a flag.
func (c *Cluster) endpoints() string {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.endpointsLocked()
}

func (c *Cluster) endpointsLocked() string {
	var addresses []string
	for _, n := range c.nodes {
		if !n.outside {
			addresses = append(addresses, n.address)
		}
	}
	return strings.Join(addresses, ",")
}

// Up are the members that run and are not paused.
func (c *Cluster) Up() []uint64 {
	return c.those(func(n *node) bool { return n.proc != nil && !n.paused && !n.outside })
}

// Paused are the nodes that are paused.
func (c *Cluster) Paused() []uint64 {
	return c.those(func(n *node) bool { return n.paused })
}

// crashed are the nodes that ended by themselves. It must not be called while a node is being
// ended.
func (c *Cluster) crashed() []uint64 {
	return c.those(func(n *node) bool { return n.proc != nil && n.proc.Ended() })
}

func (c *Cluster) those(are func(*node) bool) []uint64 {
	c.mu.Lock()
	defer c.mu.Unlock()
	var ids []uint64
	for _, n := range c.nodes {
		if are(n) {
			ids = append(ids, n.id)
		}
	}
	return ids
}

// Leader waits until a node leads in a term after the given one, and returns it with its term.
func (c *Cluster) Leader(ctx context.Context, after uint64) (leader, term uint64, err error) {
	what := fmt.Sprintf("a leader of a term after %d", after)
	err = await(ctx, what, func() (bool, error) {
		var last error
		for _, id := range c.Up() {
			s, err := c.Status(ctx, id)
			if err != nil {
				last = err
				continue
			}
			if g := theGroup(s); g.GetRole() == roleLeader && g.GetTerm() > max(after, term) {
				leader, term = id, g.GetTerm()
			}
		}
		return leader != 0, last
	})
	return leader, term, err
}

// CaughtUp waits until each member that is up is a voter, and has applied what the leader has
// committed by then.
func (c *Cluster) CaughtUp(ctx context.Context) error {
	if err := c.settled(ctx); err != nil {
		return err
	}
	leader, _, err := c.Leader(ctx, 0)
	if err != nil {
		return err
	}
	s, err := c.awaitStatus(ctx, leader)
	if err != nil {
		return err
	}
	commit := theGroup(s).GetCommit()
	for _, id := range c.Up() {
		err := await(ctx, fmt.Sprintf("node %d to apply entry %d", id, commit), func() (bool, error) {
			s, err := c.Status(ctx, id)
			if err != nil {
				return false, err
			}
			applied := theGroup(s).GetApplied()
			return applied >= commit, fmt.Errorf("it has applied %d: %v", applied, s)
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// awaitStatus is Status, repeated if the node does not respond within askTime.
func (c *Cluster) awaitStatus(ctx context.Context, id uint64) (s *kvpb.NodeStatus, err error) {
	err = await(ctx, fmt.Sprintf("the status of node %d", id), func() (bool, error) {
		s, err = c.Status(ctx, id)
		return err == nil, err
	})
	return s, err
}

const roleLeader = "leader"

// theGroup is the status of the only group.
func theGroup(s *kvpb.NodeStatus) *kvpb.GroupStatus {
	if len(s.GetGroups()) == 0 {
		return nil
	}
	return s.Groups[0]
}

// Log is the path of a node's output.
func (c *Cluster) Log(id uint64) string { return c.node(id).log }

// Tail is the end of a node's log.
func (c *Cluster) Tail(id uint64) string { return target.Tail(c.Log(id)) }

// Tails are the ends of all logs, for debugging.
func (c *Cluster) Tails() string {
	var b strings.Builder
	for _, id := range c.Ids() {
		fmt.Fprintf(&b, "--- node %d, %s\n%s\n", id, c.Log(id), c.Tail(id))
	}
	return b.String()
}
