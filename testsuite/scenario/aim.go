package scenario

import (
	"context"
	"fmt"
	"slices"

	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/raft"
	"github.com/holdfastdb/holdfast/testsuite/plan"
	"github.com/holdfastdb/holdfast/testsuite/sim/cluster"
)

// aim waits for the trigger of a fault, and returns its target, or 0.
func (x *Executor) aim(ctx context.Context, f *plan.Fault) int {
	var target uint64
	if concerned := x.awaitTrigger(ctx, f); f.Concerned {
		target = concerned
	}
	if target == 0 && f.Leader {
		target = x.leader(ctx, f)
	}
	if target == 0 && len(f.Targets) > 0 {
		target = uint64(f.Targets[0])
	}
	return x.plan.Present(f, int(target))
}

func (x *Executor) leader(ctx context.Context, f *plan.Fault) uint64 {
	if x.engine.Statuses == nil {
		return x.engine.Leader(ctx)
	}
	groups := cluster.GroupsOf(x.plan)
	node, _ := LeaderOf(x.engine.Statuses(ctx), uint64(groups[f.GroupIndex(len(groups))]))
	return node.GetNode()
}

// LeaderOf returns the status of the node that leads a group in the highest term, and of its
// replica. Both are nil if there is no leader.
func LeaderOf(statuses []*kvpb.NodeStatus, group uint64) (node *kvpb.NodeStatus, replica *kvpb.GroupStatus) {
	for _, st := range statuses {
		for _, g := range st.Groups {
			if g.Group == group && g.Role == raft.Leader.String() && g.Term > replica.GetTerm() && st.Failure == "" {
				node, replica = st, g
			}
		}
	}
	return node, replica
}

// awaitTrigger returns the node that a fault's trigger is about, or 0 if it does not occur in time.
func (x *Executor) awaitTrigger(ctx context.Context, f *plan.Fault) uint64 {
	if f.During == "" {
		return 0
	}
	if x.engine.Statuses == nil {
		x.record.Skipped(fmt.Sprintf("trigger %s", f.During), "this store does not report its state, so such faults begin at their planned time")
		return 0
	}
	for deadline := x.plan.TriggerDeadline(f); x.now() < deadline; {
		for _, st := range x.engine.Statuses(ctx) {
			for _, g := range st.Groups {
				if node := concerned(st.Node, g, f.During); node != 0 {
					x.record.Count(plan.CounterTriggered, 1)
					return node
				}
			}
		}
		if !x.sleep(ctx, x.plan.TriggerInterval()) {
			break
		}
	}
	return 0
}

// concerned returns the node that a trigger is about, or 0 if a node's replica is not in that
// state.
func concerned(node uint64, g *kvpb.GroupStatus, trigger plan.Trigger) uint64 {
	leads := g.Role == raft.Leader.String()
	switch trigger {
	case plan.DuringElection:
		if g.Role == raft.Candidate.String() || g.Role == raft.PreCandidate.String() {
			return node
		}
	case plan.DuringReception:
		if slices.ContainsFunc(g.Snapshots, func(s *kvpb.SnapshotProgress) bool { return !s.Sending && s.Chunks > 0 }) {
			return node
		}
	case plan.DuringTransfer:
		return g.TransferringTo
	case plan.DuringChange:
		for _, m := range g.Configuration {
			if inOneHalf := m.Role != kvpb.MemberRole_LEARNER && !m.AlsoOutgoing; leads && (m.Promote || g.Joint && inOneHalf) {
				return m.Node
			}
		}
	case plan.DuringSnapshot:
		for _, p := range g.Peers {
			if leads && p.NeedsSnapshot {
				return p.Node
			}
		}
	}
	return 0
}
