package store

import (
	"context"
	"errors"
	"math/rand/v2"
	"strconv"
	"time"

	"google.golang.org/grpc/codes"

	"github.com/holdfastdb/holdfast/kv/client"
	"github.com/holdfastdb/holdfast/kv/client/core"
	"github.com/holdfastdb/holdfast/kv/kvop"
	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/kv/kvpb/storepb"
)

const (
	maxLockWait = time.Hour
	// maxLockName and maxLockValue leave room for what the key and its value contain besides.
	maxLockName, maxLockValue = 4000, 64 << 10
	// maxLockCalls bounds the calls of Lock, including those that have returned but still have to
	// leave their queue.
	maxLockCalls = 16 << 10
	// lockTimeout is the time within which a waiter must have joined the queue. It also determines
	// how soon a waiter removes a key whose lease does not exist.
	lockTimeout = 10 * time.Second
	// leaveWait is how long a call of Lock waits for its key to be removed before it reports an
	// unknown outcome. leaveRetry is the pause between attempts to remove it.
	leaveWait, leaveRetry = 5 * time.Second, time.Second
)

func checkLockName(name string) error {
	if name == "" || len(name) > maxLockName {
		return invalidf("the name of a lock must have 1 to %d bytes, got %d", maxLockName, len(name))
	}
	return nil
}

// lockRequest returns the request that stands for joining or leaving the queue of a lock.
func lockRequest(name string, value []byte) *kvpb.Request {
	queue := core.QueueOf(name)
	return &kvpb.Request{
		Kind: kvpb.RequestKind_WRITE, LockQuery: &kvpb.LockQuery{}, ScanPrefix: queue,
		Ops: core.WireOps([]core.Item{{Kind: core.PutIfAbsent, Key: queue, Value: value}}),
	}
}

// checkLock validates a call of Lock, and returns its lease and its wait.
func checkLock(in *storepb.LockRequest) (lease uint64, wait time.Duration, err error) {
	if err := checkLockName(in.Name); err != nil {
		return 0, 0, err
	}
	if len(in.Value) > maxLockValue {
		return 0, 0, invalidf("the value has %d bytes, the limit for locks is %d", len(in.Value), maxLockValue)
	}
	if lease, err = parseLease(in.Lease); err != nil {
		return 0, 0, err
	}
	wait, err = duration("wait_ms", in.WaitMs, 0, maxLockWait)
	return lease, wait, err
}

// Lock implements the Store service.
func (s *Service) Lock(ctx context.Context, in *storepb.LockRequest) (*storepb.LockResponse, error) {
	id, wait, invalid := checkLock(in)
	c := call{in: in, invalid: invalid, request: lockRequest(in.Name, in.Value), wait: wait, coordinates: true}
	return serve(ctx, s, c, func(ctx context.Context, x *execution) (*storepb.LockResponse, error) {
		// The wait ends before the call does, which leaves time to leave the queue.
		deadline, _ := ctx.Deadline()
		waiting, cancel := context.WithTimeout(context.Background(), min(wait, time.Until(beforeDeadline(deadline))))
		defer cancel()
		lock, err := x.newLock(withoutDeadline{ctx}, in, id)
		if err != nil {
			return nil, err
		}
		select {
		case s.lockCalls <- struct{}{}:
		default:
			return nil, failf(codes.ResourceExhausted, "too many calls wait for locks on this node: retry later, or use another node")
		}
		if err = x.acquire(ctx, lock, id, waiting.Done(), wait > 0); err == nil {
			<-s.lockCalls
			guard := &storepb.Condition{Key: lock.Guard().Key, Expect: &storepb.Condition_Version{Version: lock.Token()}}
			return &storepb.LockResponse{Acquired: true, FencingToken: lock.Token(), Guard: guard}, nil
		}
		err = notApplied(ctx, err)
		if !s.leave(x.client, lock) {
			return nil, failf(codes.Unknown, "the lease may still be in the queue of the lock, so call Unlock: %s", describe(err, context.Cause(ctx)))
		}
		if errors.Is(err, client.ErrLocked) {
			x.response.Code = kvpb.Code_CONDITION_FAILED
			return &storepb.LockResponse{}, nil
		}
		return nil, err
	})
}

// newLock prepares the lease for a lock, and returns the state machine that acquires it.
func (x *execution) newLock(ctx context.Context, in *storepb.LockRequest, id uint64) (*core.Lock, error) {
	layout, err := x.client.Layout(ctx)
	if err != nil {
		return nil, err
	}
	queue := core.QueueOf(in.Name)
	if err := x.attach(ctx, layout, id, queue); err != nil {
		return nil, err
	}
	// This only reports a mistake, which would make the lease wait for itself. Concurrent calls
	// that both pass it exclude each other like any two waiters.
	switch entries, err := x.queueEntries(ctx, queue, id); {
	case err != nil:
		return nil, err
	case len(entries) > 0:
		return nil, failf(codes.AlreadyExists, "the lease already holds this lock or waits for it: call Unlock first, or use another lease")
	}
	return core.NewLock(core.LockSpec{
		Name: in.Name, Value: in.Value, Layout: layout, Try: in.WaitMs == 0,
		Lease: core.LeaseSpec{ID: id, TTL: lockTimeout}, Key: newQueueKey(layout, queue, id),
	}), nil
}

