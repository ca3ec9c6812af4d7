package mixed

import (
	"slices"
	"time"

	"github.com/holdfastdb/holdfast/checker/verdict"
	"github.com/holdfastdb/holdfast/kv/client/core"
	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/testsuite/sim/cluster"
	"github.com/holdfastdb/holdfast/testsuite/sim/model"
	"github.com/holdfastdb/holdfast/testsuite/sim/oracle"
	"github.com/holdfastdb/holdfast/testsuite/sim/workload"
	"github.com/holdfastdb/holdfast/testsuite/sim/workload/snapshots"
	"github.com/holdfastdb/holdfast/testsuite/sim/workload/watches"
)

func (definition) Oracles() []string { return []string{model.Oracle} }

type driver struct {
	run   *workload.Run
	calls []Call
	// model is nil if no workload of the plan uses it.
	model     *model.Model
	memory    Memory
	snapshots *snapshots.Driver
	requests  *requester
	watches   []*model.Watch
	// unrecorded has a function for each call that has begun, which records it as far as it got. A
	// run may end at any time, and the model must know every write.
	unrecorded []func()
}

func (w definition) NewDriver(r *workload.Run) workload.Driver {
	calls := w.Of(r.Plan)
	d := &driver{run: r, calls: calls}
	if len(calls) == 0 {
		return d
	}
	d.startModel()
	d.snapshots, d.requests = workload.DriverOf[*snapshots.Driver](r), newRequester(d)
	d.snapshots.OnRead = d.snapshotRead
	for i := range calls {
		switch c := &calls[i]; c.Op {
		case Snapshot:
			d.snapshots.Add(snapshots.Snapshot{At: c.At, Page: max(c.Page, 1)})
		case Watch:
			d.addWatch(c)
		}
	}
	return d
}

// ModelOf returns the model of a run, for a workload that comes later in the list and records its
// own calls there. The driver of this package passes it the logs, and checks it at the end.
func ModelOf(r *workload.Run) *model.Model {
	d := workload.DriverOf[*driver](r)
	if d.model == nil {
		d.startModel()
	}
	return d.model
}

func (d *driver) startModel() {
	p := d.run.Plan
	limits := cluster.NodeLimits(p).Limits
	cfg := model.ConfigFor(&limits)
	cfg.Keys, cfg.ExactTimes, cfg.MaxClockDrift = Keys(d.calls), true, p.FastestClock()
	d.model = model.New(cfg)
	d.run.Oracle.OnEntry(d.committed)
}

func (d *driver) now() time.Duration { return time.Duration(d.run.World.Now()) }

func (d *driver) committed(e *oracle.CommittedEntry) {
	d.run.Oracle.Check(d.model.Apply(&model.Entry{
		Entry: e.Entry, Partition: e.Group, At: d.now(),
		Report: &model.Report{Result: e.Result, State: e.State.Pairs, HasTTLs: e.State.HasTTLs},
	}))
}

func (d *driver) addWatch(c *Call) {
	spec := watches.Watch{At: c.At, State: c.State, RestartEvery: c.ResumeEvery, Prefix: c.Prefix, Pause: c.Pause}
	for _, s := range c.Steps {
		spec.Keys = append(spec.Keys, s.Key)
	}
	w := d.model.Watch(c.WatchSpec(), c.At)
	d.watches = append(d.watches, w)
	workload.DriverOf[*watches.Driver](d.run).Add(spec, func(events []core.Event, synced bool) { w.Record(d.now(), events, synced) })
}

func (d *driver) snapshotRead(s *snapshots.Contents) {
	scan := model.Scan{Span: model.Span{Begin: time.Duration(s.Began), End: time.Duration(s.Taken)}, Snapshot: true, Complete: true}
	for i, part := range s.Parts {
		scan.Pages = append(scan.Pages, model.Page{Partition: part.Partition, Index: part.Index, Pairs: pairsOf(s.Pairs[i])})
	}
	d.model.RecordScan(scan)
}

func pairsOf(wire []*kvpb.Pair) []core.Pair {
	pairs := make([]core.Pair, len(wire))
	for i, p := range wire {
		pairs[i] = core.Pair{Key: p.Key, Value: p.Value, Version: p.Version, TTL: time.Duration(p.TtlMs) * time.Millisecond, Leased: p.Leased, Lease: p.Lease}
	}
	return pairs
}

func (d *driver) Start() {
	if len(d.calls) == 0 {
		return
	}
	d.requests.caller.Start()
	for i := range d.calls {
		switch c := &d.calls[i]; {
		case c.Op == Snapshot || c.Op == Watch:
		case c.Op == Request:
			d.run.World.At(env.Instant(c.At), func() { d.run.WhenUnpaused(func() { d.requests.send(c) }) })
		case c.Op == Scan:
			d.run.InjectAt(c.At, c.Client, (&scan{driver: d, spec: c}).begin)
		case c.Op == Txn:
			d.run.InjectAt(c.At, c.Client, newTxn(d, c, i).begin)
		case c.Lock != "":
			d.run.InjectAt(c.At, c.Client, (&guarded{driver: d, spec: c, number: i}).begin)
		default:
			d.run.InjectAt(c.At, c.Client, func(client *workload.Client) { d.submit(client, d.memory.Op(c)) })
		}
	}
}

