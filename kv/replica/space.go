package replica

import "github.com/holdfastdb/holdfast/kv/env"

// VoterNodes returns the nodes of the group's voters.
func (ms *Membership) VoterNodes() (nodes []env.NodeID) {
	for _, id := range ms.raft.Voters() {
		nodes = append(nodes, env.NodeID(id.Node()))
	}
	return nodes
}

// Withdrawn reports whether the replica neither leads nor takes entries, because its disk has no
// room for them (HEALTH-6).
func (ms *Membership) Withdrawn() bool {
	return ms.health.Space.Withdraws(ms.VoterNodes())
}
