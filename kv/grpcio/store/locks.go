package store

import (
	"context"
	"errors"
	"time"

	"google.golang.org/grpc/codes"

	"github.com/holdfastdb/holdfast/internal/sleep"
	"github.com/holdfastdb/holdfast/kv/client"
	"github.com/holdfastdb/holdfast/kv/client/core"
	"github.com/holdfastdb/holdfast/kv/grpcio"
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
	// lockTimeout determines how soon a waiter removes a key whose lease does not exist.
	lockTimeout = 10 * time.Second
	// leaveWait is how long a call of Lock waits for its key to be removed before it reports an
	// unknown outcome. leaveRetry is the pause between attempts to remove it.
	leaveWait, leaveRetry = 5 * time.Second, time.Second
	// reconnectWait is how long a waiter that has lost its connection keeps its place.
	reconnectWait = 5 * time.Second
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
		select {
		case s.lockCalls <- struct{}{}:
		default:
			return nil, failf(codes.ResourceExhausted, "too many calls wait for locks on this node: retry later, or use another node")
		}
		p, leaves, err := x.acquire(ctx, in, id, waiting.Done())
		if err == nil {
			<-s.lockCalls
			guard := &storepb.Condition{Key: p.key, Expect: &storepb.Condition_Version{Version: p.token}}
			return &storepb.LockResponse{Acquired: true, FencingToken: p.token, Guard: guard}, nil
		}
		err = notApplied(ctx, err)
		if !leaves {
			<-s.lockCalls
		} else if !s.leave(x.client, p, mayRepeat(ctx)) {
			return nil, failf(codes.Unknown, "the lease may still be in the queue of the lock, so repeat the call or call Unlock: %s",
				describe(err, context.Cause(ctx)))
		}
		if errors.Is(err, client.ErrLocked) {
			x.response.Code = kvpb.Code_CONDITION_FAILED
			return &storepb.LockResponse{}, nil
		}
		return nil, err
	})
}

// acquire joins the queue and waits until the lock is held. A call that waits gives up when giveUp
// is closed. After an error, leaves reports whether the call has to give up its place. It must not
// if an earlier call may have returned the lock to the client (PLAIN-4).
func (x *execution) acquire(ctx context.Context, in *storepb.LockRequest, id uint64, giveUp <-chan struct{}) (p *place, leaves bool, err error) {
	step := withoutDeadline{ctx} // each step gets the client's request timeout instead
	layout, err := x.client.Layout(step)
	if err != nil {
		return nil, false, err
	}
	p = newPlace(layout, in.Name, id)
	if err := x.attach(step, id, p.queue); err != nil {
		return nil, false, err
	}
	if err := x.join(step, p, in.Value); err != nil {
		return p, p.key != nil && !p.adopted, err
	}
	lock := core.NewLock(core.LockSpec{
		Name: in.Name, Layout: layout, Try: in.WaitMs == 0,
		Lease: core.LeaseSpec{ID: id, TTL: lockTimeout}, Key: p.key, Token: p.token,
	})
	if in.WaitMs == 0 {
		giveUp = nil // the lock itself gives up, after it has checked the holder's lease
	}
	err = x.client.AwaitLock(ctx, lock, giveUp)
	if err != nil && !errors.Is(err, client.ErrLockKeyLost) {
		return p, !p.adopted || lock.Blocked() || errors.Is(err, client.ErrLocked), err
	}
	held := err == nil
	if held {
		if held, err = x.confirm(step, p); err != nil {
			return p, !p.adopted, err
		}
	}
	// During the wait the lease may have ended, or the client may have lost its permissions.
	l, err := x.readLease(step, id)
	switch {
	case err != nil:
	case held:
		err = x.from.AuthorizeLease(l.Owner, [][]byte{p.key})
	default:
		err = failf(codes.Aborted, "the lease has lost its place in the queue, because it has ended or its key was deleted")
	}
	return p, !p.adopted || !held, err
}

// mayRepeat reports whether a call has ended because the client has lost its connection, or the
// node its cluster. The client will then probably repeat the call on another node.
func mayRepeat(ctx context.Context) bool {
	return grpcio.Disconnected(ctx) || errors.Is(context.Cause(ctx), grpcio.ErrCutOff)
}

// leave gives up a place in the background (PLAIN-4), and then frees the call's element of
// lockCalls. It reports whether the place is gone after a short wait. With delay, the client first
// gets the time to repeat its call, and leave does not wait.
func (s *Service) leave(c *client.Client, p *place, delay bool) bool {
	left := make(chan bool, 1)
	s.running.Go(func() { // the call itself still counts as running
		defer func() { <-s.lockCalls }()
		if delay {
			sleep.For(s.stopping, reconnectWait)
		}
		for {
			_, err := c.Batch(s.closed, p.leaveItems())
			if err == nil || s.closed.Err() != nil || errors.Is(err, client.ErrInvalid) {
				left <- err == nil
				return
			}
			sleep.For(s.closed, leaveRetry)
		}
	})
	if delay {
		return false
	}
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
		layout, err := x.client.Layout(ctx)
		if err != nil {
			return nil, err
		}
		p := newPlace(layout, in.Name, id)
		entries, err := x.entries(ctx, p)
		for _, entry := range entries {
			if in.FencingToken != 0 && in.FencingToken != entry.Version {
				continue
			}
			// The condition keeps a delayed call from deleting the claim of a later place.
			res, err := x.client.Batch(ctx, []core.Item{
				{Kind: core.RequireVersion, Key: entry.Key, ExpectVersion: entry.Version},
				{Kind: core.Delete, Key: entry.Key},
				{Kind: core.Delete, Key: p.claim},
			})
			if err != nil && out.Released {
				return nil, failf(codes.Unknown, "the lease may still be in the queue of the lock, so repeat the call: %s", describe(err, context.Cause(ctx)))
			}
			if err != nil {
				return nil, err
			}
			out.Released = out.Released || !res.ConditionFailed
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
