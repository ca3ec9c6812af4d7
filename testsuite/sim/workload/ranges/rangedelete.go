package ranges

import (
	"cmp"

	"github.com/holdfastdb/holdfast/kv/client/core"
	"github.com/holdfastdb/holdfast/kv/kvop"
	"github.com/holdfastdb/holdfast/kv/limit"
	"github.com/holdfastdb/holdfast/netsim"
	"github.com/holdfastdb/holdfast/testsuite/plan"
	"github.com/holdfastdb/holdfast/testsuite/sim/model"
	"github.com/holdfastdb/holdfast/testsuite/sim/workload"
)

// addRangeDeletes adds range deletes to the calls that have been drawn. Most of them are next to
// other calls, and lists follow them closely.
func (d *drawer) addRangeDeletes() {
	d.Rand = netsim.NewStream(d.plan.Seed, "plan/range-deletes")
	if d.IntN(3) == 0 {
		return
	}
	others := d.drawn
	for range 2 + d.IntN(8) {
		at := plan.Pick(d.Rand, others...).At + d.between(0, 2*d.roundTrip)
		if d.IntN(2) == 0 {
			var fill Call
			for _, key := range d.someKeys(3, len(d.keys)) {
				fill.Steps = append(fill.Steps, Step{Op: Put, Key: key})
			}
			d.add(at-d.between(2*d.roundTrip, 8*d.roundTrip), fill)
		}
		s := d.listStep()
		d.add(at, Call{Steps: []Step{{Op: DeleteRange, Prefix: s.Prefix, From: s.From, To: s.To}}})
		for range 3 {
			other := plan.Pick(d.Rand, Call{Steps: []Step{{Op: List, Prefix: keyPrefix}}}, d.list(), d.batch(), d.txn())
			d.add(at+d.between(0, 8*d.roundTrip), other)
		}
	}
	if d.IntN(3) == 0 {
		d.plan.Limits = d.plan.Limits.WithDrawn(d.Rand, limit.DeletedKeys)
	}
}

// rangeDelete is a call that deletes a range.
type rangeDelete struct{ recording }

func (r *rangeDelete) begin(c *workload.Client) {
	r.invoke(1)
	c.Begin(r)
	c.Submit(r, core.Op{Kind: core.DeleteRange, List: new(r.call.Steps[0].Spec()), Deadline: c.Deadline()})
}

// Complete implements workload.Call.
func (r *rangeDelete) Complete(_ *workload.Client, done *core.Completion) bool {
	r.record(done.Outcome, done.Result)
	switch {
	case done.Outcome != core.OK:
		r.fail(done.Outcome, done.Err)
	case done.Result.ConditionFailed:
		r.fail(core.Failed, nil)
	default:
		r.driver.deletedKeys += int64(done.Result.Count)
		r.succeed(nil, nil)
	}
	return true
}

// Abandon implements workload.Call.
func (r *rangeDelete) Abandon(*workload.Client) {
	r.record(core.Unknown, core.Result{})
	r.fail(core.Unknown, nil)
}

func (r *rangeDelete) record(outcome core.Outcome, result core.Result) {
	d, spec := r.driver, r.call.Steps[0].Spec()
	d.model.RecordRangeDelete(model.RangeDelete{
		Span: model.Span{Client: r.call.Client, Begin: r.began, End: d.now()}, Range: spec.Range(), Outcome: outcome, Result: result,
		Limit: cmp.Or(d.run.Plan.Limits[limit.DeletedKeys], kvop.MaxDeletedKeys),
	})
}
