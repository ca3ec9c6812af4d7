package clients

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"time"

	"github.com/holdfastdb/holdfast/checker/history"
	"github.com/holdfastdb/holdfast/kv/client"
	"github.com/holdfastdb/holdfast/kv/client/core"
	"github.com/holdfastdb/holdfast/testsuite/plan"
	"github.com/holdfastdb/holdfast/testsuite/sim/workload"
)

// registerDriver executes the operations on registers, and records them in the history.
type registerDriver struct {
	*Run
	keys []string

	seenMu sync.Mutex
	// seen holds what each client last saw of each key.
	seen map[clientKey]history.Result
}

type clientKey struct {
	client int
	key    string
}

func newRegisters(r *Run) driver { return newRegisterDriver(r) }

func newRegisterDriver(r *Run) *registerDriver {
	return &registerDriver{Run: r, keys: r.plan.Keys(), seen: map[clientKey]history.Result{}}
}

func (d *registerDriver) start() {
	ops := d.plan.Operations
	d.schedule(len(ops), func(i int) time.Duration { return ops[i].At }, func(i int) {
		d.execute(d.stream("registers", i), &ops[i])
	})
}

// execute executes a planned operation on a front end that s chooses.
func (d *registerDriver) execute(s *rand.Rand, op *plan.Operation) {
	switch {
	case op.Scan > 0:
		d.scan(s, op)
	case len(op.Also) > 0:
		d.multi(s, op)
	default:
		d.single(op, func(spec client.Op) reply { return d.actor(op.Client).do(s, spec) })
	}
}

var registerKinds = map[history.Kind]core.Kind{
	history.Get: client.KindGet, history.Put: client.KindPut, history.Erase: client.KindDelete,
	history.CASVersion: client.KindCASVersion, history.CASValue: client.KindCASValue, history.PutIfAbsent: client.KindPutIfAbsent,
}

// RegisterOp returns the client's operation for an operation on a register.
func RegisterOp(in *history.Input, follower, noSession bool) client.Op {
	return client.Op{
		Kind: registerKinds[in.Kind], Key: []byte(in.Key), Value: []byte(in.Value), ExpectVersion: in.ExpectVersion,
		ExpectValue: []byte(in.ExpectValue), Stale: in.Stale, Follower: follower, NoSession: noSession,
	}
}

// MultiKeyOp is like RegisterOp for gets, or for puts and erases, that are sent together.
func MultiKeyOp(ins []history.Input, follower, noSession bool) client.Op {
	op := client.Op{Kind: client.KindMultiPut, Stale: ins[0].Stale, Follower: follower, NoSession: noSession}
	if ins[0].Kind == history.Get {
		op.Kind = client.KindMultiGet
	}
	for _, in := range ins {
		op.Items = append(op.Items, client.Item{Kind: registerKinds[in.Kind], Key: []byte(in.Key), Value: []byte(in.Value)})
	}
	return op
}

// single records an operation on one key, which do executes.
func (d *registerDriver) single(op *plan.Operation, do func(client.Op) reply) reply {
	d.seenMu.Lock()
	in := op.Input(d.seen[clientKey{op.Client, op.Key}])
	d.seenMu.Unlock()
	call := d.invoke(op.Client, in)
	got := do(RegisterOp(&in, op.Follower, op.NoSession))
	d.complete(call, got)
	return got
}

// multi executes a MultiGet or a MultiPut. The history has one operation for each key.
func (d *registerDriver) multi(s *rand.Rand, op *plan.Operation) {
	d.count(CounterMultiKey, 1)
	var ins []history.Input
	var calls []registerCall
	for _, it := range append([]plan.Item{{Kind: op.Kind, Key: op.Key, Value: op.Value}}, op.Also...) {
		in := history.Input{Kind: it.Kind, Key: it.Key, Value: it.Value, Stale: op.Stale}
		ins, calls = append(ins, in), append(calls, d.invoke(op.Client, in))
	}
	got := d.actor(op.Client).do(s, MultiKeyOp(ins, op.Follower, op.NoSession))
	for i, call := range calls {
		item := got.item(i)
		item.viaRedis = got.viaRedis
		d.complete(call, item)
	}
}

