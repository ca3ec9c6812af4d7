package sim

import (
	"time"

	"github.com/holdfastdb/holdfast/raft"
	"github.com/holdfastdb/holdfast/testsuite/plan"
)

// await begins a fault when its trigger occurs, or when it has waited too long.
func (n *nemesis) await(f *plan.Fault) {
	if f.During == "" || time.Duration(n.world.Now()) >= n.plan.TriggerDeadline(f) {
		n.begin(f, 0)
		return
	}
	concerned := n.triggered(f.During)
	if concerned == 0 {
		n.world.After(n.plan.TriggerInterval(), func() { n.await(f) })
		return
	}
	n.evidence.Add(plan.CounterTriggered, 1)
	if !f.Concerned {
		concerned = 0
	}
	n.begin(f, concerned)
}

// triggered returns the node that a trigger is about if any group is in that state, and 0
// otherwise.
func (n *nemesis) triggered(m plan.Trigger) int {
	for member := range n.cluster.Running {
		for rep := range member.Replicas() {
			if m == plan.DuringReception && rep.SnapshotReceiver().StagedBytes() > 0 {
				return member.Number
			}
			if id := concerned(rep.Raft(), m); id != 0 {
				return int(id.Node())
			}
		}
	}
	return 0
}

// concerned returns the replica that a trigger is about, or 0 if core is not in that state.
func concerned(core *raft.Raft, m plan.Trigger) raft.ReplicaID {
	role := core.Role()
	if m == plan.DuringElection && (role == raft.Candidate || role == raft.PreCandidate) {
		return core.ID()
	}
	if role != raft.Leader {
		return 0
	}
	switch m {
	case plan.DuringChange:
		c := core.Configuration()
		for _, member := range c.Members {
			if member.Promote || c.Joint() && member.Voter != member.Outgoing {
				return raft.ReplicaID(member.ID)
			}
		}
	case plan.DuringTransfer:
		return core.Transferring()
	case plan.DuringSnapshot:
		for _, p := range core.Status().Peers {
			if p.NeedsSnapshot {
				return p.ID
			}
		}
	case plan.DuringElection, plan.DuringReception:
	}
	return 0
}
