package sim

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/checker/verdict"
	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/node/envelope"
	"github.com/holdfastdb/holdfast/kv/placement"
	"github.com/holdfastdb/holdfast/testsuite/plan"
	"github.com/holdfastdb/holdfast/testsuite/sim/cluster"
)

// Goal: orders of nodes without the metadata group arrive, and destroy no member of a group, which
// TestDestroyedMembersAreNoticed shows to be noticed. Method: each sender in a cluster of four
// nodes, three of which have that group.
func TestForgedOrdersDestroyNothing(t *testing.T) {
	for sender := range int64(2) {
		p := suited(plan.ForgedOrder)
		p.Nodes, p.Spares, p.Faults[0].Param = 4, 0, sender
		r := mustPass(t, p, Options{})
		require.EqualValues(t, 1, r.Verdict.Evidence.Count(plan.ForgedOrder.Counter()))
	}
}

// Goal: an oracle notices if a node destroys a replica that its group needs. Method: the same order
// from a node that has the metadata group, which must be obeyed.
func TestDestroyedMembersAreNoticed(t *testing.T) {
	p := suited(plan.ForgedOrder)
	p.Faults = nil
	r := Execute(p, Options{LookEvery: 1500 * time.Millisecond, Look: func(now time.Duration, c *cluster.Cluster) {
		if now > 1500*time.Millisecond {
			return
		}
		rep := c.Member(1).Replica(1)
		require.NotNil(t, rep)
		c.Process(1).Inject(func(program env.Program) {
			program.Receive(2, envelope.AppendReportResponse(nil, &envelope.ReportResponse{Gone: []placement.Gone{{Group: 1, Replica: uint64(rep.ID())}}}))
		})
	}})
	require.Equal(t, verdict.Violated, r.Verdict.Outcome)
	require.Equal(t, "placement/member-destroyed", r.Verdict.Violations[0].Fingerprint)
}
