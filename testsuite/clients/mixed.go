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
	"github.com/holdfastdb/holdfast/testsuite/sim/workload/mixed"
	"github.com/holdfastdb/holdfast/testsuite/sim/workload/snapshots"
	"github.com/holdfastdb/holdfast/testsuite/sim/workload/watches"
)

// mixedDriver executes all kinds of operations on the same keys. The ledger checks their results.
type mixedDriver struct {
	// watchDriver runs the watches among the calls.
	*watchDriver
	calls     []mixed.Call
	snapshots *snapshotDriver

	memoryMu sync.Mutex
	memory   mixed.Memory
}

func newMixed(r *Run) driver {
	d := &mixedDriver{watchDriver: &watchDriver{Run: r}, calls: mixed.Workload.Of(r.plan), snapshots: &snapshotDriver{Run: r}}
	for i := range d.calls {
		if c := &d.calls[i]; c.Op == mixed.Watch {
			spec := watches.Watch{At: c.At, State: c.State, RestartEvery: c.ResumeEvery, Keys: mixed.Keys(d.calls[i : i+1])}
			d.add(fmt.Sprintf("the watch of mixed call %d", i), spec, string(c.WatchSpec().Prefix))
		}
	}
	return d
}

func (d *mixedDriver) start() {
	d.watchDriver.start()
	d.schedule(len(d.calls), func(i int) time.Duration { return d.calls[i].At }, func(i int) {
		c, s := &d.calls[i], d.stream("mixed", i)
		a := d.actor(c.Client)
		ctx, cancel := a.context(s)
		defer cancel()
		got := failure(history.Failed, nil)
		switch c.Op {
		case mixed.Watch:
		case mixed.Snapshot:
			_ = d.snapshots.take(ctx, s, a, &snapshots.Snapshot{Page: max(c.Page, 1)}) // it may fail until healing
		case mixed.Scan:
			got = a.scan(ctx, s, d.op(c))
		case mixed.List:
			got = a.list(ctx, a.pick(s), *c.ListSpec(), mixed.Keys(d.calls))
		case mixed.Txn:
			got = d.txn(ctx, a, c)
		case mixed.Request:
			got = d.request(ctx, grpcFront{a, 1 + s.IntN(d.plan.Nodes)}, c)
		default:
			got = d.operate(ctx, s, a, c)
		}
		if got.outcome == history.OK {
			d.count("mixed calls acknowledged", 1)
		}
	})
}

// finish reads all keys atomically.
func (d *mixedDriver) finish(ctx context.Context) error {
	op := client.Op{Kind: client.KindBatch, Items: getsOf(mixed.Keys(d.calls))}
	if len(op.Items) == 0 {
		return nil
	}
	return insist(ctx, "the final read of the mixed keys", func(int) error {
		return unlessTooOld(d.actor(1).attempt(ctx, op).err)
	})
}

func (d *mixedDriver) op(c *mixed.Call) client.Op {
	d.memoryMu.Lock()
	defer d.memoryMu.Unlock()
	return d.memory.Op(c)
}

// batchOf returns the steps of a call as a batch.
func (d *mixedDriver) batchOf(c *mixed.Call) client.Op {
	return d.op(&mixed.Call{Op: mixed.Batch, Steps: c.Steps})
}

// operate executes a call that is one operation, under its lock if it has one.
func (d *mixedDriver) operate(ctx context.Context, s *rand.Rand, a *actor, c *mixed.Call) reply {
	op := d.op(c)
	if c.Lock != "" {
		if lock, err := a.client().TryLock(ctx, c.Lock, client.LockOptions{TTL: time.Second}); err == nil {
			op.Items = append(op.Items, lock.Guard())
			unlock := func() { _ = lock.Unlock(d.ctx) } // if it fails, the lock expires
			if c.UnlockEarly {
				d.planned.Go(unlock)
			} else {
				defer unlock()
			}
		}
	}
	got := a.doOn(ctx, s, a.pick(s), op)
	if got.outcome == history.OK {
		d.memoryMu.Lock()
		defer d.memoryMu.Unlock()
		d.memory.Observe(&op, &got.Result)
	}
	return got
}

// request sends a write that only the gRPC API can express.
func (d *mixedDriver) request(ctx context.Context, f grpcFront, c *mixed.Call) reply {
	if d.cfg.DialGRPC == nil {
		return failure(history.Failed, nil)
	}
	d.memoryMu.Lock()
	op, req := d.memory.Op(&mixed.Call{Op: mixed.Batch, Steps: c.Steps}), d.memory.Request(c)
	d.memoryMu.Unlock()
	return f.observe(f, &op, func() reply { return f.send(ctx, &op, req) })
}

// txn executes an interactive transaction. If it commits, its reads were of one point in time.
func (d *mixedDriver) txn(ctx context.Context, a *actor, c *mixed.Call) reply {
	op := d.batchOf(c)
	read := ledger.Read{By: fmt.Sprintf("a transaction of client %d", a.number), Call: d.ledger.Now(), Atomic: true}
	written, attempts := a.enter("Client.Txn", &op), 0
	got := a.txn(ctx, func(tx *client.Tx) error {
		attempts++
		if attempts > maxTxnAttempts {
			return errRollback
		}
		read.States = nil
		if c.Prefix != "" {
			res, err := tx.List(*c.ListSpec())
			if err != nil {
				return err
			}
			read.States = listedStates(&model.List{Spec: *c.ListSpec(), Result: res}, mixed.Keys(d.calls))
		}
		for i := range op.Items {
			if err := stepInTxn(tx, &op.Items[i], &read); err != nil {
				return err
			}
		}
		if c.Abort {
			return errRollback
		}
		return nil
	})
	written.leave(&got)
	if got.outcome == history.OK {
		read.Return = d.ledger.Now()
		d.ledger.Add(read)
	}
	return got
}

// stepInTxn executes an item in a transaction, and adds what it reads to read.
func stepInTxn(tx *client.Tx, it *client.Item, read *ledger.Read) error {
	switch {
	case it.Kind == client.KindGet:
		if it.ReadTTL {
			if _, err := tx.TTL(it.Key); err != nil {
				return err
			}
		}
		value, err := tx.Get(it.Key)
		read.States = append(read.States, ledger.State{Key: string(it.Key), Found: value != nil, Value: ledger.ValueOf(value)})
		return err
	case it.Kind == client.KindDelete:
		tx.Erase(it.Key)
	case it.Kind == client.KindIncrement:
		tx.Increment(it.Key, it.Delta)
	case it.Kind != client.KindPut:
		return tx.Require(*it)
	case it.KeepTTL:
		tx.PutKeepTTL(it.Key, it.Value)
	default:
		tx.PutWithTTL(it.Key, it.Value, it.TTL)
	}
	return nil
}
