package clients

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"github.com/holdfastdb/holdfast/checker/history"
	"github.com/holdfastdb/holdfast/kv/client"
	"github.com/holdfastdb/holdfast/testsuite/sim/workload/transactions"
)

// txnDriver executes transactions, and records each attempt in the history.
type txnDriver struct {
	*Run
	all []transactions.Transaction
	// keys are the keys of all transactions, and lists is the set of those that hold lists.
	keys  []string
	lists map[string]bool
}

func newTransactions(r *Run) driver {
	d := &txnDriver{Run: r, all: transactions.Workload.Of(r.plan), lists: map[string]bool{}}
	for i := range d.all {
		d.keys = append(d.keys, d.all[i].Keys()...)
		for _, key := range d.all[i].Lists {
			d.lists[key] = true
		}
	}
	slices.Sort(d.keys)
	d.keys = slices.Compact(d.keys)
	return d
}

func (d *txnDriver) start() {
	d.schedule(len(d.all), func(i int) time.Duration { return d.all[i].At }, func(i int) {
		t, s := &d.all[i], d.stream("transactions", i)
		a := d.actor(t.Client)
		ctx, cancel := a.context(s)
		defer cancel()
		f := a.pick(s)
		switch redis, isRedis := f.(redisFront); {
		case !t.Interactive || len(t.Reads)+len(t.Lists) == 0:
			d.oneShot(t, func(op client.Op) reply { return a.doOn(ctx, s, f, op) })
		case isRedis:
			d.withWatch(ctx, s, redis, t)
		default:
			d.withTxn(ctx, s, a, t)
		}
	})
}

// finish reads all keys in one transaction, which has to wait for every key lock.
func (d *txnDriver) finish(ctx context.Context) error {
	return insist(ctx, "the final read of the keys of all transactions", func(int) error {
		got := d.oneShot(&transactions.Transaction{Client: 1, Reads: d.keys}, func(op client.Op) reply { return d.actor(1).attempt(ctx, op) })
		return unlessTooOld(got.err)
	})
}

// txnAttempt is one execution of a transaction, whose call has been recorded.
type txnAttempt struct {
	driver *txnDriver
	id     history.OpID
	// ops are the requested operations. The first reads of them are gets.
	ops   []history.TxnOp
	reads int
}

// invoke records the call of an attempt. Each attempt writes other values.
func (d *txnDriver) invoke(t *transactions.Transaction, attempt int) *txnAttempt {
	x := &txnAttempt{driver: d, reads: len(t.Reads) + len(t.Lists)}
	add := func(kind history.Kind, keys []string) {
		for _, key := range keys {
			op := history.TxnOp{Kind: kind, Key: key}
			if kind.CarriesValue() {
				op.Value = fmt.Sprintf("%s-%s-%d", t.Value, key, attempt)
			}
			x.ops = append(x.ops, op)
		}
	}
	add(history.Get, slices.Concat(t.Reads, t.Lists))
	add(history.Put, t.Puts)
	add(history.Erase, t.Deletes)
	add(history.Append, t.Lists)
	x.id = d.recorder.InvokeTxn(uint64(t.Client), x.ops, d.now())
	return x
}

// items returns one item for each operation. seen has the values that the gets have found, from
// which the appends build their lists.
func (x *txnAttempt) items(seen [][]byte) (items []client.Item) {
	for _, op := range x.ops {
		it := client.Item{Kind: registerKinds[op.Kind], Key: []byte(op.Key), Value: []byte(op.Value)}
		if op.Kind == history.Append {
			it.Kind = client.KindPut
			if list := seen[slices.IndexFunc(x.ops, func(get history.TxnOp) bool { return get.Key == op.Key })]; len(list) > 0 {
				it.Value = slices.Concat(list, []byte(","), it.Value)
			}
		}
		items = append(items, it)
	}
	return items
}

// complete records the end of the attempt. If it succeeded, got.Items has the result of each
// operation, or only those of the gets.
func (x *txnAttempt) complete(got reply) {
	d := x.driver
	if got.outcome != history.OK {
		d.recorder.CompleteTxn(x.id, got.outcome, nil, got.message(), d.now())
		return
	}
	ops := slices.Clone(x.ops)
	for i := range ops {
		op := &ops[i]
		if i >= len(got.Items) {
			op.FoundUnknown = op.Kind == history.Erase
			continue
		}
		r := &got.Items[i]
		op.Found = r.Found && !op.Kind.CarriesValue()
		if op.Found || op.Kind.CarriesValue() {
			op.Version = r.Version
		}
		switch {
		case op.Kind != history.Get || !op.Found:
		case d.lists[op.Key]:
			op.List = strings.Split(string(r.Value), ",")
		default:
			op.Value = string(r.Value)
		}
	}
	d.recorder.CompleteTxn(x.id, history.OK, ops, "", d.now())
}

// oneShot sends a transaction as a single request.
func (d *txnDriver) oneShot(t *transactions.Transaction, do func(client.Op) reply) reply {
	x := d.invoke(t, 1)
	op := client.Op{Kind: client.KindBatch, Items: x.items(nil)}
	if only := op.Items[0]; len(op.Items) == 1 {
		op = client.Op{Kind: only.Kind, Key: only.Key, Value: only.Value}
	}
	op.Follower = t.Follower && !writes(&op)
	got := do(op)
	if op.Items == nil {
		got.Items = []client.ItemResult{got.ItemResult}
	}
	if got.ConditionFailed {
		d.violate(OracleOutcomes, "results", "client %d: a transaction without conditions failed a condition: %s", t.Client, got.Message)
		got = failure(history.Failed, client.ErrConditionFailed)
	}
	x.complete(got)
	return got
}

