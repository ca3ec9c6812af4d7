package service

import (
	"cmp"
	"context"
	"errors"
	"time"

	"github.com/holdfastdb/holdfast/internal/sleep"
	"github.com/holdfastdb/holdfast/kv/auth"
	"github.com/holdfastdb/holdfast/kv/client"
	"github.com/holdfastdb/holdfast/kv/client/core"
	"github.com/holdfastdb/holdfast/kv/kvpb"
)

const (
	// MaxLockWait bounds the wait of a call of Lock.
	MaxLockWait = time.Hour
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

// LockRequest has the arguments of Lock.
type LockRequest struct {
	Name  string
	Lease uint64
	// Value is what GetLock returns while the lock is held.
	Value []byte
	// Wait is how long to wait for other holders, up to MaxLockWait.
	Wait time.Duration
}

// lockCall describes a call that joins or leaves the queue of a lock, which reveals the other keys
// in that queue.
func lockCall(name string, value []byte, wait time.Duration) Call {
	queue := core.QueueOf(name)
	return Call{
		Request: Request{Kind: kvpb.RequestKind_WRITE, Bytes: OpBytes + len(queue) + len(value), Wait: wait},
		Permissions: func(p *auth.Permit) error {
			return cmp.Or(p.CheckPrefix(queue), CheckItems(p, []core.Item{{Kind: core.PutIfAbsent, Key: queue}}))
		},
		Coordinates: true,
	}
}

// executeOnLock is Execute for a call on the lock with the given name.
func (s *Service) executeOnLock(ctx context.Context, from Origin, name string, call Call, run func(context.Context, *Execution) error) error {
	if name == "" || len(name) > maxLockName {
		return from.Admission.Reject(call.Kind, Errorf(Invalid, "the name of a lock must have 1 to %d bytes, got %d", maxLockName, len(name)))
	}
	return s.Execute(ctx, from, call, run)
}

// Lock acquires a lock for a lease. It returns the holder's key and the fencing token, which is the
// version of that key. The token is 0 if another lease still holds the lock after the wait.
func (s *Service) Lock(ctx context.Context, from Origin, req LockRequest) (key []byte, token uint64, err error) {
	call := lockCall(req.Name, req.Value, req.Wait)
	if len(req.Value) > maxLockValue {
		return nil, 0, from.Admission.Reject(call.Kind, Errorf(Invalid, "the value has %d bytes, the limit for locks is %d", len(req.Value), maxLockValue))
	}
	err = s.executeOnLock(ctx, from, req.Name, call, func(ctx context.Context, x *Execution) error {
		// The wait ends before the call does, which leaves time to leave the queue.
		deadline, _ := ctx.Deadline()
		waiting, cancel := context.WithTimeout(context.Background(), min(req.Wait, time.Until(beforeDeadline(deadline))))
		defer cancel()
		if !s.lockCalls.TryAcquire() {
			return Errorf(Overloaded, "too many calls wait for locks on this node: retry later, or use another node")
		}
		p, leaves, err := x.acquire(ctx, &req, waiting.Done())
		if err == nil {
			s.lockCalls.Release()
			key, token = p.key, p.token
			return nil
		}
		err = notApplied(ctx, err)
		var mayRemain bool
		if leaves {
			mayRemain = !s.leave(x.Client, p, x.mayRepeat(ctx))
		} else {
			s.lockCalls.Release()
			// An earlier call can no longer give up a place that this one has taken over.
			mayRemain = p.mayHaveTakenOver() && isTransient(err, context.Cause(ctx))
		}
		if mayRemain {
			return Errorf(Unknown, "the lease may still be in the queue of the lock, so repeat the call or call Unlock: %s",
				describe(err, context.Cause(ctx)))
		}
		if errors.Is(err, client.ErrLocked) {
			x.Result.Code = kvpb.Code_CONDITION_FAILED
			return nil
		}
		return err
	})
	return key, token, err
}

// acquire joins the queue and waits until the lock is held. A call that waits gives up when giveUp
// is closed. After an error, leaves reports whether the call has to give up its place. It must not
// if an earlier call may have returned the lock to the client (PLAIN-4).
func (x *Execution) acquire(ctx context.Context, req *LockRequest, giveUp <-chan struct{}) (p *place, leaves bool, err error) {
	step := withoutDeadline{ctx} // each step gets the client's request timeout instead
	layout, err := x.Client.Layout(step)
	if err != nil {
		return nil, false, err
	}
	p = newPlace(layout, req.Name, req.Lease)
	if err := x.attach(step, p.lease, p.queue); err != nil {
		return nil, false, err
	}
	if err := x.join(step, p, req.Value); err != nil {
		return p, p.key != nil && !p.adopted, err
	}
	lock := core.NewLock(core.LockSpec{
		Name: req.Name, Layout: layout, Try: req.Wait == 0,
		Lease: core.LeaseSpec{ID: p.lease, TTL: lockTimeout}, Key: p.key, Token: p.token,
	})
	if req.Wait == 0 {
		giveUp = nil // the lock itself gives up, after it has checked the holder's lease
	}
	err = x.Client.AwaitLock(ctx, lock, giveUp)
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
	l, err := x.readLease(step, p.lease)
	switch {
	case err != nil:
	case held:
		err = x.authorizeLease(l.Owner, [][]byte{p.key})
	default:
		err = Errorf(Aborted, "the lease has lost its place in the queue, because it has ended or its key was deleted")
	}
	return p, !p.adopted || !held, err
}

// mayRepeat reports whether a call has ended because the client has lost its connection, or the
// node its cluster. The client will then probably repeat the call on another node.
func (x *Execution) mayRepeat(ctx context.Context) bool {
	return x.from.Conn.Disconnected() || errors.Is(context.Cause(ctx), ErrCutOff)
}

// leave gives up a place in the background (PLAIN-4), and then frees the call's element of
// lockCalls. It reports whether the place is gone after a short wait. With delay, the client first
// gets the time to repeat its call, and leave does not wait.
func (s *Service) leave(c *client.Client, p *place, delay bool) bool {
	left := make(chan bool, 1)
	s.running.Go(func() { // the call itself still counts as running
		defer s.lockCalls.Release()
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

// Unlock removes a lease from the queue of a lock, and reports whether it was there. Unless token
// is 0, it only gives up the place with that fencing token.
func (s *Service) Unlock(ctx context.Context, from Origin, name string, lease, token uint64) (released bool, err error) {
	err = s.executeOnLock(ctx, from, name, lockCall(name, nil, 0), func(ctx context.Context, x *Execution) error {
		if _, err := x.readLease(ctx, lease); err != nil {
			return unlessEnded(err)
		}
		layout, err := x.Client.Layout(ctx)
		if err != nil {
			return err
		}
		p := newPlace(layout, name, lease)
		entries, err := x.entries(ctx, p)
		if err != nil {
			return err
		}
		for _, entry := range entries {
			if token != 0 && token != entry.Version {
				continue
			}
			// The condition keeps a delayed call from deleting the claim of a later place.
			res, err := x.Client.Batch(ctx, []core.Item{
				{Kind: core.RequireVersion, Key: entry.Key, ExpectVersion: entry.Version},
				{Kind: core.Delete, Key: entry.Key},
				{Kind: core.Delete, Key: p.claim},
			})
			if err != nil && released {
				return Errorf(Unknown, "the lease may still be in the queue of the lock, so repeat the call: %s", describe(err, context.Cause(ctx)))
			}
			if err != nil {
				return err
			}
			released = released || !res.ConditionFailed
		}
		return nil
	})
	return released, err
}

// GetLock returns the value and the fencing token of a lock's holder. The token is 0 if there is
// none.
func (s *Service) GetLock(ctx context.Context, from Origin, name string) (value []byte, token uint64, err error) {
	call := Call{
		Request:     Request{Kind: kvpb.RequestKind_SCAN, Bytes: len(name)},
		Permissions: func(p *auth.Permit) error { return p.CheckPrefix(core.QueueOf(name)) },
		Coordinates: true,
	}
	err = s.executeOnLock(ctx, from, name, call, func(ctx context.Context, x *Execution) (err error) {
		value, token, err = x.Client.Holder(ctx, name)
		x.Result.Bytes = len(value)
		return err
	})
	return value, token, err
}
