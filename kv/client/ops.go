package client

import (
	"context"
	"fmt"
	"strconv"
	"time"

	"github.com/holdfastdb/holdfast/kv/client/core"
	"github.com/holdfastdb/holdfast/kv/env"
)

// Result is the result of an operation; see core.Result for the fields.
type Result = core.Result

// Op is any operation, for Do and Go. The client sets Deadline and Tag.
type Op = core.Op

// Item is one part of a batch.
type Item = core.Item

// ItemResult is the result of one item of a batch, a MultiGet or a MultiPut.
type ItemResult = core.ItemResult

// Pair is a key that a scan found, with its value and version.
type Pair = core.Pair

// Kinds of operations for Op and Item.
const (
	KindPut         = core.Put
	KindGet         = core.Get
	KindDelete      = core.Delete
	KindCASVersion  = core.CASVersion
	KindCASValue    = core.CASValue
	KindPutIfAbsent = core.PutIfAbsent
	KindBatch       = core.Batch
	KindMultiGet    = core.MultiGet
	KindMultiPut    = core.MultiPut
	KindScan        = core.Scan
	KindIncrement   = core.Increment
	KindBeginLease  = core.BeginLease
	KindKeepLease   = core.KeepLease
	KindEndLease    = core.EndLease
	KindExpire      = core.Expire

	KindRequireVersion = core.RequireVersion
	KindRequireValue   = core.RequireValue
	KindRequireAbsent  = core.RequireAbsent
)

// KindErase is an alias of KindDelete.
const KindErase = KindDelete

// Option modifies an operation.
type Option uint8

const (
	withStale Option = 1 << iota
	withoutSession
	withFollower
	withKeepTTL
)

// WithStale lets any replica answer a read from its local state, which may be out of date: see
// Result.Lag.
func WithStale() Option { return withStale }

// WithFollower lets any replica answer a linearizable read: a follower asks the leader for the
// commit index, and waits until it has applied it. The client spreads such reads over all replicas,
// which relieves the leader and costs another message. It needs a leader, never returns a stale
// value, and cannot be combined with WithStale.
func WithFollower() Option { return withFollower }

// WithoutSession sends a write without a session. This saves the cost of the session, but the write
// is not retried once it may have been applied, so that more outcomes are unknown.
func WithoutSession() Option { return withoutSession }

// WithKeepTTL lets a write or an increment leave the key its time or lease, which it otherwise
// loses.
func WithKeepTTL() Option { return withKeepTTL }

// Put stores value under key. Result.Version is the new version.
func (c *Client) Put(ctx context.Context, key, value []byte, opts ...Option) (Result, error) {
	return c.do(ctx, &Op{Kind: core.Put, Key: key, Value: value}, opts)
}

// PutWithTTL stores value under key for a time: it is deleted soon after, but never before. Writing
// the key again ends that, unless WithKeepTTL is given.
func (c *Client) PutWithTTL(ctx context.Context, key, value []byte, ttl time.Duration, opts ...Option) (Result, error) {
	return c.do(ctx, &Op{Kind: core.Put, Key: key, Value: value, TTL: ttl}, opts)
}

// TTL is Get, and also sets Result.TTL: how long the key has left, 0 if it does not expire.
func (c *Client) TTL(ctx context.Context, key []byte, opts ...Option) (Result, error) {
	return c.do(ctx, &Op{Kind: core.Get, Key: key, ReadTTL: true}, opts)
}

// Expire lets key end after ttl, or never if that is 0. It keeps its value and gets a new version.
// Result.Found tells whether it exists.
func (c *Client) Expire(ctx context.Context, key []byte, ttl time.Duration, opts ...Option) (Result, error) {
	return c.do(ctx, &Op{Kind: core.Expire, Key: key, TTL: ttl}, opts)
}

// Get reads key, linearizably unless WithStale is given (also WithFollower). Result.Found tells
// whether the key exists.
func (c *Client) Get(ctx context.Context, key []byte, opts ...Option) (Result, error) {
	return c.do(ctx, &Op{Kind: core.Get, Key: key}, opts)
}

