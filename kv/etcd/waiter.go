package etcd

import (
	"bytes"
	"context"
	"fmt"
	"time"

	"google.golang.org/grpc/metadata"

	"github.com/holdfastdb/holdfast/internal/sleep"
	"github.com/holdfastdb/holdfast/kv/auth"
	"github.com/holdfastdb/holdfast/kv/etcdpb"
)

// cleanUpGrace is how long a stopping node tries to delete the keys of its waiters.
const cleanUpGrace = time.Second

// waiter is a call of Lock or Campaign.
//
// Calls with the same name and lease share a key, and a node may notice that its client has left
// long after a retry has succeeded elsewhere. Every call therefore writes the key, and only the
// last writer may succeed or delete it (GATE-9).
type waiter struct {
	*call
	lockName, value []byte
	lease           int64
	// keepValue leaves the value of an existing key as it is.
	keepValue bool
	// errGone is the error if the key is deleted during the wait.
	errGone error

	key []byte
	// created is the revision at which the key was created, and written that of this call's put.
	created, written int64
	// unheld is set once it is known that no call had succeeded with the key before that put.
	unheld bool
	// promoted is signaled when the waiter becomes the first of its queue in the lobby.
	promoted chan struct{}
}

// acquire writes the key, waits until it is the oldest, and returns a revision at which it was.
// size is the size of the request.
func (w *waiter) acquire(ctx context.Context, size int) (revision int64, err error) {
	check := w.allContenders(w.lockName, auth.Data)
	if denied := w.from.Caller.Authorize(check); denied != nil {
		return 0, statusOf(denied)
	}
	release, err := w.lobby.admit(ctx, size)
	if err != nil {
		return 0, err
	}
	defer release()

	revision, abandoned, err := w.contend(ctx, check)
	if abandoned {
		w.cleanUp()
	}
	return revision, err
}

// contend is the part of acquire that has watches. They end before the clean-up, which never ends
// on a node that was removed from its cluster. abandoned reports whether the key must be deleted.
func (w *waiter) contend(ctx context.Context, check permissions) (revision int64, abandoned bool, err error) {
	// As in etcd, only streams end for lack of a leader. jetcd asks for that in every call of Lock.
	ctx, f := w.openFollower(metadata.NewIncomingContext(ctx, nil), check)
	defer f.close()
	// The put outlasts a cancellation, because it can only be undone if its outcome is known.
	_, err = w.lobby.throttled(ctx, func() (reply, error) { return reply{}, w.enqueue(context.WithoutCancel(ctx)) })
	if err != nil {
		return 0, false, err
	}
	revision, err = w.await(ctx, f)
	if err == nil && ctx.Err() == nil { // A client that has just left would never unlock.
		return revision, false, nil
	}
	return 0, w.unheld && err != w.errGone, streamError(ctx, err)
}

// enqueue writes the key. One that exists keeps its place.
func (w *waiter) enqueue(ctx context.Context) (err error) {
	w.lease, err = w.sessionLease(ctx, w.lease)
	if err != nil {
		return err
	}
	w.key = fmt.Appendf(nil, "%s/%x", w.lockName, w.lease)
	put := &etcdpb.RequestOp{RequestPut: &etcdpb.PutRequest{Key: w.key, Value: w.value, Lease: w.lease}}
	if w.keepValue {
		put = &etcdpb.RequestOp{RequestTxn: ifCreatedAt(w.key, 0, put)}
		put.RequestTxn.Failure = []*etcdpb.RequestOp{w.touch()}
	}
	resp, err := w.txn(ctx, &etcdpb.TxnRequest{Success: []*etcdpb.RequestOp{put, w.readKey()}})
	if err != nil {
		return err
	}
	own := resp.Responses[1].ResponseRange.Kvs[0]
	w.created = own.CreateRevision
	w.written = own.ModRevision
	w.unheld = w.created == w.written
	return nil
}

// touch returns a put that changes only the revision and the version of the key.
func (w *waiter) touch() *etcdpb.RequestOp {
	return &etcdpb.RequestOp{RequestPut: &etcdpb.PutRequest{Key: w.key, IgnoreValue: true, IgnoreLease: true}}
}

func (w *waiter) readKey() *etcdpb.RequestOp {
	return &etcdpb.RequestOp{RequestRange: &etcdpb.RangeRequest{Key: w.key, KeysOnly: true}}
}

