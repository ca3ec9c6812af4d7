package client

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/holdfastdb/holdfast/kv/client/core"
)

// ErrConditionFailed: what a transaction requires does not hold. It was not applied.
var ErrConditionFailed = errors.New("a required condition does not hold, not applied")

// The pause after a conflict is random, up to a bound that doubles from one to the other.
const (
	minConflictPause = 2 * time.Millisecond
	maxConflictPause = 256 * time.Millisecond
)

// TxnOnce is another name of Batch: a transaction whose conditions and operations are all known
// before it begins.
func (c *Client) TxnOnce(ctx context.Context, items []Item, opts ...Option) (Result, error) {
	return c.Batch(ctx, items, opts...)
}

// Txn executes a transaction over keys in any partitions. The function reads and writes through Tx.
// Its writes are applied all at once after it returned nil, if nothing that it read has changed.
// Otherwise it is called again, until ctx ends, also beyond Config.RequestTimeout. So it should
// change nothing but tx, and variables that it sets again each time.
//
// An error of the function ends the transaction without effect, and is returned as it is. An error
// of the cluster is an *Error, as of other writes: after ErrOutcomeUnknown the transaction may have
// been applied, and it is not repeated.
//
// Transactions are strictly serializable, together with all other operations. But as nothing is
// locked while the function runs, a run that will be repeated may see values that never were there
// together. It must end then, too; its error does not count.
//
// All keys that are read, and all operations, together are at most Config.MaxBatch; a key that is
// read and then put counts once. A transaction that writes nothing costs no write in the cluster.
func (c *Client) Txn(ctx context.Context, f func(tx *Tx) error) error {
	for limit := minConflictPause; ; limit = min(2*limit, maxConflictPause) {
		conflict, err := c.tryTxn(ctx, f)
		if !conflict {
			return err
		}
		select {
		case <-time.After(rand.N(limit)):
		case <-ctx.Done():
			return c.errorOf(&core.Error{
				Kind: core.Batch, Outcome: Failed, Reason: core.ReasonCanceled, LastEndpoint: -1,
				Message: "other writes changed what the transaction had read",
			}, ctx.Err())
		}
	}
}

// tryTxn runs the function once. With a conflict it must run again.
func (c *Client) tryTxn(ctx context.Context, f func(tx *Tx) error) (conflict bool, err error) {
	tx := &Tx{client: c, ctx: ctx}
	own := f(tx)
	if tx.failed != nil { // nothing can be said about its reads
		if own == nil {
			own = tx.failed
		}
		return false, own
	}
	items := tx.state.Items()
	tried := own == nil && items != nil
	if tried {
		res, err := c.Batch(ctx, items)
		switch {
		case err != nil || !res.ConditionFailed:
			return false, err
		case res.Message != "":
			own = c.errorOf(&core.Error{Kind: core.Batch, Outcome: Failed, Reason: core.ReasonInvalid, Message: res.Message, LastEndpoint: -1}, nil)
		case !tx.required:
			return true, nil
		}
	}
	gets := tx.state.Gets(tried)
	if gets == nil {
		return false, own
	}
	res, err := c.Batch(ctx, gets)
	if err != nil {
		return false, err
	}
	changed, failed := tx.state.Check(res.Items)
	switch {
	case changed:
		return true, nil
	case own != nil:
		return false, own
	case failed != nil:
		return false, fmt.Errorf("client: the condition on %q: %w", failed.Key, ErrConditionFailed)
	}
	return tried, nil // what had changed is as before
}

// Tx is a transaction in progress. It is only valid in the function that got it, and not safe for
// concurrent use. Keys and values may be changed after each call.
type Tx struct {
	client   *Client
	ctx      context.Context
	state    core.Tx
	required bool
	// failed is the first error of a read.
	failed error
}

// Get returns the value of key, nil if it does not exist. It sees the writes of the transaction.
func (tx *Tx) Get(key []byte) ([]byte, error) {
	values, err := tx.MultiGet([][]byte{key})
	if err != nil {
		return nil, err
	}
	return values[0], nil
}

// MultiGet returns the values of several keys, as Get does, in the time of one.
func (tx *Tx) MultiGet(keys [][]byte) ([][]byte, error) {
	values := make([][]byte, len(keys))
	var unknown [][]byte
	for i, key := range keys {
		value, known, err := tx.state.Get(key)
		if err != nil {
			return nil, fmt.Errorf("client: %w", err)
		}
		if values[i] = value; !known {
			unknown = append(unknown, key)
		}
	}
	if len(unknown) > 0 {
		results, err := tx.client.MultiGet(tx.ctx, unknown)
		if err != nil {
			if tx.failed == nil {
				tx.failed = err
			}
			return nil, err
		}
		for i := range results {
			tx.state.Read(unknown[i], &results[i])
		}
	}
	for i, key := range keys {
		if values[i] == nil {
			values[i], _, _ = tx.state.Get(key)
		}
	}
	return values, nil
}

// Put stores value under key.
func (tx *Tx) Put(key, value []byte) { tx.state.Put(key, value, 0) }

// PutWithTTL stores value under key for a time, as Client.PutWithTTL does.
func (tx *Tx) PutWithTTL(key, value []byte, ttl time.Duration) { tx.state.Put(key, value, ttl) }

// PutKeepTTL stores value under key, which keeps its time or lease.
func (tx *Tx) PutKeepTTL(key, value []byte) { tx.state.PutKeepTTL(key, value) }

// TTL returns how long key has left, 0 if it does not exist or does not expire.
func (tx *Tx) TTL(key []byte) (time.Duration, error) {
	if ttl, known := tx.state.TTL(key); known {
		return ttl, nil
	}
	res, err := tx.client.TTL(tx.ctx, key)
	if err != nil {
		tx.failed = cmp.Or(tx.failed, err)
		return 0, err
	}
	tx.state.ReadTTL(key, &res.ItemResult)
	return res.TTL, nil
}

// Delete removes key.
func (tx *Tx) Delete(key []byte) { tx.state.Delete(key) }

// Erase is an alias of Delete.
func (tx *Tx) Erase(key []byte) { tx.Delete(key) }

// Increment adds delta to the integer under key, as Client.Increment does. The key need not be read
// for that, so that concurrent increments do not conflict. The sum cannot be read in the same
// transaction.
func (tx *Tx) Increment(key []byte, delta int64) { tx.state.Increment(key, delta) }

// Require lets the transaction fail with ErrConditionFailed unless a condition holds: that of
// Lock.Guard, or an item of the kind KindRequireVersion, KindRequireValue or KindRequireAbsent.
func (tx *Tx) Require(condition Item) error {
	if err := tx.state.Require(condition); err != nil {
		return fmt.Errorf("client: %w", err)
	}
	tx.required = true
	return nil
}
