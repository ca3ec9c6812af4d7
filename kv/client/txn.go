package client

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/holdfastdb/holdfast/internal/sleep"
	"github.com/holdfastdb/holdfast/kv/client/core"
)

// ErrConditionFailed means that a condition of Tx.Require did not hold, so the transaction was not
// applied.
var ErrConditionFailed = errors.New("a required condition does not hold, not applied")

var errTxFinished = errors.New("client: a Tx cannot be used after its function has returned")

// TxnOnce is an alias of Batch: a transaction whose conditions and operations are all known in
// advance.
func (c *Client) TxnOnce(ctx context.Context, items []Item, opts ...Option) (Result, error) {
	return c.Batch(ctx, items, opts...)
}

// Txn runs f as an optimistic transaction over keys in any partitions. f reads and writes through
// tx. When f returns nil, its writes are applied atomically, provided that none of the keys it read
// has changed. Otherwise Txn calls f again, and keeps retrying until ctx ends, even beyond
// Config.RequestTimeout. f should therefore have no side effects other than on tx and on variables
// that it resets in each attempt.
//
// A transaction does not starve. After two conflicts, or if another transaction has reserved one of
// its keys, it waits for its turn and reserves the keys that it reads. The writes of other clients
// to those keys then wait until it commits, for at most a second, or a few seconds on slow
// links. An attempt that takes longer than that may keep conflicting. f should not write these keys
// other than through tx.
//
// A transaction that only reads is retried on a consistent copy of what it has read before. It then
// ends however long f takes, and no write waits for f.
//
// If f returns an error, the transaction has no effect and Txn returns that error unchanged. Errors
// from the cluster are of type *Error, as for other writes. After ErrOutcomeUnknown the transaction
// may have been applied, and Txn does not retry it.
//
// Transactions are strictly serializable, with each other and with all other operations. No keys
// are locked while f runs, however, so an attempt that is later retried may read inconsistent
// values. Its writes and its error are discarded, but f must not loop forever or panic on them.
//
// A transaction may have 1,024 writes, and 4,096 reads, conditions and writes in total; a key that
// is read and then put counts once. The limits are 128 and 2,048 at feature level 7, and both 128
// below it. A read-only transaction normally writes nothing in the cluster.
func (c *Client) Txn(ctx context.Context, f func(tx *Tx) error) error {
	return c.runTxn(ctx, true, f)
}

// runTxn runs a transaction. mayCopy is core.TxnSpec.Copy.
func (c *Client) runTxn(ctx context.Context, mayCopy bool, f func(tx *Tx) error) error {
	// ctx provides the deadline.
	run := core.NewTxnRun(core.TxnSpec{Seed: rand.Uint64(), Reserve: true, WallTime: time.Now().UnixNano(), Copy: mayCopy})
	for step := run.Begin(c.now()); ; {
		switch step.Action {
		case core.TxnExecute:
			tx := &Tx{client: c, ctx: ctx, run: run, state: run.Tx()}
			err := f(tx)
			tx.run = nil
			step = run.Finish(err)
		case core.TxnBackOff:
			c.release(run)
			if sleep.For(ctx, step.Until.Sub(c.now())) {
				step = run.Begin(c.now())
			} else {
				step = run.Cancel()
			}
		case core.TxnDone:
			c.release(run)
			return c.txnError(ctx, run.Result())
		default:
			step, _ = c.doTxnOp(ctx, run, &step.Op) // the result of the run includes the error
		}
	}
}

// releaseTimeout limits the attempt to end a reservation, which expires by itself anyway.
const releaseTimeout = time.Second

// release ends the reservation of an attempt in the background, if that is necessary.
func (c *Client) release(run *core.TxnRun) {
	op, needed := run.Release()
	if !needed {
		return
	}
	go func(op Op) {
		ctx, cancel := context.WithTimeout(context.Background(), releaseTimeout)
		defer cancel()
		_, _ = c.do(ctx, &op, nil) // a failure only delays other clients
	}(op)
}

// doTxnOp executes an operation of a transaction. It returns the next step and the operation's
// error.
func (c *Client) doTxnOp(ctx context.Context, run *core.TxnRun, op *Op) (core.TxnStep, error) {
	res, err := c.do(ctx, op, nil)
	done := core.Completion{Outcome: OK, Result: res}
	if errors.As(err, &done.Err) { // every error of do wraps a core.Error
		done.Outcome = done.Err.Outcome
	}
	return run.Completed(c.now(), &done), err
}

