package bulk

import (
	"errors"
	"slices"
	"strings"

	"github.com/holdfastdb/holdfast/checker/history"
	"github.com/holdfastdb/holdfast/checker/verdict"
	"github.com/holdfastdb/holdfast/kv/client/core"
	"github.com/holdfastdb/holdfast/testsuite/sim/workload"
)

// oracleName is the oracle of this workload. Package sim also checks the history.
const oracleName = "bulk"

type driver struct {
	run   *workload.Run
	calls []Call
	// keys are the keys that calls write.
	keys    []string
	written values
	// protocol is nil if the plan does not contain the workload.
	protocol *protocolClient
}

func (definition) Oracles() []string { return []string{oracleName} }

func (w definition) NewDriver(r *workload.Run) workload.Driver {
	d := &driver{run: r, calls: w.Of(r.Plan), written: values{}}
	for _, c := range d.calls {
		if (c.Op == Put || c.Op == Batch) && !slices.Contains(d.keys, c.Keys[0]) {
			d.keys = append(d.keys, c.Keys[0])
		}
	}
	if len(d.calls) > 0 {
		d.protocol = newProtocolClient(d)
	}
	return d
}

func (d *driver) Start() {
	if d.protocol != nil {
		d.protocol.Caller.Start()
	}
	for i := range d.calls {
		switch c := &d.calls[i]; c.Op {
		case Put, MultiGet, Batch, Scan:
			d.run.InjectAt(c.At, c.Client, func(client *workload.Client) { d.begin(client, i, c, false) })
		default:
			d.protocol.schedule(c)
		}
	}
}

// Final implements workload.Finisher. One client reads all values until it succeeds.
func (d *driver) Final() {
	if len(d.keys) > 0 {
		d.run.Inject(1, func(client *workload.Client) { d.begin(client, 0, &Call{Op: MultiGet, Keys: d.keys}, true) })
	}
}

func (d *driver) violate(aspect, format string, args ...any) {
	d.run.Oracle.Check(verdict.Violationf(oracleName, aspect, format, args...))
}

// check returns the name of a value that was read, and reports a violation unless it is intact.
func (d *driver) check(key string, value []byte) string {
	name, intact := d.written.nameOf(value)
	if !intact {
		d.violate("damaged-value", "key %q has a value of %d bytes that begins with %q, which no client has written", key, len(value), name)
	}
	d.run.Oracle.Count("bulk bytes read", int64(len(value)))
	return name
}

// pending is a call of a shared client. The history has one operation for each of its keys.
type pending struct {
	*driver
	op     core.Op
	final  bool
	inputs []history.Input
	ids    []history.OpID
	// scanned holds the pairs of a scan's pages so far.
	scanned map[string]core.ItemResult
}

func (d *driver) begin(client *workload.Client, i int, c *Call, final bool) {
	p := &pending{driver: d, final: final}
	gets := c.Keys
	switch c.Op {
	case Put:
		p.op.Kind, gets = core.MultiPut, nil
	case Batch:
		p.op.Kind, gets = core.Batch, gets[1:]
	case MultiGet:
		p.op.Kind = core.MultiGet
	default:
		prefix := c.Keys[0][:strings.Index(c.Keys[0], "/")+1]
		p.op.Kind, p.op.Prefix, p.scanned = core.Scan, []byte(prefix), map[string]core.ItemResult{}
		gets = slices.DeleteFunc(slices.Clone(d.keys), func(key string) bool { return !strings.HasPrefix(key, prefix) })
	}
	for _, key := range gets {
		p.add(client, history.Input{Kind: history.Get, Key: key}, core.Item{Kind: core.Get, Key: []byte(key)})
	}
	if key := c.Keys[0]; c.Op == Put || c.Op == Batch {
		d.written[i] = makeValue(i, c.Size)
		p.add(client, history.Input{Kind: history.Put, Key: key, Value: valueName(i, c.Size)}, core.Item{Kind: core.Put, Key: []byte(key), Value: d.written[i]})
	}
	if !final {
		p.op.Deadline = client.Deadline()
	}
	client.Begin(p)
	client.Submit(p, p.op)
}

func (p *pending) add(client *workload.Client, in history.Input, item core.Item) {
	p.inputs = append(p.inputs, in)
	p.ids = append(p.ids, p.run.Recorder.Invoke(uint64(client.Number), in, int64(p.run.World.Now())))
	if p.op.Kind != core.Scan {
		p.op.Items = append(p.op.Items, item)
	}
}

// Complete implements workload.Call.
func (p *pending) Complete(client *workload.Client, done *core.Completion) bool {
	if p.op.Kind == core.Scan && done.Outcome == core.OK {
		for _, pair := range done.Result.Pairs {
			p.scanned[string(pair.Key)] = core.ItemResult{Found: true, Value: pair.Value, Version: pair.Version}
		}
		p.op.Cursor = done.Result.Cursor
		if p.op.Cursor != nil {
			client.Submit(p, p.op)
			return false
		}
	}
	for i := range p.inputs {
		r, outcome, err := p.scanned[p.inputs[i].Key], done.Outcome, workload.ErrorOf(done)
		if i < len(done.Result.Items) {
			r = done.Result.Items[i]
			if p.op.Kind != core.Batch {
				outcome, err = r.Outcome, r.Err
			}
		}
		p.record(i, outcome, err, &r)
	}
	if p.final && done.Outcome != core.OK {
		p.Final()
	}
	return true
}

var errClientCrashed = errors.New("the client crashed")

// Abandon implements workload.Call.
func (p *pending) Abandon(*workload.Client) {
	for i := range p.inputs {
		p.record(i, core.Unknown, errClientCrashed, nil)
	}
}

// record records the return of operation i. r is its result if the outcome is OK.
func (p *pending) record(i int, outcome core.Outcome, err error, r *core.ItemResult) {
	in, result, message := &p.inputs[i], history.Result{}, ""
	if err != nil {
		message = err.Error()
	}
	switch {
	case outcome != core.OK && in.Kind == history.Get:
		outcome = core.Failed
	case outcome != core.OK:
	case in.Kind == history.Put:
		result.Version = r.Version
	case r.Found:
		result = history.Result{Found: true, Value: p.check(in.Key, r.Value), Version: r.Version}
	}
	p.run.Recorder.Complete(p.ids[i], workload.HistoryOutcome(outcome), result, message, int64(p.run.World.Now()))
}