// Final implements workload.Finisher. It reads all keys at once, which has to wait for every key
// lock.
func (d *driver) Final() {
	read := Call{Op: MultiGet}
	for _, key := range Keys(d.calls) {
		read.Steps = append(read.Steps, Step{Op: Get, Key: key})
	}
	if len(read.Steps) > 0 {
		d.run.Inject(1, func(c *workload.Client) { d.submit(c, d.memory.Op(&read)) })
	}
}

// Lagging implements workload.Follower.
func (d *driver) Lagging() string {
	for _, w := range d.watches {
		if text := w.Lagging(); text != "" {
			return text
		}
	}
	return ""
}

// Check implements workload.Checker.
func (d *driver) Check(evidence *verdict.Evidence) *verdict.Violation {
	if d.model == nil {
		return nil
	}
	for _, record := range d.unrecorded {
		record()
	}
	var violation *verdict.Violation
	if !d.model.Stopped() { // Otherwise the violation was reported at its entry.
		violation = d.model.Check()
	}
	d.model.AddEvidence(evidence)
	return violation
}

// operation is a call that consists of one operation of the client.
type operation struct {
	driver *driver
	span   model.Span
	op     core.Op
	done   core.Completion
}

// track returns an operation that begins now. Its outcome is unknown until it completes.
func (d *driver) track(c *workload.Client, op core.Op) *operation {
	op.Deadline = c.Deadline()
	o := &operation{driver: d, span: model.Span{Client: c.Number, Begin: d.now()}, op: op, done: core.Completion{Outcome: core.Unknown}}
	d.unrecorded = append(d.unrecorded, o.record)
	return o
}

func (o *operation) record() {
	switch m := o.driver.model; {
	case slices.ContainsFunc(o.op.Items, func(it core.Item) bool { return it.Kind == core.RequireRange }):
		// This validates the reads of a transaction, which the model checks as a whole.
	case o.op.Kind != core.List:
		m.Record(o.span, &o.op, o.done.Outcome, &o.done.Result)
	case o.done.Outcome == core.OK:
		m.RecordList(model.List{Span: o.span, Spec: *o.op.List, Result: o.done.Result})
	}
}

func (d *driver) submit(c *workload.Client, op core.Op) {
	o := d.track(c, op)
	c.Begin(o)
	c.Submit(o, o.op)
}

// Complete implements workload.Call.
func (o *operation) Complete(_ *workload.Client, done *core.Completion) bool {
	o.done, o.span.End = *done, o.driver.now()
	if done.Outcome == core.OK {
		o.driver.memory.Observe(&o.op, &done.Result)
		o.driver.requests.learn(&o.op, &done.Result)
	}
	return true
}

// Abandon implements workload.Call.
func (*operation) Abandon(*workload.Client) {}

// scan reads the pages of a prefix one after another.
type scan struct {
	driver *driver
	spec   *Call
	seen   model.Scan
	// began is when the current page was requested.
	began time.Duration
}

func (s *scan) begin(c *workload.Client) {
	d := s.driver
	s.seen = model.Scan{Span: model.Span{Client: c.Number, Begin: d.now()}, Prefix: s.spec.Prefix, Stale: s.spec.Read == Stale}
	d.unrecorded = append(d.unrecorded, func() { d.model.RecordScan(s.seen) })
	c.Begin(s)
	s.next(c, nil)
}

func (s *scan) next(c *workload.Client, cursor []byte) {
	op := s.driver.memory.Op(s.spec)
	op.Cursor, op.Deadline, s.began = cursor, c.Deadline(), s.driver.now()
	c.Submit(s, op)
}

// Complete implements workload.Call.
func (s *scan) Complete(c *workload.Client, done *core.Completion) bool {
	if done.Outcome != core.OK {
		return true
	}
	r := &done.Result
	s.seen.End, s.seen.Complete = s.driver.now(), r.Cursor == nil
	span := model.Span{Client: c.Number, Begin: s.began, End: s.seen.End}
	s.seen.Pages = append(s.seen.Pages, model.Page{Span: span, Partition: r.Partition, Index: r.Index, Pairs: r.Pairs})
	if s.seen.Complete {
		return true
	}
	if s.spec.Pause == 0 {
		s.next(c, r.Cursor)
		return false
	}
	cursor := r.Cursor
	s.driver.run.InjectAfter(s.spec.Pause, s.spec.Client, func(c *workload.Client) {
		c.Begin(s)
		s.next(c, cursor)
	})
	return true
}

// Abandon implements workload.Call.
func (*scan) Abandon(*workload.Client) {}
