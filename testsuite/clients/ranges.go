package clients

import (
	"context"
	"fmt"
	"math/rand/v2"
	"sync"
	"time"

	"github.com/holdfastdb/holdfast/checker/history"
	"github.com/holdfastdb/holdfast/kv/client"
	"github.com/holdfastdb/holdfast/testsuite/clients/ledger"
	"github.com/holdfastdb/holdfast/testsuite/sim/model"
	"github.com/holdfastdb/holdfast/testsuite/sim/workload/ranges"
)

// rangeDriver executes lists and range transactions, and records each attempt in the history.
type rangeDriver struct {
	*Run
	calls []ranges.Call
	// memoryMu guards memory and its attempts.
	memoryMu sync.Mutex
	memory   *ranges.Memory
}

func newRanges(r *Run) driver {
	calls := ranges.Workload.Of(r.plan)
	return &rangeDriver{Run: r, calls: calls, memory: ranges.NewMemory(calls)}
}

func (d *rangeDriver) start() {
	d.schedule(len(d.calls), func(i int) time.Duration { return d.calls[i].At }, func(i int) {
		c, s := &d.calls[i], d.stream("ranges", i)
		a := d.actor(c.Client)
		ctx, cancel := a.context(s)
		defer cancel()
		switch {
		case c.Txn:
			d.txn(ctx, a, c)
		case c.IsRangeDelete(): // rangeDeleteDriver has its own, which need not be atomic before an upgrade.
		case c.IsList():
			d.list(ctx, a, a.pick(s), c)
		default:
			d.batch(ctx, s, a, c)
		}
	})
}

// finish lists all keys.
func (d *rangeDriver) finish(ctx context.Context) error {
	c := ranges.FinalList(d.calls)
	if c == nil {
		return nil
	}
	return insist(ctx, "the final list of the keys of all range calls", func(int) error {
		a := d.actor(c.Client)
		ctx, cancel := context.WithTimeout(ctx, a.config.RequestTimeout)
		defer cancel()
		return unlessTooOld(d.list(ctx, a, goFront{a}, c).err)
	})
}

// rangeAttempt is one execution of a call, whose invocation has been recorded.
type rangeAttempt struct {
	*ranges.Attempt
	driver *rangeDriver
	id     history.OpID
}

func (d *rangeDriver) invoke(c *ranges.Call, number int) *rangeAttempt {
	x := &rangeAttempt{Attempt: d.memory.Attempt(c, number), driver: d}
	x.id = d.recorder.InvokeTxn(uint64(c.Client), x.Writes(), d.now())
	return x
}

func (x *rangeAttempt) listed(s *ranges.Step, res *client.Result) {
	d := x.driver
	d.memoryMu.Lock()
	defer d.memoryMu.Unlock()
	if _, wrong := x.Listed(s, res); wrong != "" {
		d.violate(ranges.Oracle, "list", "%s", wrong)
	}
	d.count("lists checked", 1)
}

// complete records the end of the attempt. items are those of its batch, if it was one.
func (x *rangeAttempt) complete(got *reply, items []client.Item) {
	d := x.driver
	d.memoryMu.Lock()
	defer d.memoryMu.Unlock()
	if got.outcome == history.OK {
		d.recorder.CompleteTxn(x.id, history.OK, x.Succeeded(items, got.Items), "", d.now())
	} else {
		d.recorder.CompleteTxn(x.id, got.outcome, nil, got.message(), d.now())
	}
}

func (d *rangeDriver) list(ctx context.Context, a *actor, f frontEnd, c *ranges.Call) reply {
	x := d.invoke(c, 1)
	got := a.list(ctx, f, c.Steps[0].Spec(), ranges.Keys(d.calls))
	if got.outcome == history.OK {
		x.listed(&c.Steps[0], &got.Result)
	}
	x.complete(&got, nil)
	return got
}

