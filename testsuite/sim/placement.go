package sim

import (
	"time"

	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/testsuite/plan"
)

// nodeRequests are requests to a cluster with partitions, like a person's with `holdfast cluster`:
// they go to the driver, repeatedly until each is recorded.
type nodeRequests struct {
	requests []*kvpb.ManageNodeRequest
	attempt  int
}

// requestTimeout returns the operator's timeout for one request.
func (n *nemesis) requestTimeout() time.Duration {
	return 100*time.Millisecond + n.plan.Sharding.ReportEvery
}

// Manage implements plan.Nemesis.
func (n *nemesis) Manage(a *plan.ActiveFault, requests ...*kvpb.ManageNodeRequest) {
	t := n.placing[a]
	if t == nil {
		t = new(nodeRequests)
		n.placing[a] = t
	}
	t.requests = append(t.requests, requests...)
	for _, r := range requests {
		n.forced[a.Target] = n.forced[a.Target] || r.Force
	}
	n.ask(a, t)
}

func (n *nemesis) ask(a *plan.ActiveFault, t *nodeRequests) {
	if a.Over || len(t.requests) == 0 {
		return
	}
	t.attempt++
	attempt, request := t.attempt, t.requests[0]
	if driver := n.cluster.Leader(); driver != 0 {
		n.cluster.ManageNode(driver, request, func(resp *kvpb.ManageNodeResponse) {
			if resp.Code == kvpb.Code_OK && !a.Over && len(t.requests) > 0 && t.requests[0] == request {
				a.Seen++
				t.requests = t.requests[1:]
				n.ask(a, t)
			}
		})
	}
	n.world.After(n.requestTimeout(), func() {
		if attempt == t.attempt {
			n.ask(a, t)
		}
	})
}

// OrderDestruction implements plan.Nemesis.
func (n *nemesis) OrderDestruction(a *plan.ActiveFault) {
	if a.Over {
		return
	}
	n.cluster.OrderDestruction(a.Target, int(a.Param), func() { a.Seen++ })
	n.world.After(n.plan.Settings.ElectionTimeout, func() { n.OrderDestruction(a) })
}

// Join implements plan.Nemesis.
func (n *nemesis) Join(a *plan.ActiveFault) {
	n.joined[a.Target] = true
	n.Revive(a.Target)
	n.awaitJoin(a)
}

// awaitJoin waits until the new node is in a table.
func (n *nemesis) awaitJoin(a *plan.ActiveFault) {
	if a.Over {
		return
	}
	if table := n.table(); table != nil && table.Node(uint64(a.Target)) != nil {
		a.Seen++
		return
	}
	n.world.After(n.requestTimeout(), func() { n.awaitJoin(a) })
}
