package client

import (
	"context"
	"fmt"
	"strconv"
	"time"

	"github.com/holdfastdb/holdfast/kv/client/core"
	"github.com/holdfastdb/holdfast/kv/env"
)

// Result is the result of an operation. See core.Result for its fields.
type Result = core.Result

// Op describes any operation for Do and Go. The client sets its Deadline and Tag. See core.Op for
// its fields.
type Op = core.Op

// Item is one item of a batch or a MultiPut. See core.Item for its fields.
type Item = core.Item

// ItemResult is the result of one item of a batch, a MultiGet or a MultiPut.
type ItemResult = core.ItemResult

// Pair is a key with its value and version, as returned by a scan.
type Pair = core.Pair

// These are the kinds of operations for Op and Item. See core.Kind for what each one does.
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
	KindList        = core.List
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

// WithStale lets any replica serve a read from its local state, which may be out of date.
// Result.Lag reports by how much.
func WithStale() Option { return withStale }

// WithFollower lets any replica serve a linearizable read: a follower asks the leader for the
// commit index and waits until it has applied that index. The client spreads such reads over all
// replicas, which takes load off the leader at the cost of an extra message. The read still needs a
// leader and never returns a stale value. It cannot be combined with WithStale.
func WithFollower() Option { return withFollower }

// WithoutSession sends a write without a session. This saves the cost of the session, but the
// cluster cannot detect duplicates, so the write is not retried once it may have been applied. More
// writes therefore end with ErrOutcomeUnknown.
func WithoutSession() Option { return withoutSession }

// WithKeepTTL preserves the key's TTL or lease, which a write or an increment otherwise clears. It
// requires feature level 6.
func WithKeepTTL() Option { return withKeepTTL }

// Put stores value under key. Result.Version is the key's new version. Put clears the key's TTL or
// lease unless WithKeepTTL is given.
func (c *Client) Put(ctx context.Context, key, value []byte, opts ...Option) (Result, error) {
	return c.do(ctx, &Op{Kind: core.Put, Key: key, Value: value}, opts)
}

// PutWithTTL stores value under key and makes the key expire after ttl. An expired key is deleted
// soon afterwards, and never early. A later write clears the TTL unless it uses WithKeepTTL.
func (c *Client) PutWithTTL(ctx context.Context, key, value []byte, ttl time.Duration, opts ...Option) (Result, error) {
	return c.do(ctx, &Op{Kind: core.Put, Key: key, Value: value, TTL: ttl}, opts)
}

// TTL is like Get, but also sets Result.TTL to the key's remaining TTL, or to 0 if the key does not
// expire. It requires feature level 6.
func (c *Client) TTL(ctx context.Context, key []byte, opts ...Option) (Result, error) {
	return c.do(ctx, &Op{Kind: core.Get, Key: key, ReadTTL: true}, opts)
}

// Expire sets the key's TTL. A ttl of 0 removes it. The key keeps its value and gets a new version.
// Result.Found reports whether the key exists, and Result.Applied whether it was changed. Expire
// requires feature level 6.
func (c *Client) Expire(ctx context.Context, key []byte, ttl time.Duration, opts ...Option) (Result, error) {
	return c.do(ctx, &Op{Kind: core.Expire, Key: key, TTL: ttl}, opts)
}

// Get reads key. Result.Found reports whether the key exists. The read is linearizable unless
// WithStale is given; WithFollower lets a follower serve it.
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

// CompareAndSetVersion stores value under key if the key's version equals version, which must be at
// least 1. Otherwise it sets Result.ConditionFailed and returns the key's current value and
// version.
func (c *Client) CompareAndSetVersion(ctx context.Context, key []byte, version uint64, value []byte, opts ...Option) (Result, error) {
	return c.do(ctx, &Op{Kind: core.CASVersion, Key: key, ExpectVersion: version, Value: value}, opts)
}

// CompareAndSetValue stores value under key if the key exists and its value equals expected.
// Otherwise it sets Result.ConditionFailed and returns the key's current value and version.
func (c *Client) CompareAndSetValue(ctx context.Context, key, expected, value []byte, opts ...Option) (Result, error) {
	return c.do(ctx, &Op{Kind: core.CASValue, Key: key, ExpectValue: expected, Value: value}, opts)
}

// PutIfAbsent stores value under key if the key does not exist. Otherwise it sets
// Result.ConditionFailed and returns the key's current value and version.
func (c *Client) PutIfAbsent(ctx context.Context, key, value []byte, opts ...Option) (Result, error) {
	return c.do(ctx, &Op{Kind: core.PutIfAbsent, Key: key, Value: value}, opts)
}

