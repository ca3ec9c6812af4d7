package registers

import (
	"errors"
	"fmt"

	"github.com/holdfastdb/holdfast/checker/history"
	"github.com/holdfastdb/holdfast/kv/client/core"
	"github.com/holdfastdb/holdfast/testsuite/plan"
	"github.com/holdfastdb/holdfast/testsuite/sim/workload"
)

// Driver executes the operations of a plan.
type Driver struct {
	run    *workload.Run
	finals []*final
	extra  extraOperations
}

// Oracles returns no names, because package sim checks the history.
func (definition) Oracles() []string { return nil }

func (definition) NewDriver(r *workload.Run) workload.Driver { return &Driver{run: r} }

// Start implements workload.Driver.
func (d *Driver) Start() {
	for i := range d.run.Plan.Operations {
		d.Schedule(&d.run.Plan.Operations[i])
	}
}

// Schedule makes the client of an operation execute it at its time.
func (d *Driver) Schedule(op *plan.Operation) {
	d.run.InjectAt(op.At, op.Client, func(c *workload.Client) { d.submit(c, op, nil) })
}

// Read makes a client read a key now.
func (d *Driver) Read(client int, key string) {
	op := &plan.Operation{Client: client, Kind: history.Get, Key: key}
	d.run.Inject(client, func(c *workload.Client) { d.submit(c, op, nil) })
}

// Final implements workload.Finisher. Every client reads each of the first plan.FewKeys keys, and
// then writes and reads it. The other keys are divided among the clients. The first read shows what
// was lost, before the write hides that.
func (d *Driver) Final() {
	clients := d.run.Plan.Clients
	for client := 1; client <= clients; client++ {
		for i, key := range d.run.Keys {
			if i < plan.FewKeys || i%clients == client-1 {
				audit := d.addFinal(client, history.Get, key)
				audit.then = func() {
					d.AddFinal(client, history.Put, key)
					d.AddFinal(client, history.Get, key)
				}
			}
		}
	}
}

// AddFinal queues a put or a get that must succeed after healing.
func (d *Driver) AddFinal(client int, kind history.Kind, key string) { d.addFinal(client, kind, key) }

func (d *Driver) addFinal(client int, kind history.Kind, key string) *final {
	f := &final{driver: d, client: client, kind: kind, key: key, outcome: "has not ended"}
	d.finals = append(d.finals, f)
	d.run.QueueFinal(client, f.attempt)
	return f
}

// Unfinished implements workload.LivenessChecker.
func (d *Driver) Unfinished() string {
	for _, f := range d.finals {
		if !f.ok {
			return fmt.Sprintf("client %d's %s of %q %s", f.client, f.kind, f.key, f.outcome)
		}
	}
	return ""
}

// final is an operation that must succeed after healing. If its outcome is unknown, for example
// because its session expired, it is retried with a different value.
type final struct {
	driver   *Driver
	client   int
	kind     history.Kind
	key      string
	attempts int
	outcome  string
	ok       bool
	// then is called when the operation has succeeded. It may be nil.
	then func()
}

func (f *final) attempt(c *workload.Client) {
	f.attempts++
	op := &plan.Operation{Client: f.client, Kind: f.kind, Key: f.key}
	if op.Kind == history.Put {
		op.Value = fmt.Sprintf("final-%d-%s-%d", f.client, f.key, f.attempts)
	}
	f.driver.submit(c, op, f)
}

// single is a pending operation on one key.
type single struct {
	run   *workload.Run
	id    history.OpID
	input history.Input
	// final is nil unless this is an attempt of a final operation.
	final *final
}

var kinds = map[history.Kind]core.Kind{
	history.Get: core.Get, history.Put: core.Put, history.Erase: core.Erase, history.CASVersion: core.CASVersion,
	history.CASValue: core.CASValue, history.PutIfAbsent: core.PutIfAbsent,
}

func (d *Driver) submit(c *workload.Client, op *plan.Operation, f *final) {
	switch {
	case op.Scan > 0:
		d.submitScan(c, op)
		return
	case len(op.Also) > 0:
		d.submitMulti(c, op)
		return
	}
	in := op.Input(c.Seen[op.Key])
	spec := core.Op{
		Kind: kinds[op.Kind], Key: []byte(in.Key), Value: []byte(in.Value), ExpectVersion: in.ExpectVersion,
		ExpectValue: []byte(in.ExpectValue), Stale: in.Stale, Follower: op.Follower, NoSession: op.NoSession,
	}
	if f == nil {
		spec.Deadline = c.Deadline()
	}
	s := d.invoke(c, &in)
	s.final = f
	c.Begin(s)
	c.Submit(s, spec)
}

// invoke records the call of an operation.
func (d *Driver) invoke(c *workload.Client, in *history.Input) *single {
	return &single{run: d.run, input: *in, id: d.run.Recorder.Invoke(uint64(c.Number), *in, int64(d.run.World.Now()))}
}

// Complete implements workload.Call.
func (s *single) Complete(c *workload.Client, d *core.Completion) bool {
	s.record(c, d.Outcome, workload.ErrorOf(d), &d.Result)
	return true
}

var errClientCrashed = errors.New("the client crashed")

// Abandon implements workload.Call. A read has failed, and the outcome of a write is unknown.
func (s *single) Abandon(c *workload.Client) {
	outcome := core.Unknown
	if s.input.Kind == history.Get {
		outcome = core.Failed
	}
	s.record(c, outcome, errClientCrashed, nil)
}

// record records the return of the operation. r is its result if the outcome is OK.
func (s *single) record(c *workload.Client, outcome core.Outcome, err error, r *core.Result) {
	message := ""
	if err != nil {
		message = err.Error()
	}
	if workload.NeverSent(err) {
		s.run.Oracle.Count(workload.CounterNeverSent, 1)
	}
	result := history.Result{}
	if outcome == core.OK {
		result = resultOf(&s.input, r)
		if known, ok := s.input.Known(&result); ok && !s.input.Stale {
			c.Seen[s.input.Key] = known
		}
		s.run.Acknowledged()
	}
	s.run.Recorder.Complete(s.id, workload.HistoryOutcome(outcome), result, message, int64(s.run.World.Now()))
	f := s.final
	if f == nil {
		return
	}
	f.outcome = fmt.Sprintf("ended as %s: %s", outcome, message)
	f.ok = outcome == core.OK
	if !f.ok {
		s.run.Inject(c.Number, f.attempt)
		return
	}
	if f.then != nil {
		f.then()
	}
	s.run.NextFinal(c.Number)
}

func resultOf(in *history.Input, r *core.Result) history.Result {
	out := history.Result{Found: r.Found, Node: r.Node, Partition: r.Partition, Index: r.Index}
	switch {
	case in.Kind == history.Erase:
	case in.Kind.Conditional() && !r.ConditionFailed:
		out.Swapped, out.Version = true, r.Version
		out.Found = false
	case in.Kind == history.Put:
		out.Found, out.Version = false, r.Version
	default:
		out.Value, out.Version = string(r.Value), r.Version
	}
	return out
}