// list calls Store.List if f is Store, and otherwise Client.List. It records in the ledger what the
// result shows of some keys.
func (a *actor) list(ctx context.Context, f frontEnd, spec client.ListSpec, keys []string) reply {
	read := ledger.Read{By: fmt.Sprintf("a list of client %d", a.number), Call: a.run.ledger.Now(), Atomic: true}
	name, list := "Client.List", func() reply { return a.goReply(a.client().List(ctx, spec)) }
	if store, isStore := f.(storeFront); isStore && spec.MaxBytes == 0 {
		name, list = "Store.List", func() reply { return store.list(ctx, &spec, nil) }
	}
	kept := &a.run.responses
	begin := kept.now()
	got := a.counted(name, list)
	switch got.outcome {
	case history.Unknown:
		a.run.violate(OracleOutcomes, "unknown-read", "client %d: the outcome of a list is unknown: %v", a.number, got.err)
	case history.OK:
		l := model.List{Span: model.Span{Client: a.number, Begin: begin, End: kept.now()}, Spec: spec, Result: got.Result}
		kept.add(func(m *model.Model) { m.RecordList(l) })
		read.States, read.Return = listedStates(&l, keys), a.run.ledger.Now()
		a.run.ledger.Add(read)
	}
	return got
}

// listedStates returns the states of those keys whose value or absence a list shows.
func listedStates(l *model.List, keys []string) (states []ledger.State) {
	for _, key := range keys {
		switch p, shown := l.Shows(key); {
		case shown && p == nil:
			states = append(states, ledger.State{Key: key})
		case shown && !l.Spec.KeysOnly:
			states = append(states, statesOf([]client.Pair{*p})...)
		}
	}
	return states
}

func (d *rangeDriver) batch(ctx context.Context, s *rand.Rand, a *actor, c *ranges.Call) {
	x, op := d.invoke(c, 1), client.Op{Kind: client.KindBatch}
	for i := range c.Steps {
		op.Items = append(op.Items, x.Item(i))
	}
	got := a.doOn(ctx, s, a.pick(s), op)
	x.complete(&got, op.Items)
}

// txn executes a transaction with Client.Txn, whose function is called again only if the previous
// attempt had no effect (CLNT-8).
func (d *rangeDriver) txn(ctx context.Context, a *actor, c *ranges.Call) {
	var (
		x        *rangeAttempt
		written  *entry
		attempts int
	)
	end := func(got reply) {
		if written != nil {
			written.leave(&got)
		}
		if x != nil {
			x.complete(&got, nil)
		}
		x, written = nil, nil
	}
	got := a.txn(ctx, func(tx *client.Tx) error {
		end(failure(history.Failed, errConflict))
		attempts++
		if attempts > maxTxnAttempts {
			return errRollback
		}
		x = d.invoke(c, attempts)
		for i := range c.Steps {
			if err := x.step(tx, c, i); err != nil {
				return err
			}
		}
		op := client.Op{Kind: client.KindBatch}
		for _, w := range x.Writes() {
			op.Items = append(op.Items, client.Item{Kind: registerKinds[w.Kind], Key: []byte(w.Key), Value: []byte(w.Value)})
		}
		if len(op.Items) > 0 {
			written = a.enter("Client.Txn", &op)
		}
		return nil
	})
	end(got)
	if got.outcome == history.OK {
		d.count("range transactions acknowledged", 1)
	}
}

// step executes the step at a position of a transaction.
func (x *rangeAttempt) step(tx *client.Tx, c *ranges.Call, position int) error {
	switch s := &c.Steps[position]; s.Op {
	case ranges.List:
		res, err := tx.List(s.Spec())
		if err != nil {
			return err
		}
		x.listed(s, &res)
	case ranges.Get:
		value, err := tx.Get([]byte(s.Key))
		if err != nil {
			return err
		}
		if wrong := x.Got(s.Key, value); wrong != "" {
			x.driver.violate(ranges.Oracle, "own-write", "%s", wrong)
		}
	case ranges.Put:
		it := x.Item(position)
		tx.Put(it.Key, it.Value)
	default:
		tx.Delete(x.Item(position).Key)
	}
	return nil
}