// maxTxnAttempts limits the attempts of a transaction that reads before it writes.
const maxTxnAttempts = 3

var (
	errConflict = errors.New("a key that the transaction had read has changed")
	errRollback = errors.New("the application rolled the transaction back")
)

// withTxn executes a transaction with Client.Txn. Its function is called again only if the previous
// attempt had no effect (CLNT-8), and some functions fail after they have written.
func (d *txnDriver) withTxn(ctx context.Context, s *rand.Rand, a *actor, t *transactions.Transaction) {
	var (
		x        *txnAttempt
		written  *entry
		seen     [][]byte
		attempts int
	)
	end := func(got reply) {
		if written != nil {
			written.leave(&got)
		}
		for _, value := range seen {
			got.Items = append(got.Items, client.ItemResult{Found: value != nil, Value: value})
		}
		if x != nil {
			x.complete(got)
		}
		x, written, seen = nil, nil, nil
	}
	rollback, oneByOne := s.IntN(12) == 0, s.IntN(2) == 0
	end(a.txn(ctx, func(tx *client.Tx) (err error) {
		end(failure(history.Failed, errConflict))
		attempts++
		if attempts > maxTxnAttempts {
			return errRollback
		}
		d.count("transactions retried", min(attempts-1, 1))
		x = d.invoke(t, attempts)
		if seen, err = readInTxn(tx, x.ops[:x.reads], oneByOne); err != nil {
			return err
		}
		changes := x.items(seen)[x.reads:]
		if len(changes) > 0 {
			written = a.enter("Client.Txn", &client.Op{Kind: client.KindBatch, Items: changes})
		}
		for _, it := range changes {
			if it.Kind == client.KindDelete {
				tx.Delete(it.Key)
			} else {
				tx.Put(it.Key, it.Value)
			}
		}
		if rollback {
			return errRollback
		}
		return nil
	}))
}

// txn calls Client.Txn. The function may fail only with errRollback or with an error of tx.
func (a *actor) txn(ctx context.Context, f func(*client.Tx) error) reply {
	return a.counted("Client.Txn", func() reply {
		err := a.client().Txn(ctx, f)
		if errors.Is(err, errRollback) || errors.Is(err, client.ErrConditionFailed) {
			return failure(history.Failed, err)
		}
		return a.goReply(client.Result{}, err)
	})
}

func readInTxn(tx *client.Tx, gets []history.TxnOp, oneByOne bool) (values [][]byte, err error) {
	var keys [][]byte
	for _, op := range gets {
		keys = append(keys, []byte(op.Key))
	}
	if !oneByOne {
		return tx.MultiGet(keys)
	}
	for _, key := range keys {
		value, err := tx.Get(key)
		if err != nil {
			return nil, err
		}
		values = append(values, value)
	}
	return values, nil
}

// withWatch executes a transaction with WATCH, MULTI and EXEC, and repeats it after a conflict.
func (d *txnDriver) withWatch(ctx context.Context, s *rand.Rand, f redisFront, t *transactions.Transaction) {
	for attempt := 1; attempt <= maxTxnAttempts; attempt++ {
		x := d.invoke(t, attempt)
		got := f.counted(f.name(), func() reply { return x.overRedis(ctx, s, f, slices.Concat(t.Reads, t.Lists)) })
		x.complete(got)
		if !errors.Is(got.err, errWatchedKeyChanged) {
			return
		}
		d.count("transactions retried", 1)
	}
}

// overRedis makes one attempt. The results are those of the reads before MULTI, so that the history
// shows whether WATCH has protected them.
func (x *txnAttempt) overRedis(ctx context.Context, s *rand.Rand, f redisFront, keys []string) reply {
	var (
		op       = client.Op{Kind: client.KindBatch}
		seen     [][]byte
		commands []command
		written  *entry
	)
	replies, got := f.optimistic(ctx, keys, func(values []any) []command {
		for _, value := range values {
			b, _ := value.([]byte)
			seen = append(seen, b)
		}
		op.Items = x.items(seen)
		for i := range op.Items {
			cmd := commandOf(s, &op.Items[i])
			if add := x.ops[i]; add.Kind == history.Append && len(op.Items[i].Value) > len(add.Value) {
				cmd = command{"APPEND", add.Key, "," + add.Value}
			}
			commands = append(commands, cmd)
		}
		written = f.enter(f.name(), &op)
		return commands
	})
	if got.err == nil {
		got = f.replyOf(&op, commands, replies)
	}
	if written != nil {
		written.leave(&got)
	}
	for i := range min(x.reads, len(got.Items)) {
		// WATCH does not notice that a missing key is created and deleted again, so a key may be
		// missing in EXEC although it was found before.
		if r := &got.Items[i]; r.Found {
			r.Found, r.Value = seen[i] != nil, seen[i]
		}
	}
	return got
}

// readAll records the call of a cluster snapshot as a transaction that reads all keys. done records
// its results from a reply's pairs.
func (d *txnDriver) readAll(number int) (done func(reply)) {
	x := d.invoke(&transactions.Transaction{Client: number, Reads: d.keys}, 1)
	return func(got reply) {
		found := resultsByKey(got.Pairs)
		for _, key := range d.keys {
			got.Items = append(got.Items, found[key])
		}
		x.complete(got)
	}
}