// entryPrefix returns the prefix of a lease's keys in a queue.
func entryPrefix(queue []byte, id uint64) []byte {
	return []byte(string(queue) + formatLease(id) + ".")
}

// newQueueKey returns a key in the partition of a queue that no other call uses (PLAIN-4). It has
// the form that core.IsLockKey recognizes.
func newQueueKey(layout core.Layout, queue []byte, id uint64) []byte {
	for prefix := entryPrefix(queue, id); ; {
		if key := strconv.AppendUint(prefix, rand.Uint64(), 36); layout.SamePartition(key, queue) {
			return key
		}
	}
}

// queueEntries returns the keys that a lease has in a queue. Normally there is at most one.
func (x *execution) queueEntries(ctx context.Context, queue []byte, id uint64) (entries []core.Pair, err error) {
	const page = 16
	for op := (core.Op{Kind: core.Scan, Prefix: entryPrefix(queue, id), Key: queue, Limit: page}); ; {
		res, err := x.client.Do(ctx, op)
		if err != nil {
			return nil, err
		}
		for _, p := range res.Pairs {
			if core.InQueue(queue, p.Key) {
				entries = append(entries, core.Pair{Key: p.Key, Version: p.Version})
			}
		}
		if op.Cursor = res.Cursor; op.Cursor == nil || len(entries) >= kvop.PortableOps {
			return entries, nil
		}
	}
}

// acquire joins the queue and waits until the lock is held. A call that waits gives up when giveUp
// is closed.
func (x *execution) acquire(ctx context.Context, lock *core.Lock, id uint64, giveUp <-chan struct{}, waits bool) error {
	if !waits {
		giveUp = nil // the lock itself gives up, after it has checked the holder's lease
	}
	err := x.client.AwaitLock(ctx, lock, giveUp)
	switch {
	case errors.Is(err, client.ErrLeaseLost):
		return errNoLease
	case err != nil && !errors.Is(err, client.ErrLockKeyLost):
		return err
	}
	// During the wait the lease may have ended, or the client may have lost its permissions.
	l, failed := x.readLease(withoutDeadline{ctx}, id)
	if failed != nil {
		return failed
	}
	if err == nil {
		return x.from.AuthorizeLease(l.Owner, [][]byte{lock.Guard().Key})
	}
	return failf(codes.Aborted, "the lease has lost its place in the queue, because it has ended or its key was deleted")
}

// leave removes a lock's key from its queue in the background (PLAIN-4), and then frees the call's
// element of lockCalls. It reports whether the key is gone after a short wait.
func (s *Service) leave(c *client.Client, lock *core.Lock) bool {
	op, needed := lock.Leave()
	if !needed {
		<-s.lockCalls
		return true
	}
	left := make(chan bool, 1)
	s.running.Go(func() { // the call itself still counts as running
		defer func() { <-s.lockCalls }()
		for {
			_, err := c.Do(s.closed, op)
			if err == nil || s.closed.Err() != nil || errors.Is(err, client.ErrInvalid) {
				left <- err == nil
				return
			}
			select {
			case <-time.After(leaveRetry):
			case <-s.closed.Done():
			}
		}
	})
	select {
	case gone := <-left:
		return gone
	case <-time.After(leaveWait):
		return false
	}
}

// Unlock implements the Store service.
func (s *Service) Unlock(ctx context.Context, in *storepb.UnlockRequest) (*storepb.UnlockResponse, error) {
	id, invalid := parseLease(in.Lease)
	if err := checkLockName(in.Name); err != nil {
		invalid = err
	}
	c := call{in: in, invalid: invalid, request: lockRequest(in.Name, nil), coordinates: true}
	return serve(ctx, s, c, func(ctx context.Context, x *execution) (*storepb.UnlockResponse, error) {
		out := &storepb.UnlockResponse{}
		if _, err := x.readLease(ctx, id); err != nil {
			return out, unlessEnded(err)
		}
		entries, err := x.queueEntries(ctx, core.QueueOf(in.Name), id)
		var deletes []core.Item
		for _, p := range entries[:min(len(entries), kvop.PortableOps)] {
			if in.FencingToken == 0 || in.FencingToken == p.Version {
				deletes = append(deletes, core.Item{Kind: core.Delete, Key: p.Key})
			}
		}
		if len(deletes) == 0 {
			return out, err
		}
		res, err := x.client.Batch(ctx, deletes)
		for i := range res.Items {
			out.Released = out.Released || res.Items[i].Found
		}
		return out, err
	})
}

// GetLock implements the Store service.
func (s *Service) GetLock(ctx context.Context, in *storepb.GetLockRequest) (*storepb.GetLockResponse, error) {
	req := &kvpb.Request{Kind: kvpb.RequestKind_SCAN, ScanPrefix: core.QueueOf(in.Name)}
	c := call{in: in, invalid: checkLockName(in.Name), request: req, coordinates: true}
	return serve(ctx, s, c, func(ctx context.Context, x *execution) (*storepb.GetLockResponse, error) {
		value, token, err := x.client.Holder(ctx, in.Name)
		x.response.Results = []*kvpb.OpResult{{Value: value}}
		return &storepb.GetLockResponse{Held: token != 0, FencingToken: token, Value: value}, err
	})
}
