package counters

import (
	"strconv"

	"github.com/holdfastdb/holdfast/kv/client/core"
	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/testsuite/sim/workload"
)

type driver struct {
	run *workload.Run
	// calls are in the order in which they began.
	calls []*call
}

// call is an increment that a client has started. The final call on a counter adds 0, so it only
// reads. It is retried until it succeeds, or fails because the cluster does not support counters.
type call struct {
	*Increment
	driver       *driver
	final        bool
	began, ended env.Instant
	outcome      core.Outcome
	// value and version are the result if the outcome is OK.
	value   int64
	version uint64
}

func (definition) NewDriver(r *workload.Run) workload.Driver { return &driver{run: r} }

func (d *driver) Start() {
	for _, inc := range Workload.Of(d.run.Plan) {
		d.run.InjectAt(inc.At, inc.Client, (&call{Increment: &inc, driver: d}).begin)
	}
}

// Final implements workload.Finisher. It reads each counter.
func (d *driver) Final() {
	seen := map[string]bool{}
	for _, inc := range Workload.Of(d.run.Plan) {
		if !seen[inc.Key] {
			seen[inc.Key] = true
			d.read(&inc)
		}
	}
}

func (d *driver) read(inc *Increment) {
	d.run.Inject(inc.Client, (&call{Increment: inc, driver: d, final: true}).begin)
}

func (x *call) begin(c *workload.Client) {
	op := core.Op{Kind: core.Increment, Key: []byte(x.Key)}
	if !x.final {
		op.Delta, op.NoSession, op.Deadline = x.Delta(), x.NoSession, c.Deadline()
	}
	x.began, x.outcome = x.driver.run.World.Now(), core.Unknown
	x.driver.calls = append(x.driver.calls, x)
	c.Begin(x)
	c.Submit(x, op)
}

// Complete implements workload.Call.
func (x *call) Complete(_ *workload.Client, done *core.Completion) bool {
	x.outcome, x.ended = done.Outcome, x.driver.run.World.Now()
	if done.Outcome == core.OK {
		value, err := strconv.ParseInt(string(done.Result.Value), 10, 64)
		if err != nil || done.Result.ConditionFailed {
			value = -1
		}
		x.value, x.version = value, done.Result.Version
	}
	if x.final && done.Outcome == core.Unknown {
		x.driver.read(x.Increment)
	}
	return true
}

// Abandon implements workload.Call.
func (x *call) Abandon(c *workload.Client) { x.Complete(c, &core.Completion{Outcome: core.Unknown}) }