// scan records a scan as one read of each key, which lasts from the first page to the last.
func (d *registerDriver) scan(s *rand.Rand, op *plan.Operation) {
	d.count(CounterScans, 1)
	a := d.actor(op.Client)
	ctx, cancel := a.context(s)
	defer cancel()
	var calls []registerCall
	for _, key := range d.keys {
		calls = append(calls, d.invoke(op.Client, history.Input{Kind: history.Get, Key: key}))
	}
	got := a.scan(ctx, s, client.Op{Kind: client.KindScan, Limit: op.Scan, Follower: op.Follower})
	found := resultsByKey(got.Pairs)
	for _, call := range calls {
		got.Result = client.Result{ItemResult: found[call.in.Key]}
		d.complete(call, got)
	}
}

func resultsByKey(pairs []client.Pair) map[string]client.ItemResult {
	found := make(map[string]client.ItemResult, len(pairs))
	for _, p := range pairs {
		found[string(p.Key)] = client.ItemResult{Found: true, Value: p.Value, Version: p.Version}
	}
	return found
}

// registerCall is an operation whose call has been recorded.
type registerCall struct {
	id     history.OpID
	client int
	in     history.Input
}

func (d *registerDriver) invoke(number int, in history.Input) registerCall {
	return registerCall{d.recorder.Invoke(uint64(number), in, d.now()), number, in}
}

func (d *registerDriver) complete(call registerCall, got reply) {
	var result history.Result
	if got.outcome == history.OK {
		result = RegisterResult(&call.in, &got.Result)
		if !wellFormed(&call.in, &result) {
			d.violate(OracleOutcomes, "results", "client %d: a %s of %q cannot have the result %+v", call.client, call.in.Kind, call.in.Key, result)
			return
		}
		if known, ok := call.in.Known(&result); ok && !call.in.Stale {
			d.seenMu.Lock()
			d.seen[clientKey{call.client, call.in.Key}] = known
			d.seenMu.Unlock()
		}
	}
	if _, unsent := errors.AsType[notSent](got.err); unsent || workload.NeverSent(got.err) {
		d.count(workload.CounterNeverSent, 1)
	}
	if got.viaRedis {
		d.mu.Lock()
		d.viaRedis[call.id] = true
		d.mu.Unlock()
	}
	d.recorder.Complete(call.id, got.outcome, result, got.message(), d.now())
}

// RegisterResult converts the result of an operation on a register for the history.
func RegisterResult(in *history.Input, r *client.Result) history.Result {
	out := history.Result{Found: r.Found, Node: r.Node, Partition: r.Partition, Index: r.Index}
	switch {
	case in.Kind == history.Erase:
	case in.Kind == history.Put:
		out.Found, out.Version = false, r.Version
	case in.Kind.Conditional() && !r.ConditionFailed:
		out.Found, out.Swapped, out.Version = false, true, r.Version
	default:
		out.Value, out.Version = string(r.Value), r.Version
	}
	return out
}

// wellFormed reports whether the state of a key that a result shows is consistent in itself.
func wellFormed(in *history.Input, r *history.Result) bool {
	switch {
	case in.Kind == history.Put || r.Swapped:
		return true
	case !r.Found:
		return r.Value == "" && r.Version == 0
	}
	return in.Kind != history.CASVersion || r.Version != 0
}

// finish makes each client read, write and read each of the first plan.FewKeys keys, and divides
// the other keys among the clients. The first read shows what was lost.
func (d *registerDriver) finish(ctx context.Context) error {
	return inParallel(d.actors[:d.plan.Clients], func(a *actor) error {
		for i, key := range d.keys {
			if i >= plan.FewKeys && i%d.plan.Clients != a.number-1 {
				continue
			}
			for _, kind := range []history.Kind{history.Get, history.Put, history.Get} {
				if err := d.insist(ctx, a, kind, key); err != nil {
					return err
				}
			}
			d.count(CounterFinal, 1)
		}
		return nil
	})
}

// insist repeats a get or a put until it succeeds. Each attempt writes another value.
func (d *registerDriver) insist(ctx context.Context, a *actor, kind history.Kind, key string) error {
	return insist(ctx, fmt.Sprintf("client %d's %s of %q", a.number, kind, key), func(attempt int) error {
		op := &plan.Operation{Client: a.number, Kind: kind, Key: key}
		if kind == history.Put {
			op.Value = fmt.Sprintf("final-%d-%s-%d", a.number, key, attempt)
		}
		return d.single(op, func(spec client.Op) reply { return a.attempt(ctx, spec) }).err
	})
}
