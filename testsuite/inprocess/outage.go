package inprocess

import (
	"context"
	"time"

	"github.com/holdfastdb/holdfast/testsuite/clients"
	"github.com/holdfastdb/holdfast/testsuite/inprocess/memnet"
	"github.com/holdfastdb/holdfast/testsuite/plan"
)

// interruptWrites makes a node of the healed cluster deaf to the other nodes, while its clients
// write. What it sends still arrives, so writes are applied without its knowledge. Its connections
// then break, or it is stopped gracefully, or it is left to time out.
func (e *execution) interruptWrites(ctx context.Context) error {
	s, nodes := e.Stream("outage"), dependentNodes(e.Cluster)
	// Half of the runs have the other endings, and a third of the rest has the stop.
	stops := s.IntN(2) == 0
	if stops && s.IntN(3) > 0 || len(nodes) == 0 || e.Plan.Has(plan.HangDisk) {
		return nil
	}
	n, breaks := plan.Pick(s, nodes...), s.IntN(2) == 0
	deafen := func(rejects bool) {
		block(e.Run, rejects, func(from, to *Node) bool { return to == n || rejects && from == n })
	}
	return e.workloads.Interrupt(ctx, s, clients.Outage{
		Node:     n.Number,
		Counters: etcdCounters(ctx, e.Run, n),
		Begin: func() {
			time.Sleep(plan.Between(s, 0, 20*calmLink.Delay))
			e.Logf("DEAFENING %v", n)
			deafen(false)
			time.Sleep(plan.Between(s, 10*calmLink.Delay, e.Plan.Settings.ElectionTimeout))
			if stops {
				n.Stop()
			} else if breaks {
				deafen(true)
				time.Sleep(e.Plan.Settings.Heartbeat)
				unblock(e.Run)
			}
		},
		End: func() {
			unblock(e.Run)
			if stops {
				_ = n.Start() // Start reports an error that no fault explains
			}
		},
	})
}

// block blocks the selected links between the nodes of a healed cluster.
func block(r *Run, rejects bool, selected func(from, to *Node) bool) {
	blocked := map[memnet.Route]bool{}
	for _, from := range r.Cluster.Nodes {
		for _, to := range r.Cluster.Nodes {
			blocked[memnet.Route{From: from.ip, To: to.ip}] = from != to && selected(from, to)
		}
	}
	r.Net.SetLinks(func(route memnet.Route) memnet.Link {
		link := calmLink
		link.Blocked, link.Rejects = blocked[route], blocked[route] && rejects
		return link
	})
}

func unblock(r *Run) { r.Net.SetLinks(func(memnet.Route) memnet.Link { return calmLink }) }
