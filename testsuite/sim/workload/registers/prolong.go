package registers

import (
	"fmt"

	"github.com/holdfastdb/holdfast/checker/history"
	"github.com/holdfastdb/holdfast/kv/client/core"
	"github.com/holdfastdb/holdfast/testsuite/plan"
	"github.com/holdfastdb/holdfast/testsuite/sim/workload"
)

// maxExtraPending limits the pending operations of overtime, so that they cannot overload a slow
// cluster.
const maxExtraPending = 8

// extraOperations counts the operations of overtime.
type extraOperations struct{ started, pending int }

// Prolong implements workload.Prolonger. The clients take turns, and three of four operations are
// writes.
func (d *Driver) Prolong() {
	if len(d.run.Keys) == 0 {
		return
	}
	d.extra.started++
	n := d.extra.started
	op := plan.Operation{Kind: history.Get, Key: d.run.Keys[n/4%len(d.run.Keys)]}
	if n%4 != 0 {
		op.Kind, op.Value = history.Put, fmt.Sprintf("overtime-%s-%d", op.Key, n)
	}
	d.run.Inject(1+n%d.run.Plan.Clients, func(c *workload.Client) {
		if d.extra.pending >= maxExtraPending {
			d.run.DoneWork()
			return
		}
		d.extra.pending++
		in := op.Input(c.Seen[op.Key])
		call := extraCall{d.invoke(c, &in), &d.extra}
		c.Begin(call)
		c.Submit(call, core.Op{Kind: kinds[in.Kind], Key: []byte(in.Key), Value: []byte(in.Value), Deadline: c.Deadline()})
	})
}

// extraCall is a pending operation of overtime.
type extraCall struct {
	*single
	count *extraOperations
}

// Complete implements workload.Call.
func (e extraCall) Complete(c *workload.Client, d *core.Completion) bool {
	e.count.pending--
	return e.single.Complete(c, d)
}

// Abandon implements workload.Call.
func (e extraCall) Abandon(c *workload.Client) {
	e.count.pending--
	e.single.Abandon(c)
}
