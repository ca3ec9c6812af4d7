package mixed

import (
	"slices"

	"github.com/holdfastdb/holdfast/kv/client/core"
	"github.com/holdfastdb/holdfast/kv/feature"
	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/testsuite/plan"
	"github.com/holdfastdb/holdfast/testsuite/sim/cluster"
	"github.com/holdfastdb/holdfast/testsuite/sim/model"
	"github.com/holdfastdb/holdfast/testsuite/sim/workload"
)

// requester sends the calls of the kind Request, like a program that uses the gRPC API. It sends
// each to the node that last executed a write of the key, and does not retry.
type requester struct {
	driver *driver
	caller *workload.Caller
	routes map[string]route
}

type route struct{ partition, node uint64 }

func newRequester(d *driver) *requester {
	return &requester{driver: d, caller: d.run.NewCaller(d.run.NextSlot(), d.run.Plan.Settings.OperationTimeout), routes: map[string]route{}}
}

// learn remembers where an operation of the Go client was served.
func (r *requester) learn(op *core.Op, result *core.Result) {
	if op.Stale || op.Follower {
		return
	}
	if op.Key != nil {
		r.routes[string(op.Key)] = route{result.Partition, result.Node}
	}
	for i, it := range result.Items {
		if it.Node != 0 {
			r.routes[string(op.Items[i].Key)] = route{it.Partition, it.Node}
		}
	}
}

// ignoresLocks reports whether a call may meet a documented gap: at feature levels 5 and 6, the
// condition of a lease operation does not wait for transactions, which the specification forbids.
func ignoresLocks(p *plan.Plan, c *Call) bool {
	return p.OldLevel() >= feature.LevelTxn && p.OldLevel() < feature.LevelBounds &&
		slices.ContainsFunc(c.Steps, func(s Step) bool { return s.If != "" && s.Lease != 0 && s.Op != Put })
}

func (r *requester) send(c *Call) {
	d := r.driver
	r.caller.After(0, func() {
		to, known := r.routes[c.Steps[0].Key]
		if !known || ignoresLocks(d.run.Plan, c) {
			return
		}
		span, req := model.Span{Client: c.Client, Begin: d.now()}, d.memory.Request(c)
		req.Partition = to.partition
		var response *kvpb.Response
		d.unrecorded = append(d.unrecorded, func() { d.model.RecordRequest(span, req, response) })
		r.caller.Call(cluster.Address(int(to.node)), req, func(resp *kvpb.Response) { response, span.End = resp, d.now() })
	})
}
