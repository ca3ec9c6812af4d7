package workload

import (
	"time"

	"github.com/holdfastdb/holdfast/kv/client/core"
	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/limit"
	"github.com/holdfastdb/holdfast/testsuite/plan/limits"
)

// CountLimit counts a limit as reached if the plan sets it, and amount is at least its value. It is
// for the limits of clients, since nodes report their own.
func (r *Run) CountLimit(name limit.Name, amount int) {
	if bound, ok := r.Plan.Limits[name]; ok && amount >= bound {
		r.Oracle.Count(limits.Counter(name), 1)
	}
}

// countLimits counts the limits that an operation reaches in the client's core.
func (c *Client) countLimits(op *core.Op) {
	c.run.CountLimit(limits.ClientOutstanding, c.Core.Pending())
	c.run.CountLimit(limits.ClientBatchItems, len(op.Items))
	c.run.CountLimit(limits.ClientLargeBytes, len(op.Value))
}

// CountWatchLimits counts the limits that a watcher has reached with the operations that it has
// just returned.
func (r *Run) CountWatchLimits(ops []core.Op) {
	reads := 0
	for i := range ops {
		if ops[i].Kind != core.Watch {
			reads++
			r.CountLimit(limits.WatchStateKeys, len(ops[i].Items))
		}
	}
	r.CountLimit(limits.WatchStateReads, reads)
}

// overloadPause is how long a client pauses after its own queue has rejected an operation.
const overloadPause = 50 * time.Millisecond

// deferOverloaded delays the completion of an operation that the core's full queue has rejected,
// and reports whether it did. Such a rejection takes no time, so a call that retries until it
// succeeds would otherwise keep the virtual time from advancing.
func (c *Client) deferOverloaded(d *core.Completion) bool {
	if _, small := c.run.Plan.Limits[limits.ClientQueued]; !small || d.Err == nil || d.Err.Reason != core.ReasonOverloaded {
		return false
	}
	c.run.Oracle.Count(limits.Counter(limits.ClientQueued), 1)
	done := *d
	c.run.World.After(overloadPause, func() {
		c.run.Process(c.Number).Inject(func(p env.Program) {
			if p == env.Program(c) { // otherwise the client has crashed, and abandoned the call
				c.complete(&done)
			}
		})
	})
	return true
}