// Delete removes key. Result.Found reports whether it existed.
func (c *Client) Delete(ctx context.Context, key []byte, opts ...Option) (Result, error) {
	return c.do(ctx, &Op{Kind: core.Delete, Key: key}, opts)
}

// Erase is an alias of Delete.
func (c *Client) Erase(ctx context.Context, key []byte, opts ...Option) (Result, error) {
	return c.Delete(ctx, key, opts...)
}

// CompareAndSetVersion stores value if the version of key is version (at least 1). Otherwise
// Result.ConditionFailed is set, with the actual value and version.
func (c *Client) CompareAndSetVersion(ctx context.Context, key []byte, version uint64, value []byte, opts ...Option) (Result, error) {
	return c.do(ctx, &Op{Kind: core.CASVersion, Key: key, ExpectVersion: version, Value: value}, opts)
}

// CompareAndSetValue stores value if key exists and its value equals expected. Otherwise
// Result.ConditionFailed is set, with the actual value and version.
func (c *Client) CompareAndSetValue(ctx context.Context, key, expected, value []byte, opts ...Option) (Result, error) {
	return c.do(ctx, &Op{Kind: core.CASValue, Key: key, ExpectValue: expected, Value: value}, opts)
}

// PutIfAbsent stores value if key does not exist. Otherwise Result.ConditionFailed is set, with the
// actual value and version.
func (c *Client) PutIfAbsent(ctx context.Context, key, value []byte, opts ...Option) (Result, error) {
	return c.do(ctx, &Op{Kind: core.PutIfAbsent, Key: key, Value: value}, opts)
}

// Increment adds delta, which may be negative, to the decimal integer under key, and returns the
// sum with its version. A missing key counts as 0. If the value is something else, or the sum has
// more than 64 bits, nothing changes, and the error is an ErrInvalid.
func (c *Client) Increment(ctx context.Context, key []byte, delta int64, opts ...Option) (value int64, version uint64, err error) {
	res, err := c.do(ctx, &Op{Kind: core.Increment, Key: key, Delta: delta}, opts)
	if err != nil {
		return 0, 0, err
	}
	if !res.ConditionFailed {
		if value, err = strconv.ParseInt(string(res.Value), 10, 64); err == nil {
			return value, res.Version, nil
		}
		res.Message = fmt.Sprintf("node %d answered with the sum %.40q", res.Node, res.Value)
	}
	return 0, 0, c.errorOf(&core.Error{
		Kind: core.Increment, Outcome: Failed, Reason: core.ReasonInvalid, Message: res.Message, Attempts: 1, LastEndpoint: -1,
	}, nil)
}

// Batch executes the items atomically, in any partitions: all their conditions hold, or nothing is
// changed and Result.ConditionFailed is set. Result.Items has one result for each. If they only
// read, all that they return was there at one moment.
//
// In one partition, as keys with the same {tag} are in a cluster with key tags, this costs as much
// as a single write. In several it takes about twice as long, and needs a session and feature level
// 5; keys that end with a lease must be in one of them.
func (c *Client) Batch(ctx context.Context, items []Item, opts ...Option) (Result, error) {
	return c.do(ctx, &Op{Kind: core.Batch, Items: items}, opts)
}

// Do executes any operation.
func (c *Client) Do(ctx context.Context, op Op) (Result, error) { return c.do(ctx, &op, nil) }

// Go starts an operation and returns at once. done is called exactly once, from the client's own
// goroutine or from within Go: it must not block or call Close. timeout 0 means
// Config.RequestTimeout.
func (c *Client) Go(op Op, timeout time.Duration, done func(Result, error)) {
	if timeout == 0 {
		timeout = c.cfg.RequestTimeout
	}
	k := &call{}
	k.then = func(d *core.Completion) { done(c.result(d, nil)) }
	k.op = op
	k.own()
	k.op.Tag, k.op.Deadline = k, c.deadlineIn(timeout)
	if posted, closed := c.box.post(event{kind: evSubmit, call: k}); !posted {
		done(Result{}, c.refuse(&op, closed))
	}
}

