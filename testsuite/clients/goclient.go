package clients

import (
	"bytes"
	"context"
	"errors"
	"math/rand/v2"
	"slices"
	"strconv"
	"time"

	"github.com/holdfastdb/holdfast/checker/history"
	"github.com/holdfastdb/holdfast/kv/client"
)

// goFront executes operations with the Go client.
type goFront struct{ *actor }

func (goFront) name() string { return "Go client" }

func (goFront) supports(*client.Op) bool { return true }

// do uses Do, Go or the method for the operation. Like an application that reuses its buffers, it
// overwrites the arguments as soon as the method has returned (CLNT-2).
func (f goFront) do(ctx context.Context, s *rand.Rand, original *client.Op) reply {
	op, buffers := cloneOp(original)
	reuse := func() {
		for _, b := range buffers {
			copy(b, bytes.Repeat([]byte{'#'}, len(b)))
		}
	}
	defer reuse()
	c, replyOf := f.client(), f.replyOf(original)
	switch deadline, has := ctx.Deadline(); {
	case s.IntN(4) == 0:
		return replyOf(c.Do(ctx, op))
	case s.IntN(4) == 0 && has:
		done := make(chan reply, 1)
		c.Go(op, max(time.Until(deadline), 1), func(res client.Result, err error) { done <- replyOf(res, err) })
		reuse()
		return <-done
	}
	return replyOf(callMethod(ctx, c, s, &op))
}

// cloneOp returns a deep copy of an operation, and the buffers of the copy.
func cloneOp(original *client.Op) (op client.Op, buffers [][]byte) {
	clone := func(fields ...*[]byte) {
		for _, b := range fields {
			*b = bytes.Clone(*b)
			buffers = append(buffers, *b)
		}
	}
	op = *original
	op.Items = slices.Clone(op.Items)
	clone(&op.Key, &op.Value, &op.ExpectValue, &op.Prefix, &op.Cursor)
	for i := range op.Items {
		clone(&op.Items[i].Key, &op.Items[i].Value, &op.Items[i].ExpectValue)
	}
	return op, buffers
}

// optionsOf returns the options that correspond to the flags of an operation.
func optionsOf(op *client.Op) (opts []client.Option) {
	add := func(set bool, o client.Option) {
		if set {
			opts = append(opts, o)
		}
	}
	add(op.Stale, client.WithStale())
	add(op.Follower, client.WithFollower())
	add(op.NoSession, client.WithoutSession())
	add(op.KeepTTL, client.WithKeepTTL())
	return opts
}

// callMethod executes an operation with the method that is meant for it, or with Do.
func callMethod(ctx context.Context, c *client.Client, s *rand.Rand, op *client.Op) (res client.Result, err error) {
	opts := optionsOf(op)
	switch kind := op.Kind; {
	case op.Lease != 0 || op.ExpireIf != 0:
	case kind == client.KindPut && op.TTL > 0:
		return c.PutWithTTL(ctx, op.Key, op.Value, op.TTL, opts...)
	case kind == client.KindExpire:
		return c.Expire(ctx, op.Key, op.TTL, opts...)
	case op.TTL > 0:
	case kind == client.KindPut:
		return c.Put(ctx, op.Key, op.Value, opts...)
	case kind == client.KindGet && op.ReadTTL:
		return c.TTL(ctx, op.Key, opts...)
	case kind == client.KindGet:
		return c.Get(ctx, op.Key, opts...)
	case kind == client.KindDelete && s.IntN(2) == 0:
		return c.Erase(ctx, op.Key, opts...)
	case kind == client.KindDelete:
		return c.Delete(ctx, op.Key, opts...)
	case kind == client.KindCASVersion:
		return c.CompareAndSetVersion(ctx, op.Key, op.ExpectVersion, op.Value, opts...)
	case kind == client.KindCASValue:
		return c.CompareAndSetValue(ctx, op.Key, op.ExpectValue, op.Value, opts...)
	case kind == client.KindPutIfAbsent:
		return c.PutIfAbsent(ctx, op.Key, op.Value, opts...)
	case kind == client.KindIncrement:
		var sum int64
		sum, res.Version, err = c.Increment(ctx, op.Key, op.Delta, opts...)
		res.Applied, res.Value = true, strconv.AppendInt(nil, sum, 10)
		return res, err
	case kind == client.KindBatch && s.IntN(2) == 0:
		return c.TxnOnce(ctx, op.Items, opts...)
	case kind == client.KindBatch:
		return c.Batch(ctx, op.Items, opts...)
	case kind == client.KindMultiPut:
		res.Items, err = c.MultiPut(ctx, op.Items, opts...)
		return res, err
	case kind == client.KindMultiGet && !slices.ContainsFunc(op.Items, func(it client.Item) bool { return it.ReadTTL }):
		res.Items, err = c.MultiGet(ctx, keysOf(op.Items), opts...)
		return res, err
	case kind == client.KindScan && op.Key == nil:
		page, err := c.ScanPage(ctx, op.Prefix, op.Cursor, op.Limit, opts...)
		return client.Result{Pairs: page.Pairs, Cursor: page.Next, Partition: page.Partition, Index: page.Index}, err
	}
	return c.Do(ctx, *op)
}

func keysOf(items []client.Item) (keys [][]byte) {
	for i := range items {
		keys = append(keys, items[i].Key)
	}
	return keys
}

// replyOf returns a function that converts the results of a call that executed op.
func (f goFront) replyOf(op *client.Op) func(client.Result, error) reply {
	return func(res client.Result, err error) reply {
		got := f.goReply(res, err)
		if err == nil {
			return got
		}
		// A condition goes through the log like a write, so only gets and scans count as reads.
		notGet := func(it client.Item) bool { return it.Kind != client.KindGet }
		if got.outcome == history.Unknown && !slices.ContainsFunc(itemsOf(op), notGet) {
			f.run.violate(OracleOutcomes, "unknown-read", "client %d: the outcome of a read is unknown: %v", f.number, err)
		}
		if op.Kind != client.KindMultiGet && op.Kind != client.KindMultiPut {
			return got
		}
		got.Items = res.Items
		for i := range got.Items {
			it := &got.Items[i]
			if op.Kind == client.KindMultiPut && got.outcome == history.Failed && it.Outcome != client.Failed {
				f.run.violate(OracleOutcomes, "contradiction", "client %d: item %d of a failed MultiPut has the outcome %s: %v", f.number, i, it.Outcome, err)
			}
		}
		return got
	}
}

// goReply converts the results of a call of the Go client.
func (a *actor) goReply(res client.Result, err error) reply {
	if err != nil {
		return failure(a.outcomeOf(err), err)
	}
	return reply{Result: res, outcome: history.OK}
}

// outcomeOf classifies an error of the Go client (REAL-3). Applications may use either its Outcome
// or errors.Is, so the two must agree.
func (a *actor) outcomeOf(err error) history.Outcome {
	var e *client.Error
	if !errors.As(err, &e) || e.Outcome == client.OK {
		a.run.violate(OracleOutcomes, "no-outcome", "client %d got an error without an outcome: %v", a.number, err)
		return history.Unknown
	}
	unknown, notApplied := errors.Is(err, client.ErrOutcomeUnknown), errors.Is(err, client.ErrUnavailable) || errors.Is(err, client.ErrInvalid)
	if unknown != (e.Outcome == client.Unknown) || unknown && notApplied {
		a.run.violate(OracleOutcomes, "contradiction", "client %d got an error with the outcome %s that matches the wrong sentinel errors: %v", a.number, e.Outcome, err)
	}
	return outcomes[e.Outcome]
}
