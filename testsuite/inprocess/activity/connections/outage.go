package connections

import (
	"context"
	"time"

	"github.com/holdfastdb/holdfast/testsuite/clients"
	"github.com/holdfastdb/holdfast/testsuite/inprocess"
	"github.com/holdfastdb/holdfast/testsuite/plan"
)

// NewOutage makes a node of the healed cluster deaf to the other nodes, while its clients write.
// What it sends still arrives, so writes are applied without its knowledge. Its connections then
// break, or it is stopped gracefully, or it is left to time out.
func NewOutage(r *inprocess.Run) *inprocess.Activity {
	return &inprocess.Activity{UseClients: func(ctx context.Context, workloads *clients.Run) error {
		return interruptWrites(ctx, r, workloads)
	}}
}

func interruptWrites(ctx context.Context, r *inprocess.Run, workloads *clients.Run) error {
	s, nodes := r.Stream("outage"), r.Cluster.DependentNodes()
	// Half of the runs have the other endings, and a third of the rest has the stop.
	stops := s.IntN(2) == 0
	if stops && s.IntN(3) > 0 || len(nodes) == 0 || r.Plan.Has(plan.HangDisk) {
		return nil
	}
	n, breaks := plan.Pick(s, nodes...), s.IntN(2) == 0
	deafen := func(rejects bool) {
		r.Block(rejects, func(from, to *inprocess.Node) bool { return to == n || rejects && from == n })
	}
	return workloads.Interrupt(ctx, s, clients.Outage{
		Node:     n.Number,
		Counters: etcdCounters(ctx, r, n),
		Begin: func() {
			time.Sleep(plan.Between(s, 0, 20*inprocess.CalmLink.Delay))
			r.Logf("DEAFENING %v", n)
			deafen(false)
			time.Sleep(plan.Between(s, 10*inprocess.CalmLink.Delay, r.Plan.Settings.ElectionTimeout))
			if stops {
				n.Stop()
			} else if breaks {
				deafen(true)
				time.Sleep(r.Plan.Settings.Heartbeat)
				r.Unblock()
			}
		},
		End: func() {
			r.Unblock()
			if stops {
				_ = n.Start() // Start reports an error that no fault explains
			}
		},
	})
}
