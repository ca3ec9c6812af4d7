package run

import (
	"time"

	"github.com/holdfastdb/holdfast/raft"
	"github.com/holdfastdb/holdfast/testsuite/plan"
)

// momentPatience times the election timeout is how long a fault waits for its moment, but at most
// half of the time until healing.
const momentPatience = 20

// await begins a fault in the moment that it is meant for, or a little later than planned.
func (n *nemesis) await(f *plan.Fault) {
	now, timeout := time.Duration(n.world.Now()), n.plan.Settings.ElectionTimeout
	if f.During == "" || now >= f.At+min(momentPatience*timeout, (n.plan.HealAt-f.At)/2) {
		n.begin(f, 0)
		return
	}
	concerned := n.now(f.During)
	if concerned == 0 {
		n.world.After(max(timeout/50, 100*time.Microsecond), func() { n.await(f) })
		return
	}
	n.evidence.Add("faults in a chosen moment", 1)
	if !f.Concerned {
		concerned = 0
	}
	n.begin(f, concerned)
}

// now returns the node that a moment is about, if any group is in it, and 0 otherwise.
func (n *nemesis) now(m plan.Trigger) int {
	for number := 1; number <= n.cluster.Size(); number++ {
		member := n.cluster.Alive(number)
		if member == nil {
			continue
		}
		for rep := range member.Replicas() {
			if id := concerned(rep.Raft(), m); id != 0 {
				return int(id.Node())
			}
		}
	}
	return 0
}

// concerned is the replica that a moment is about, 0 if this replica is not in it.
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
	case plan.DuringElection:
	}
	return 0
}