func deletionOf(key []byte) *etcdpb.WatchCreateRequest {
	return &etcdpb.WatchCreateRequest{Key: key, Filters: []etcdpb.WatchCreateRequest_FilterType{etcdpb.WatchCreateRequest_NOPUT}}
}

// await waits until the key is the oldest, and returns a revision at which it was. Events only say
// when to look: the decision comes from a single linearizable read (GATE-8).
func (w *waiter) await(ctx context.Context, f *follower) (int64, error) {
	w.promoted = make(chan struct{}, 1)
	w.lobby.join(w)
	defer w.lobby.leave(w)
	// A repeated call looks at once, to learn whether it may delete the key when it is canceled.
	look := !w.unheld || w.lobby.isFirst(w)
	if !look {
		f.watchAfter(w.written, deletionOf(w.key))
	}
	for ; ; look = true {
		if look {
			r, err := w.patiently(ctx, func() (reply, error) { return w.readPlace(ctx, f) })
			if err != nil {
				return 0, err
			}
			place := r.Op.ResponseTxn
			if !place.Succeeded {
				return 0, w.errGone
			}
			own := place.Responses[0].ResponseRange.Kvs[0]
			older := place.Responses[1].ResponseRange.Kvs
			if len(older) == 0 && own.ModRevision != w.written {
				return w.takeOver(ctx)
			}
			if len(older) == 0 {
				return r.Revision, nil
			}
			w.unheld = true
			f.watchAfter(r.Revision, deletionOf(w.key), deletionOf(older[0].Key))
		}
		events, err := f.next(ctx, w.promoted)
		if err != nil {
			return 0, err
		}
		if len(events) > 0 && bytes.Equal(events[0].Kv.Key, w.key) {
			return 0, w.errGone
		}
	}
}

// readPlace reads the key and its predecessor, in a transaction that fails if the key is gone.
func (w *waiter) readPlace(ctx context.Context, f *follower) (reply, error) {
	predecessor := oldestContender(w.lockName)
	predecessor.SortOrder = etcdpb.RangeRequest_DESCEND
	predecessor.MaxCreateRevision = w.created - 1
	predecessor.KeysOnly = true
	txn := ifCreatedAt(w.key, w.created, w.readKey())
	txn.Success = append(txn.Success, &etcdpb.RequestOp{RequestRange: predecessor})
	read := func() (reply, error) { return f.ask(ctx, &etcdpb.Query{Txn: txn}) }
	if w.lobby.isFirst(w) {
		return read() // A free lock must not wait for the crowd behind it.
	}
	return w.lobby.throttled(ctx, read)
}

// takeOver writes the key again, so that the call that has written it last can no longer delete it.
func (w *waiter) takeOver(ctx context.Context) (int64, error) {
	var resp *etcdpb.TxnResponse
	_, err := w.patiently(ctx, func() (_ reply, err error) {
		resp, err = w.txn(ctx, ifCreatedAt(w.key, w.created, w.touch()))
		return reply{}, err
	})
	if err == nil && !resp.Succeeded {
		return 0, w.errGone
	}
	return resp.GetHeader().GetRevision(), err
}

// cleanUp deletes the key unless another call has written it since. The key would block the lock
// for as long as its lease is renewed, so this outlasts outages, and needs no permission of the
// client.
func (w *waiter) cleanUp() {
	ctx, cancel := context.WithCancel(w.closed)
	defer cancel()
	defer context.AfterFunc(w.stopping, func() {
		sleep.For(ctx, cleanUpGrace)
		cancel()
	})()
	command := &etcdpb.Command{Op: &etcdpb.RequestOp{RequestTxn: &etcdpb.TxnRequest{
		Compare: []*etcdpb.Compare{{Key: w.key, Target: etcdpb.Compare_MOD, ModRevision: w.written}},
		Success: []*etcdpb.RequestOp{{RequestDeleteRange: &etcdpb.DeleteRangeRequest{Key: w.key}}},
	}}}
	for {
		r, err := w.lobby.throttled(ctx, func() (reply, error) { return w.send(ctx, command, 0) })
		if err == nil && r.Failure != etcdpb.Failure_LOADING || !sleep.For(ctx, retryPause) {
			return
		}
	}
}
