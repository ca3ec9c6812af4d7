package clients

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"strconv"
	"sync"
	"time"

	"github.com/holdfastdb/holdfast/checker/history"
	"github.com/holdfastdb/holdfast/internal/sleep"
	"github.com/holdfastdb/holdfast/kv/client"
	"github.com/holdfastdb/holdfast/testsuite/plan"
	"github.com/holdfastdb/holdfast/testsuite/sim/workload/locks"
)

// lockDriver runs clients that acquire distributed locks until healing, and once more afterwards.
type lockDriver struct {
	*Run
	clients []*lockClient
}

// lockClient is a dedicated client that acquires one lock repeatedly.
type lockClient struct {
	locks.Client
	*actor
	random *rand.Rand
	// holding is the latest acquisition.
	holding *holding
	// acquisitions counts how often the client got the lock.
	acquisitions int
}

func newLocks(r *Run) driver {
	d := &lockDriver{Run: r}
	for i, spec := range locks.Workload.Of(r.plan) {
		spec.TTL = max(spec.TTL, time.Second) // the Go client accepts no shorter TTL
		d.clients = append(d.clients, &lockClient{Client: spec, actor: r.actor(r.plan.FirstClient(locks.Workload) + i), random: r.stream("locks", i)})
	}
	return d
}

func (d *lockDriver) start() {
	for i, l := range d.clients {
		d.planned.Go(func() {
			ctx, cancel := context.WithDeadline(d.ctx, d.began.Add(d.scaled(d.plan.HealAt)))
			defer cancel()
			if !d.until(l.At) {
				return
			}
			if l.Keys > 0 {
				var keeping sync.WaitGroup
				keeping.Go(func() { l.keepKeys(ctx, d.stream("leased keys", i)) })
				defer keeping.Wait()
			}
			for ctx.Err() == nil {
				pause := minLockPause + d.scaled(l.Pause)
				if l.acquire(ctx, false) != nil {
					pause += lockFailurePause
				}
				sleep.For(ctx, pause)
			}
		})
	}
}

// minLockPause precedes every attempt, and lockFailurePause is added after a failed one.
const (
	minLockPause     = 30 * time.Millisecond
	lockFailurePause = 300 * time.Millisecond
)

// finish makes each client acquire its lock one last time.
func (d *lockDriver) finish(ctx context.Context) error {
	return inParallel(d.clients, func(l *lockClient) error {
		return insist(ctx, fmt.Sprintf("client %d's last acquisition of lock %q", l.number, l.Name), func(int) error {
			return unlessTooOld(l.acquire(ctx, true))
		})
	})
}

func (l *lockClient) wrong(aspect, format string, args ...any) {
	l.run.violate(locks.Oracle, aspect, "client %d, lock %q: %s", l.number, l.Name, fmt.Sprintf(format, args...))
}

// acquire waits for the lock, holds it and releases it.
func (l *lockClient) acquire(ctx context.Context, final bool) error {
	waiting, c := ctx, l.client()
	if l.GiveUp > 0 && !final {
		var cancel context.CancelFunc
		waiting, cancel = context.WithTimeout(ctx, l.run.scaled(l.GiveUp))
		defer cancel()
	}
	wait, try := c.Lock, l.Try && !final
	if try {
		wait = c.TryLock
	}
	lock, err := wait(waiting, l.Name, client.LockOptions{
		TTL: l.TTL, Value: []byte(strconv.Itoa(l.number)), OnRetry: func(error) { l.run.count("lock queues joined again", 1) },
	})
	if err != nil {
		permanent := errors.Is(err, client.ErrClosed) || errors.Is(err, client.ErrAccessDenied) || errors.Is(err, client.ErrInvalid)
		if waiting.Err() == nil && !expired(waiting) && !permanent && !(try && errors.Is(err, client.ErrLocked)) {
			l.wrong("gave-up", "it stopped waiting before its deadline: %v", err)
		}
		return err
	}
	l.holding = l.holdingOf(l.Name, lock)
	l.holding.acquired()
	if !final {
		l.hold(ctx, lock)
	}
	l.release(lock)
	return nil
}

// expired reports whether the deadline of ctx has passed, which ctx.Err reports a little later.
func expired(ctx context.Context) bool {
	deadline, has := ctx.Deadline()
	return has && !time.Now().Before(deadline)
}

