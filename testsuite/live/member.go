package live

import (
	"context"
	"fmt"
	"os"
	"strings"
	"time"

	"github.com/holdfastdb/holdfast/kv/kvpb"
)

// operatorTime bounds what an operator's command may take.
const operatorTime = time.Minute

// operate runs `holdfast cluster …` as an operator would.
func (c *Cluster) operate(ctx context.Context, args ...string) error {
	args = append(append([]string{"cluster"}, args...), "--endpoints", c.endpoints(), "--wait", operatorTime.String())
	exit, err := Exec(ctx, "", c.cfg.Binary, args...)
	if err == nil && exit.Code != 0 {
		err = fmt.Errorf("live: holdfast %s: %s", strings.Join(args, " "), exit)
	}
	return err
}

// Grow starts and adds the lowest node that is not a member. It returns when the node is a voter.
func (c *Cluster) Grow(ctx context.Context) error {
	outside := c.those(func(n *node) bool { return n.outside })
	if len(outside) == 0 {
		return fmt.Errorf("live: all %d nodes are members", len(c.nodes))
	}
	id := outside[0]
	if err := c.Start(ctx, id, "--join", c.endpoints()); err != nil {
		return err
	}
	if err := c.operate(ctx, "add", fmt.Sprintf("%d=%s", id, c.node(id).public)); err != nil {
		return fmt.Errorf("%w\nthe end of the new node's log:\n%s", err, c.Tail(id))
	}
	c.setOutside(id, false)
	return nil
}

// Enlist starts a node that joins by itself.
func (c *Cluster) Enlist(ctx context.Context, id uint64) error {
	if err := c.Start(ctx, id, "--join", c.endpoints()); err != nil {
		return err
	}
	c.setOutside(id, false)
	return nil
}

// Remove removes a member, whose process keeps running.
func (c *Cluster) Remove(ctx context.Context, id uint64) error {
	if err := c.operate(ctx, "remove", fmt.Sprint(id)); err != nil {
		return err
	}
	c.setOutside(id, true)
	return nil
}

func (c *Cluster) setOutside(id uint64, outside bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.node(id).outside = outside
}

// Wipe ends a node with SIGKILL and empties its disk.
func (c *Cluster) Wipe(ctx context.Context, id uint64) error {
	s, err := c.Status(ctx, id)
	if err != nil {
		return err
	}
	if err := c.Kill9(ctx, id); err != nil {
		return err
	}
	if d := c.node(id).disk; d != nil {
		d.Close() // It forgets the old files, and remains usable.
	}
	if err := os.RemoveAll(c.Data(id)); err != nil {
		return fmt.Errorf("live: emptying the disk of node %d: %w", id, err)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	n := c.node(id)
	n.wiped, n.everWiped, n.replica = true, true, theGroup(s).GetReplica()
	return nil
}

// HandOver makes the leader transfer its leadership; another node must lead in a later term.
func (c *Cluster) HandOver(ctx context.Context, leader, term uint64) error {
	if err := c.operate(ctx, "transfer-leader"); err != nil {
		return err
	}
	next, _, err := c.Leader(ctx, term)
	if err != nil {
		return err
	}
	if next == leader {
		return fmt.Errorf("live: node %d still leads after a transfer", leader)
	}
	return nil
}

// settled waits until no change of members is under way and each member that is up is a voter;
// those that lost their disk, under a new replica id.
func (c *Cluster) settled(ctx context.Context) error {
	return await(ctx, "all members that are up to be voters", func() (bool, error) {
		leader, _, err := c.Leader(ctx, 0)
		if err != nil {
			return false, err
		}
		s, err := c.Status(ctx, leader)
		if err != nil {
			return false, err
		}
		g := theGroup(s)
		if g.GetRole() != roleLeader || g.Joint || g.ConfigIndex > g.Commit {
			return false, fmt.Errorf("a change is in progress: %v", g)
		}
		voters := make(map[uint64]*kvpb.GroupMember)
		for _, m := range g.Configuration {
			if m.Role == kvpb.MemberRole_VOTER {
				voters[m.Node] = m
			}
		}
		for _, id := range c.Up() {
			if voters[id] == nil {
				return false, fmt.Errorf("node %d is no voter: %v", id, g)
			}
			if !c.replaced(voters[id]) {
				return false, fmt.Errorf("node %d lost its disk and has its old replica: %v", id, g)
			}
		}
		return true, nil
	})
}

// replaced reports whether a member that lost its disk has a new replica.
func (c *Cluster) replaced(m *kvpb.GroupMember) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	n := c.node(m.Node)
	if !n.wiped {
		return true
	}
	if m.Replica == n.replica {
		return false
	}
	n.wiped = false
	return true
}
