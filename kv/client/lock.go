package client

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/holdfastdb/holdfast/internal/sleep"
	"github.com/holdfastdb/holdfast/kv/client/core"
)

var (
	// ErrLocked means that another client holds the lock, or is ahead in its queue.
	ErrLocked = core.ErrLocked
	// ErrLockKeyLost means that the key of a held lock was deleted or overwritten. Revoking the
	// holder's lease deletes the key, too.
	ErrLockKeyLost = core.ErrLockKeyLost
)

// Lock is a distributed lock that this client holds. It also serves as the leadership in an
// election.
//
// The holder loses the lock if it pauses or cannot reach the cluster for longer than the TTL, if
// its lease is revoked, or if its key is deleted or overwritten. Lost reports the loss, but
// possibly too late. Other systems that the holder writes to should therefore reject any fencing
// token (see Token) that is lower than the highest one they have seen. For writes to the cluster
// itself, use Guard.
type Lock struct {
	*keeper
	core *core.Lock
}

// LockOptions configure Lock and TryLock.
type LockOptions struct {
	// TTL is how long the lock outlives a holder that has died. The default is 10 seconds.
	TTL time.Duration
	// Value identifies this client to others: Client.Holder returns it while this client holds the
	// lock.
	Value []byte
	// OnRetry, if set, is called with the reason whenever the client could not join the queue, or
	// lost its place in it, and is about to retry. It runs in the goroutine that called Lock.
	OnRetry func(error)
}

const (
	defaultLockTTL = 10 * time.Second
	// minRequeuePause and maxRequeuePause bound the pause between attempts to join a queue.
	minRequeuePause, maxRequeuePause = 50 * time.Millisecond, time.Second
)

// Lock waits for the named distributed lock and returns it. Clients get the lock in the order in
// which they joined its queue.
//
// Lock waits until ctx ends, even beyond Config.RequestTimeout and through outages of any length.
// If the client's lease expires or its key is removed in the meantime, it rejoins at the end of the
// queue. If ctx ends while another client is ahead, the error wraps both ErrLocked and the
// context's error. If the cluster has no room for the client's key, the error wraps ErrNoSpace.
func (c *Client) Lock(ctx context.Context, name string, o LockOptions) (*Lock, error) {
	return c.acquire(ctx, name, o, false)
}

// TryLock is like Lock, but returns ErrLocked instead of waiting if another client holds the lock
// or is waiting for it. If ctx has no deadline, Config.RequestTimeout applies.
func (c *Client) TryLock(ctx context.Context, name string, o LockOptions) (*Lock, error) {
	ctx, cancel := c.bounded(ctx)
	defer cancel()
	return c.acquire(ctx, name, o, true)
}

func (c *Client) withRequestTimeout(ctx context.Context) (context.Context, context.CancelFunc) {
	if c.cfg.RequestTimeout < 0 {
		return context.WithCancel(ctx)
	}
	return context.WithTimeout(ctx, c.cfg.RequestTimeout)
}

var errNoName = &Error{Outcome: Failed, Op: "lock", Cause: errors.New("the name of a lock must not be empty"), reason: core.ReasonInvalid}

// acquire joins the queue of a lock as often as it takes to get the lock.
func (c *Client) acquire(ctx context.Context, name string, o LockOptions, try bool) (*Lock, error) {
	if name == "" {
		return nil, errNoName
	}
	a := &acquisition{client: c, options: o, spec: core.LockSpec{Name: name, Value: bytes.Clone(o.Value), Try: try}}
	err := a.run(ctx)
	if err == nil {
		return a.lock, nil
	}
	if ended := ctx.Err(); ended != nil && !errors.Is(err, ended) {
		err = fmt.Errorf("%w: %w", ended, err)
	}
	if a.lock != nil {
		// If this fails, the key expires with the lease.
		leave, cancel := context.WithTimeout(context.WithoutCancel(ctx), time.Second)
		defer cancel()
		_ = a.lock.Unlock(leave)
	}
	return nil, fmt.Errorf("lock %q: %w", name, err)
}

// acquisition is one call of Lock or TryLock.
type acquisition struct {
	client  *Client
	options LockOptions
	spec    core.LockSpec
	// lock is the latest attempt, whose key may be in the queue.
	lock *Lock
}

// run makes attempts until one succeeds, one fails permanently, or ctx ends.
func (a *acquisition) run(ctx context.Context) error {
	var previous error
	for pause := minRequeuePause; ; pause = min(2*pause, maxRequeuePause) {
		err := a.attempt(ctx)
		switch {
		case err == nil || errors.Is(err, ErrLocked):
			return err
		case ctx.Err() != nil:
			return cmp.Or(previous, err) // the last attempt was merely interrupted
		case !core.CanRequeue(err):
			return err
		}
		previous = err
		if a.options.OnRetry != nil {
			a.options.OnRetry(err)
		}
		if !sleep.For(ctx, pause) {
			return err
		}
	}
}

