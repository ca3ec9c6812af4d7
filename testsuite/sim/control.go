package sim

import (
	"slices"

	"github.com/holdfastdb/holdfast/kv/placement"
	"github.com/holdfastdb/holdfast/raft"
	"github.com/holdfastdb/holdfast/testsuite/plan"
)

// Intrude implements plan.Nemesis.
func (n *nemesis) Intrude(a *plan.ActiveFault) {
	if a.Over {
		return
	}
	if t, driver := n.table(), n.cluster.Leader(); a.Param == 1 && t != nil && t.Users == nil && driver != 0 {
		n.cluster.AddUser(driver)
	}
	n.cluster.Intrude(a.Target, func() { a.Seen++ })
	n.world.After(2*n.plan.Settings.ElectionTimeout, func() { n.Intrude(a) })
}

// AwaitsReplica implements plan.Nemesis.
func (n *nemesis) AwaitsReplica(number int) bool {
	m := n.cluster.Alive(number)
	if m == nil || m.Table() == nil || m.StoringTable() {
		return false
	}
	return slices.ContainsFunc(m.Table().Partitions, func(p placement.Partition) bool {
		return slices.Contains(p.Replicas, uint64(number)) && !m.EverHad(raft.GroupID(p.Group))
	})
}