func (c *Client) deadlineIn(timeout time.Duration) env.Instant {
	if timeout < 0 {
		return 0
	}
	return c.now().Add(timeout)
}

func (c *Client) do(ctx context.Context, op *Op, opts []Option) (Result, error) {
	for _, o := range opts {
		op.Stale = op.Stale || o&withStale != 0
		op.Follower = op.Follower || o&withFollower != 0
		op.NoSession = op.NoSession || o&withoutSession != 0
		op.KeepTTL = op.KeepTTL || o&withKeepTTL != 0
	}
	if err := ctx.Err(); err != nil {
		return Result{}, c.errorOf(&core.Error{Kind: op.Kind, Outcome: Failed, Reason: core.ReasonCanceled, LastEndpoint: -1}, err)
	}
	k := c.calls.Get().(*call)
	k.op = *op
	if len(op.Items) > 0 && op.AdmitValues == nil {
		k.op.AdmitValues = readLimitOf(ctx)
	}
	k.own()
	k.op.Tag = k
	if d, ok := ctx.Deadline(); ok {
		k.op.Deadline = c.deadlineIn(max(time.Until(d), 0))
	} else {
		k.op.Deadline = c.deadlineIn(c.cfg.RequestTimeout)
	}
	if posted, closed := c.box.post(event{kind: evSubmit, call: k}); !posted {
		return Result{}, c.refuse(op, closed)
	}
	select {
	case <-k.done:
		c.box.ran()
	case <-ctx.Done():
		// The loop answers at once, with the outcome known now. It may still read the call
		// afterwards, so the call is not reused.
		c.box.post(event{kind: evCancel, call: k})
		<-k.done
		c.box.ran()
		return c.result(&k.end, ctx.Err())
	}
	res, err := c.result(&k.end, nil)
	k.op, k.end = Op{}, core.Completion{}
	c.calls.Put(k)
	return res, err
}

func (c *Client) result(d *core.Completion, ctxErr error) (Result, error) {
	if d.Err == nil {
		return d.Result, nil
	}
	// Items of a MultiGet or MultiPut that did not all end OK.
	items := d.Result.Items
	for i := range items {
		if e, ok := items[i].Err.(*core.Error); ok {
			items[i].Err = c.errorOf(e, ctxErr)
		}
	}
	return Result{Items: items}, c.errorOf(d.Err, ctxErr)
}

func (c *Client) refuse(op *Op, closed bool) error {
	reason := core.ReasonOverloaded
	if closed {
		reason = core.ReasonClosed
	}
	return c.errorOf(&core.Error{Kind: op.Kind, Outcome: Failed, Reason: reason, LastEndpoint: -1}, nil)
}

// own replaces the caller's byte strings by copies, in one allocation (CLNT-2).
func (k *call) own() {
	o := &k.op
	n := len(o.Key) + len(o.Value) + len(o.ExpectValue) + len(o.Prefix) + len(o.Cursor)
	for i := range o.Items {
		n += len(o.Items[i].Key) + len(o.Items[i].Value) + len(o.Items[i].ExpectValue)
	}
	buf := make([]byte, 0, n)
	dup := func(b []byte) []byte {
		buf = append(buf, b...)
		return buf[len(buf)-len(b) : len(buf) : len(buf)]
	}
	o.Key, o.Value, o.ExpectValue = dup(o.Key), dup(o.Value), dup(o.ExpectValue)
	o.Prefix, o.Cursor = dup(o.Prefix), dup(o.Cursor)
	if len(o.Items) == 0 {
		return
	}
	items := make([]Item, len(o.Items))
	for i, it := range o.Items {
		it.Key, it.Value, it.ExpectValue = dup(it.Key), dup(it.Value), dup(it.ExpectValue)
		items[i] = it
	}
	o.Items = items
}
