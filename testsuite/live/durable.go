package live

import (
	"github.com/holdfastdb/holdfast/checker/verdict"
	"github.com/holdfastdb/holdfast/kv/datadir"
	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/kv/osio"
	"github.com/holdfastdb/holdfast/testsuite/sim/oracle"
)

// durableEntries checks that a power loss takes no entry that a replica had reported as durable
// and committed. Nodes that have lost such entries reject each other, so the clients alone would
// only see a cluster that does not recover, and the verdict would be unknown.
//
// It has the highest such index of each replica.
type durableEntries map[replicaOfGroup]uint64

type replicaOfGroup struct{ group, replica uint64 }

// observe checks the status of a replica. It does nothing if d is nil.
func (d durableEntries) observe(node uint64, g *kvpb.GroupStatus) *verdict.Violation {
	if d == nil || g.Replica == 0 {
		return nil
	}
	r := replicaOfGroup{g.Group, g.Replica}
	if g.Last < d[r] {
		return verdict.Violationf(oracle.OracleRecovery, "entries-lost",
			"node %d had reported the committed entries up to %d as durable, but its log now ends at %d", node, d[r], g.Last).On(g.Group, node)
	}
	d[r] = max(d[r], min(g.Durable, g.Commit))
	return nil
}

// dataSetAside returns a violation for each node that has found its data damaged. No fault of a
// plan may cause that. Such a node gets its replicas back from the others, so clients do not
// notice.
func (c *Cluster) dataSetAside() (violations []verdict.Violation) {
	files := osio.ReadFS()
	// A node that is told to rejoin sets its data aside even if there is none.
	for _, id := range c.those(func(n *node) bool { return !n.everWiped }) {
		n := c.node(id)
		numbers, _ := datadir.Damaged(files, n.data) // A node that has not started has no directory.
		if len(numbers) == 0 {
			continue
		}
		reason, err := datadir.DamagedReason(files, datadir.DamagedPath(files, n.data, numbers[0]))
		if err != nil {
			reason = err.Error()
		}
		violations = append(violations, *verdict.Violationf(oracle.OracleRecovery, "set-aside",
			"node %d has set its data aside, although no fault has damaged synced data: %s", n.id, reason).On(0, n.id))
	}
	return violations
}