func (c *Client) txnError(ctx context.Context, res core.TxnResult) error {
	switch {
	case res.Err != nil:
		return c.errorOf(res.Err, ctx.Err())
	case res.FailedCondition != nil:
		return fmt.Errorf("client: the condition on %q: %w", res.FailedCondition.Key, ErrConditionFailed)
	}
	return res.FuncErr
}

// Tx is one attempt of a transaction. It is valid only until the function that received it returns,
// and is not safe for concurrent use. It copies keys and values, so callers may reuse their
// buffers.
type Tx struct {
	client *Client
	ctx    context.Context
	// run is nil once the function has returned.
	run   *core.TxnRun
	state *core.Tx
}

// Get returns the value of key, or nil if the key does not exist. It sees the transaction's own
// writes.
func (tx *Tx) Get(key []byte) ([]byte, error) {
	values, err := tx.MultiGet([][]byte{key})
	if err != nil {
		return nil, err
	}
	return values[0], nil
}

// MultiGet is like Get for several keys, which it reads in parallel.
func (tx *Tx) MultiGet(keys [][]byte) ([][]byte, error) {
	if err := tx.beforeRead(); err != nil {
		return nil, err
	}
	step, err := tx.run.Read(keys...)
	if err != nil {
		return nil, fmt.Errorf("client: %w", err)
	}
	if err := tx.fetch(&step); err != nil {
		return nil, err
	}
	values := make([][]byte, len(keys))
	for i, key := range keys {
		values[i], _, _ = tx.state.Get(key)
	}
	return values, nil
}

// PrefetchWithTTL reads the values and TTLs of keys in parallel, so that Get and TTL need no
// further requests for them. The keys count as read.
func (tx *Tx) PrefetchWithTTL(keys [][]byte) error {
	if err := tx.beforeRead(); err != nil {
		return err
	}
	step, err := tx.run.ReadWithTTL(keys...)
	if err != nil {
		return fmt.Errorf("client: %w", err)
	}
	return tx.fetch(&step)
}

// TTL returns the remaining TTL of key, or 0 if the key does not exist or does not expire.
func (tx *Tx) TTL(key []byte) (time.Duration, error) {
	if err := tx.beforeRead(); err != nil {
		return 0, err
	}
	step := tx.run.ReadTTL(key)
	if err := tx.fetch(&step); err != nil {
		return 0, err
	}
	ttl, _ := tx.state.TTL(key)
	return ttl, nil
}

// fetch executes the read that step asks for, if any.
func (tx *Tx) fetch(step *core.TxnStep) error {
	if step.Action != core.TxnRead {
		return nil
	}
	_, err := tx.client.doTxnOp(tx.ctx, tx.run, &step.Op)
	return err
}

// Put stores value under key, and clears the key's TTL or lease.
func (tx *Tx) Put(key, value []byte) { tx.state.Put(key, value, 0) }

// PutWithTTL stores value under key with a TTL, like Client.PutWithTTL.
func (tx *Tx) PutWithTTL(key, value []byte, ttl time.Duration) { tx.state.Put(key, value, ttl) }

// PutKeepTTL stores value under key, and preserves the key's TTL or lease.
func (tx *Tx) PutKeepTTL(key, value []byte) { tx.state.PutKeepTTL(key, value) }

// Delete removes key.
func (tx *Tx) Delete(key []byte) { tx.state.Delete(key) }

// Erase is an alias of Delete.
func (tx *Tx) Erase(key []byte) { tx.Delete(key) }

// Increment adds delta to the integer under key, like Client.Increment. It does not read the key,
// so concurrent increments do not conflict. The transaction cannot read the sum.
func (tx *Tx) Increment(key []byte, delta int64) { tx.state.Increment(key, delta) }

// Require makes the transaction fail with ErrConditionFailed unless condition holds. The condition
// is the result of Lock.Guard, or an Item of kind KindRequireVersion, KindRequireValue or
// KindRequireAbsent.
func (tx *Tx) Require(condition Item) error {
	if err := tx.state.Require(condition); err != nil {
		return fmt.Errorf("client: %w", err)
	}
	return nil
}
