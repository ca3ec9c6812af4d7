package inprocess

import (
	"context"
	"fmt"
	"slices"
	"sync"

	"github.com/holdfastdb/holdfast/checker/events"
	"github.com/holdfastdb/holdfast/internal/sleep"
	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/raft"
	"github.com/holdfastdb/holdfast/testsuite/plan"
	"github.com/holdfastdb/holdfast/testsuite/scenario"
	"github.com/holdfastdb/holdfast/testsuite/sim/oracle"
)

// convergence compares the statuses that nodes report. At the end it requires that every running
// member has a replica that has caught up.
type convergence struct {
	run *Run

	mu       sync.Mutex
	hashes   *oracle.StateHash
	election *oracle.ElectionSafety
	// led has the terms in which a leader was seen.
	led map[position]bool
	// roles has the last role by node.
	roles map[position]string
}

// position is a term or a node in a group.
type position struct{ group, at uint64 }

func newConvergence(r *Run) *Activity {
	c := &convergence{run: r, hashes: oracle.NewStateHash(), election: oracle.NewElectionSafety(), led: map[position]bool{}, roles: map[position]string{}}
	return &Activity{
		Monitor: func(ctx context.Context) {
			for sleep.For(ctx, r.Plan.Settings.ElectionTimeout) {
				c.look()
			}
		},
		Finish: c.finish,
	}
}

// look checks the current statuses against all earlier ones, and returns them.
func (c *convergence) look() []*kvpb.NodeStatus {
	statuses := c.run.Cluster.Statuses()
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, st := range statuses {
		for _, g := range st.Groups {
			if g.Replica != 0 && st.Failure == "" {
				c.note(st.Node, g)
			}
		}
	}
	return statuses
}

func (c *convergence) note(node uint64, g *kvpb.GroupStatus) {
	r := c.run
	if at := (position{g.Group, node}); c.roles[at] != g.Role {
		c.roles[at] = g.Role
		r.event(events.Event{Kind: events.Role, Node: int(node), Group: g.Group, Term: g.Term, Name: g.Role})
	}
	if term := (position{g.Group, g.Term}); g.Role == raft.Leader.String() {
		if !c.led[term] {
			c.led[term] = true
			r.Count("leaders seen", 1)
		}
		// Leaders are told apart by replica, since a node that loses its disk gets a new one.
		if v := c.election.ObserveLeader(oracle.Replica{Group: g.Group, Node: g.Replica}, g.Term); v != nil {
			r.Report(v.On(g.Group, node))
		}
	}
	if v := c.hashes.ObserveStateHash(oracle.Replica{Group: g.Group, Node: node}, g.Applied, g.Hash); v != nil {
		r.Report(v)
	}
}

// finish waits until nothing lags. A node with a hung disk may lag forever.
func (c *convergence) finish(ctx context.Context) error {
	if c.run.Plan.Has(plan.HangDisk) {
		return nil
	}
	committed := map[uint64]uint64{}
	for {
		err := c.lagging(committed)
		if err == nil || !sleep.For(ctx, c.run.Plan.Settings.Heartbeat) {
			return err
		}
	}
}

// lagging returns an error for a group without a leader, or for a running member that has not
// applied the entries up to committed. It sets committed when it first sees a leader.
func (c *convergence) lagging(committed map[uint64]uint64) error {
	statuses := c.look()
	for _, group := range c.run.Cluster.Groups() {
		_, leader := scenario.LeaderOf(statuses, group)
		if leader == nil {
			return fmt.Errorf("group %d has no leader", group)
		}
		if committed[group] == 0 {
			committed[group] = leader.Commit
		}
		for _, st := range statuses {
			i := slices.IndexFunc(leader.Configuration, func(m *kvpb.GroupMember) bool { return m.Node == st.Node })
			switch g := ReplicaOf(st, group); {
			case i < 0:
			case g.GetReplica() != leader.Configuration[i].Replica:
				return fmt.Errorf("node %d is a member of group %d, but lacks its replica", st.Node, group)
			case g.Applied < committed[group]:
				return fmt.Errorf("node %d has applied entry %d of group %d, but entry %d was committed long ago", st.Node, g.Applied, group, committed[group])
			}
		}
	}
	return nil
}