// Increment adds delta, which may be negative, to the decimal integer under key, and returns the
// sum and the key's new version. A missing key counts as 0. If the value is not an integer or the
// sum overflows an int64, nothing changes and the error matches ErrInvalid.
func (c *Client) Increment(ctx context.Context, key []byte, delta int64, opts ...Option) (value int64, version uint64, err error) {
	res, err := c.do(ctx, &Op{Kind: core.Increment, Key: key, Delta: delta}, opts)
	if err != nil {
		return 0, 0, err
	}
	if !res.ConditionFailed {
		if value, err = strconv.ParseInt(string(res.Value), 10, 64); err == nil {
			return value, res.Version, nil
		}
		res.Message = fmt.Sprintf("node %d returned the malformed sum %.40q", res.Node, res.Value)
	}
	return 0, 0, c.errorOf(&core.Error{
		Kind: core.Increment, Outcome: Failed, Reason: core.ReasonInvalid, Message: res.Message, Attempts: 1, LastEndpoint: -1,
	}, nil)
}

// Batch executes the items atomically, in any partitions. Either all conditions hold and all writes
// are applied, or nothing changes and Result.ConditionFailed is set. Result.Items has one result
// for each item. A batch that only reads returns a consistent snapshot of its keys.
//
// A batch within one partition costs as much as a single write; in a cluster with key tags, keys
// with the same {tag} share a partition. A batch that spans partitions takes about twice as long,
// and requires a session and feature level 5. All of its keys that use a lease must be in the same
// partition.
func (c *Client) Batch(ctx context.Context, items []Item, opts ...Option) (Result, error) {
	return c.do(ctx, &Op{Kind: core.Batch, Items: items}, opts)
}

// Do executes an arbitrary operation and waits for its result.
func (c *Client) Do(ctx context.Context, op Op) (Result, error) { return c.do(ctx, &op, nil) }

// Go starts an operation and returns immediately. done is called exactly once, either on the
// client's event loop or before Go returns, so it must not block or call Close. A timeout of 0
// means Config.RequestTimeout, and a negative one means no timeout.
func (c *Client) Go(op Op, timeout time.Duration, done func(Result, error)) {
	if timeout == 0 {
		timeout = c.cfg.RequestTimeout
	}
	k := &call{}
	k.then = func(d *core.Completion) { done(c.result(d, nil)) }
	k.op = op
	k.copyArguments()
	k.op.Tag, k.op.Deadline = k, c.deadlineIn(timeout)
	if posted, closed := c.box.post(event{kind: evSubmit, call: k}); !posted {
		done(Result{}, c.errorOf(notPosted(op.Kind, closed), nil))
	}
}

// bounded applies Config.RequestTimeout to a context that has no deadline.
func (c *Client) bounded(ctx context.Context) (context.Context, context.CancelFunc) {
	if _, has := ctx.Deadline(); has || c.cfg.RequestTimeout <= 0 {
		return context.WithCancel(ctx)
	}
	return context.WithTimeout(ctx, c.cfg.RequestTimeout)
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
	k.copyArguments()
	k.op.Tag = k
	if d, ok := ctx.Deadline(); ok {
		k.op.Deadline = c.deadlineIn(max(time.Until(d), 0))
	} else {
		k.op.Deadline = c.deadlineIn(c.cfg.RequestTimeout)
	}
	if posted, closed := c.box.post(event{kind: evSubmit, call: k}); !posted {
		return Result{}, c.errorOf(notPosted(op.Kind, closed), nil)
	}
	select {
	case <-k.done:
		c.box.ran()
	case <-ctx.Done():
		// The event loop completes the call at once, with the outcome known so far. It may still
		// read the call afterwards, so the call is not returned to the pool.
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
	// A MultiGet or MultiPut that did not fully succeed has an error for each affected item.
	items := d.Result.Items
	for i := range items {
		if e, ok := items[i].Err.(*core.Error); ok {
			items[i].Err = c.errorOf(e, ctxErr)
		}
	}
	return Result{Items: items}, c.errorOf(d.Err, ctxErr)
}

// notPosted returns the error of an operation that the mailbox did not accept.
func notPosted(kind core.Kind, closed bool) *core.Error {
	reason := core.ReasonOverloaded
	if closed {
		reason = core.ReasonClosed
	}
	return &core.Error{Kind: kind, Outcome: Failed, Reason: reason, LastEndpoint: -1}
}

// copyArguments replaces the caller's byte slices with copies, in one allocation (CLNT-2).
func (k *call) copyArguments() {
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
	if o.List != nil {
		o.List = o.List.Clone()
	}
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

// parallelism returns how many operations one call may have in progress, up to wanted. They must
// fit in the client's queue, however small it is, and leave room for other calls.
func (c *Client) parallelism(wanted int) int { return min(wanted, max(c.box.limit/4, 1)) }