// attempt joins the queue with a new lease, and waits until the lock is held or the place is lost.
func (a *acquisition) attempt(ctx context.Context) (err error) {
	c := a.client
	if a.spec.Lease, err = c.leaseSpec(cmp.Or(a.options.TTL, defaultLockTTL)); err != nil {
		return err
	}
	request, cancel := c.withRequestTimeout(ctx)
	defer cancel()
	// Leases do not age while a partition has no leader, so the previous attempt's key has probably
	// survived an outage. It would block the queue for another TTL.
	if a.lock != nil {
		if err := a.lock.Unlock(request); err != nil {
			return err
		}
		a.lock = nil
	}
	if a.spec.Layout, err = c.Layout(request); err != nil {
		return err
	}
	m := core.NewLock(a.spec)
	a.lock = &Lock{c.keep(m), m}
	return a.lock.wait(ctx)
}

// Layout returns the cluster's mapping from keys to partitions, which never changes. It fails if
// ctx has ended.
func (c *Client) Layout(ctx context.Context) (core.Layout, error) {
	if known := c.layout.Load(); known != nil && ctx.Err() == nil && c.closing.Err() == nil {
		return *known, nil
	}
	res, err := c.Do(ctx, Op{Kind: core.Watch, Watch: &core.WatchOp{Partition: -1}})
	if err != nil {
		return core.Layout{}, err
	}
	c.layout.Store(&res.Watched.Layout)
	return res.Watched.Layout, nil
}

// wait waits until the client holds the lock, or cannot get it.
func (l *Lock) wait(ctx context.Context) error {
	for blocked := false; ; {
		// The keeper stops after the core has ended, so the order of these two reads matters.
		stopped := l.held.Err() != nil
		l.mu.Lock()
		now := l.client.now()
		held, ended := l.core.Held(now), l.core.Ended(now)
		blocked = blocked || l.core.Blocked()
		l.mu.Unlock()
		switch {
		case ended || stopped:
			return l.Err()
		case held:
			return nil
		case ctx.Err() != nil && blocked:
			return ErrLocked
		case ctx.Err() != nil:
			return ctx.Err()
		}
		select {
		case <-l.turned:
		case <-l.held.Done():
		case <-ctx.Done():
		}
	}
}

// Err returns why the lock was lost: ErrLeaseLost, ErrLockKeyLost, ErrClosed or ErrWrongCluster. It
// is nil while the lock is held, and if Unlock came first.
func (l *Lock) Err() error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if !l.core.Ended(l.client.now()) && l.held.Err() != nil {
		return ErrClosed
	}
	if failed, ok := errors.AsType[*core.Error](l.core.Err()); ok {
		return l.client.errorOf(failed, nil)
	}
	return l.core.Err()
}

// ValidUntil returns when the lock is lost unless its lease is renewed first. Each renewal moves
// that time forward. Work that needs time to stop should begin to stop early enough before it.
func (l *Lock) ValidUntil() time.Time {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.client.start.Add(time.Duration(l.core.ValidUntil() - 1))
}

// Token returns the fencing token. Each holder of a lock has a higher token than all earlier
// holders, even after the cluster has been restored from a backup.
func (l *Lock) Token() uint64 { return l.core.Token() }

// Lost returns a channel that is closed when the lock is lost or may be lost, and also by Unlock.
// Err returns the reason.
func (l *Lock) Lost() <-chan struct{} { return l.held.Done() }

// Guard returns an item that makes a batch, or a transaction through Tx.Require, fail unless this
// client still holds the lock. It is cheapest if the other keys are in the lock's partition; in a
// cluster with key tags, these are the keys with the tag {name}.
func (l *Lock) Guard() Item { return l.core.Guard() }

// Unlock releases the lock to the next client. If it fails, the lock is released when its TTL
// expires. Call Unlock for a lost lock too, once the work has stopped, because its key may still
// block the queue.
func (l *Lock) Unlock(ctx context.Context) error {
	l.mu.Lock()
	op, needed := l.core.Leave()
	l.mu.Unlock()
	l.lose()
	if !needed {
		return nil
	}
	_, err := l.client.Do(ctx, op)
	return err
}

// Holder returns the LockOptions.Value and the fencing token of the client that holds the named
// lock. The token is 0 if the lock is free.
func (c *Client) Holder(ctx context.Context, name string) (value []byte, token uint64, err error) {
	if name == "" {
		return nil, 0, errNoName
	}
	for read := core.NewHolderRead(name); ; {
		res, err := c.Do(ctx, read.Op())
		if err != nil {
			return nil, 0, err
		}
		if read.Done(&res) {
			value, token = read.Holder()
			return value, token, nil
		}
	}
}
