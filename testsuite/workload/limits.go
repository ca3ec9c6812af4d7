package workload

import (
	"time"

	"github.com/holdfastdb/holdfast/kv/client/core"
	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/limit"
	"github.com/holdfastdb/holdfast/testsuite/limits"
)

// countLimits counts the limits of the plan that an operation reaches in the client's core.
func (c *Client) countLimits(op *core.Op) {
	if len(c.run.Plan.Limits) == 0 {
		return
	}
	count := func(name limit.Name, amount int) {
		if bound, ok := c.run.Plan.Limits[name]; ok && amount >= bound {
			c.run.Oracle.Count(limits.Counter(name), 1)
		}
	}
	count(limits.ClientOutstanding, c.Core.Pending())
	count(limits.ClientBatchItems, len(op.Items))
	count(limits.ClientLargeBytes, len(op.Value))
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
