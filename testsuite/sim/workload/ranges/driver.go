package ranges

import (
	"time"

	"github.com/holdfastdb/holdfast/checker/history"
	"github.com/holdfastdb/holdfast/checker/verdict"
	"github.com/holdfastdb/holdfast/kv/client/core"
	"github.com/holdfastdb/holdfast/netsim"
	"github.com/holdfastdb/holdfast/testsuite/sim/model"
	"github.com/holdfastdb/holdfast/testsuite/sim/workload"
	"github.com/holdfastdb/holdfast/testsuite/sim/workload/mixed"
)

// Oracles returns only the workload's own name. Package sim checks the history, and the driver of
// package mixed checks the model.
func (definition) Oracles() []string { return []string{Oracle} }

type driver struct {
	run    *workload.Run
	calls  []Call
	memory *Memory
	model  *model.Model
	// The counters are evidence.
	lists, commits, validations, conflicts, deletedKeys int64
}

func (w definition) NewDriver(r *workload.Run) workload.Driver {
	d := &driver{run: r, calls: w.Of(r.Plan)}
	if len(d.calls) > 0 {
		d.memory, d.model = NewMemory(d.calls), mixed.ModelOf(r)
	}
	return d
}

func (d *driver) Start() {
	for i := range d.calls {
		c := &d.calls[i]
		begin := (&operation{recording: recording{driver: d, call: c}}).begin
		if c.IsRangeDelete() {
			begin = (&rangeDelete{recording{driver: d, call: c}}).begin
		} else if c.Txn {
			spec := core.TxnSpec{Seed: netsim.Derive(d.run.Plan.Seed, "ranges/txn", uint64(i)), Reserve: true, WallTime: int64(c.At)}
			begin = (&txn{recording: recording{driver: d, call: c}, run: core.NewTxnRun(spec)}).begin
		}
		d.run.InjectAt(c.At, c.Client, begin)
	}
}

// Final implements workload.Finisher. A list of all keys must succeed.
func (d *driver) Final() {
	if c := FinalList(d.calls); c != nil {
		d.run.Inject(c.Client, (&operation{recording: recording{driver: d, call: c}, final: true}).begin)
	}
}

// Check implements workload.Checker. It only adds evidence.
func (d *driver) Check(evidence *verdict.Evidence) *verdict.Violation {
	if len(d.calls) > 0 {
		evidence.Add("lists checked", d.lists)
		evidence.Add("range transactions committed", d.commits)
		evidence.Add("range transactions validated", d.validations)
		evidence.Add("range transactions retried", d.conflicts)
		evidence.Add("keys deleted by range", d.deletedKeys)
	}
	return nil
}

func (d *driver) now() time.Duration { return time.Duration(d.run.World.Now()) }

func (d *driver) report(aspect, wrong string) {
	if wrong != "" {
		d.run.Oracle.Check(verdict.Violationf(Oracle, aspect, "%s", wrong))
	}
}

// recording records one attempt of a call in the history and in the model.
type recording struct {
	driver *driver
	call   *Call
	*Attempt
	id    history.OpID
	began time.Duration
}

func (r *recording) invoke(number int) {
	d := r.driver
	r.Attempt, r.began = d.memory.Attempt(r.call, number), d.now()
	r.id = d.run.Recorder.InvokeTxn(uint64(r.call.Client), r.Writes(), int64(r.began))
}

// listed records a list. Even in an attempt that is retried, each list shows one point in time.
func (r *recording) listed(s *Step, result *core.Result) {
	d := r.driver
	l, wrong := r.Listed(s, result)
	l.Span = model.Span{Client: r.call.Client, Begin: r.began, End: d.now()}
	d.report("list", wrong)
	d.model.RecordList(l)
	d.lists++
}

func (r *recording) succeed(items []core.Item, results []core.ItemResult) {
	r.driver.run.Recorder.CompleteTxn(r.id, history.OK, r.Succeeded(items, results), "", int64(r.driver.now()))
}

// fail records an attempt that failed, or has an unknown outcome. err may be nil.
func (r *recording) fail(outcome core.Outcome, err *core.Error) {
	message := ""
	if err != nil {
		message = err.Error()
	}
	if len(r.Writes()) == 0 {
		outcome = core.Failed
	}
	r.driver.run.Recorder.CompleteTxn(r.id, workload.HistoryOutcome(outcome), nil, message, int64(r.driver.now()))
}

// operation is a list or a batch.
type operation struct {
	recording
	items []core.Item
	// final is set if the operation has no deadline.
	final bool
}

func (o *operation) begin(c *workload.Client) {
	o.invoke(1)
	c.Begin(o)
	op := core.Op{Kind: core.List, List: new(o.call.Steps[0].Spec())}
	if !o.call.IsList() {
		for i := range o.call.Steps {
			o.items = append(o.items, o.Item(i))
		}
		op = core.Op{Kind: core.Batch, Items: o.items}
	}
	if !o.final {
		op.Deadline = c.Deadline()
	}
	c.Submit(o, op)
}

// Complete implements workload.Call.
func (o *operation) Complete(_ *workload.Client, done *core.Completion) bool {
	if done.Outcome != core.OK {
		o.fail(done.Outcome, done.Err)
		return true
	}
	if o.call.IsList() {
		o.listed(&o.call.Steps[0], &done.Result)
	}
	o.succeed(o.items, done.Result.Items)
	return true
}

// Abandon implements workload.Call.
func (o *operation) Abandon(*workload.Client) { o.fail(core.Unknown, nil) }
