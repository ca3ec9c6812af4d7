package replica

import (
	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/raft"
)

// VoterNodes returns the nodes of the group's voters.
func (ms *Membership) VoterNodes() []env.NodeID { return ms.voterNodes() }

func (c *core) voterNodes() (nodes []env.NodeID) {
	for _, id := range c.raft.Voters() {
		nodes = append(nodes, env.NodeID(id.Node()))
	}
	return nodes
}

// Withdrawn reports whether the replica neither leads nor takes entries, because its disk has no
// room for them (HEALTH-6).
func (ms *Membership) Withdrawn() bool { return ms.health.Space.Short && ms.withdraws(ms.id) }

// withdraws reports whether a member has withdrawn from the group, as far as this node knows.
func (c *core) withdraws(id raft.ReplicaID) bool {
	space := &c.health.Space
	return space.AnyShort() && space.Withdraws(env.NodeID(id.Node()), c.voterNodes())
}

// leaveIfWithdrawn makes a leader that has withdrawn try one transfer, which spares its clients an
// election timeout.
func (ms *Membership) leaveIfWithdrawn(now env.Instant) {
	if ms.Withdrawn() && ms.runningLeader() && ms.leftInTerm != ms.raft.Term() {
		ms.leftInTerm = ms.raft.Term()
		ms.HandOver(now)
	}
}

// tooFullToLead reports whether the replica has withdrawn, and is not transferring its leadership.
func (ms *Membership) tooFullToLead() bool { return ms.Withdrawn() && ms.raft.Transferring() == 0 }