// hold works under the lock until its time is up or the lock is lost.
func (l *lockClient) hold(ctx context.Context, lock *client.Lock) {
	const minInterval = 40 * time.Millisecond
	holding, cancel := context.WithTimeout(ctx, l.run.scaled(l.Hold))
	defer cancel()
	if until := lock.ValidUntil(); time.Until(until) > l.TTL {
		l.wrong("kept-too-long", "a lock with a TTL of %v is valid for another %v", l.TTL, time.Until(until))
	}
	if value, token, err := l.client().Holder(holding, l.Name); err == nil && lock.Err() == nil {
		if token != lock.Token() || string(value) != strconv.Itoa(l.number) {
			l.wrong("holder", "it holds the lock with token %d, but Holder returns %q with token %d", lock.Token(), value, token)
		}
	}
	l.acquisitions++
	evicted := l.EvictEvery > 0 && l.acquisitions%l.EvictEvery == 0 && sleep.For(holding, plan.Between(l.random, 0, l.run.scaled(l.Hold)))
	if evicted {
		l.evict(lock)
	}
	for {
		var write <-chan time.Time
		if l.WriteEvery > 0 {
			write = time.After(max(l.run.scaled(l.WriteEvery), minInterval))
		}
		select {
		case <-write:
			l.write()
		case <-holding.Done():
			return
		case <-lock.Lost():
			l.run.count("locks lost", 1)
			switch err := lock.Err(); {
			case err == nil:
				l.wrong("lost", "Lost is closed, but Err is nil")
			case errors.Is(err, client.ErrLockKeyLost) && !evicted:
				l.wrong("lost-early", "its key was gone while it could rely on its lease")
			}
			l.write() // the guard decides, whatever the client believes
			return
		}
	}
}

// evict deletes or overwrites the holder's key as an operator would. The next holder may then
// overlap with this one, but the guard must fail.
func (l *lockClient) evict(lock *client.Lock) {
	guard := lock.Guard()
	key := l.attempt(l.run.ctx, client.Op{Kind: client.KindGet, Key: guard.Key})
	if !key.Found {
		return
	}
	l.holding.releasing()
	if got := l.attempt(l.run.ctx, locks.Eviction(l.random, guard, key.Value)); got.outcome == history.OK {
		l.run.count("holders evicted", 1)
		if l.write() {
			l.wrong("unguarded-write", "a write with the guard of token %d succeeded after its key had changed", lock.Token())
		}
	}
}

// release unlocks, after which the guard must fail.
func (l *lockClient) release(lock *client.Lock) {
	l.holding.releasing()
	ctx, cancel := l.context(l.random)
	defer cancel()
	if lock.Unlock(ctx) == nil && l.WriteEvery > 0 && l.random.IntN(4) == 0 && l.write() {
		l.wrong("unguarded-write", "a write with the guard of token %d succeeded after Unlock", lock.Token())
	}
}

// write writes under the lock's guard, and reports whether that succeeded.
func (l *lockClient) write() bool {
	op := l.holding.guardedWrite()
	var got reply
	if l.random.IntN(3) != 0 {
		got = l.do(l.random, op)
	} else {
		got = l.writeInTxn(&op)
	}
	switch {
	case got.ConditionFailed || errors.Is(got.err, client.ErrConditionFailed):
		l.run.count("guarded writes refused", 1)
	case got.outcome == history.OK:
		l.holding.wrote(got.Value)
		return true
	}
	return false
}

// writeInTxn executes the batch of write with Client.Txn.
func (l *lockClient) writeInTxn(op *client.Op) reply {
	ctx, cancel := l.context(l.random)
	defer cancel()
	guard, put := op.Items[1], op.Items[2]
	written := l.enter("Client.Txn", op)
	var previous []byte
	got := l.txn(ctx, func(tx *client.Tx) (err error) {
		if previous, err = tx.Get(put.Key); err != nil {
			return err
		}
		tx.Put(put.Key, put.Value)
		return tx.Require(guard)
	})
	written.leave(&got)
	got.Value = previous
	return got
}

// keepKeys keeps keys alive with Client.Lease until ctx ends. After a loss it takes a new lease.
func (l *lockClient) keepKeys(ctx context.Context, s *rand.Rand) {
	for running := true; running; running = sleep.For(ctx, lockFailurePause) {
		lease, err := l.client().Lease(l.TTL)
		if err != nil {
			l.wrong("lease", "%v", err)
			return
		}
		l.useLease(ctx, s, lease)
		closing, cancel := l.context(s)
		_ = lease.Close(closing) // if it fails, the lease expires
		cancel()
	}
}

// useLease writes keys with a lease, and reads them until the lease is lost.
func (l *lockClient) useLease(ctx context.Context, s *rand.Rand, lease *client.Lease) {
	const readsPerTTL = 5
	var keys [][]byte
	for range l.Keys {
		key := fmt.Appendf(nil, "kept/%x", s.Uint64())
		if _, err := lease.Put(ctx, key, key); err != nil {
			return
		}
		keys = append(keys, key)
	}
	for sleep.For(ctx, l.TTL/readsPerTTL) {
		key := keys[s.IntN(len(keys))]
		got := l.do(s, client.Op{Kind: client.KindGet, Key: key})
		select {
		case <-lease.Lost():
			return
		default:
		}
		if got.outcome != history.OK {
			continue
		}
		l.run.count("keys of held leases read", 1)
		if got.Found {
			continue
		}
		// Lost may be late on a busy machine, but Store looks at the clock itself.
		if _, err := lease.Store(ctx, client.Item{Kind: client.KindPutIfAbsent, Key: key}); err == nil {
			l.wrong("key-gone", "key %q is gone, though its lease is held", key)
		}
		return
	}
}
