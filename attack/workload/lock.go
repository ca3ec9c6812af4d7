package workload

import (
	"cmp"
	"context"
	"fmt"
	"strconv"
	"sync"
	"time"

	"github.com/holdfastdb/holdfast/attack/driver"
	"github.com/holdfastdb/holdfast/checker/history"
	"github.com/holdfastdb/holdfast/internal/sleep"
)

// The operations on the counter that a lock protects. The workload performs them itself.
const (
	counterRead  driver.Kind = "read counter of"
	counterWrite driver.Kind = "write counter of"
)

// releaseAttempts is how often a client tries to release a lock before it relies on its expiry.
const releaseAttempts = 3

// lock increments a counter in the workload's own memory while it holds a lock.
type lock struct {
	base
	hold time.Duration

	mu        sync.Mutex
	resources map[string]*resource
	held      map[int]*heldLock
}

// resource is the counter that one lock protects.
type resource struct {
	value int64
	// token is the highest fencing token that the resource has seen.
	token int64
}

// heldLock is the lock that a client holds or may hold. Only that client uses it.
type heldLock struct {
	key string
	// attempts is the number of releases that are left, or 0 if the client holds no lock.
	attempts int
}

func newLock(o Options) Workload {
	return &lock{
		base:      newBase(o, newKeyring(&o, "m", 1, 0)),
		hold:      cmp.Or(o.Hold, vary(&o, "hold", DefaultHold, DefaultHold/10, 5*DefaultHold)),
		resources: map[string]*resource{}, held: map[int]*heldLock{},
	}
}

// Probe acquires a new lock each time, since nothing releases the lock of a probe.
func (w *lock) Probe() driver.Op {
	return driver.Op{Kind: driver.Acquire, Key: probeKey + "-" + w.keys.value()}
}

func (w *lock) heldBy(s Session) *heldLock {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.held[s.Client()] == nil {
		w.held[s.Client()] = &heldLock{}
	}
	return w.held[s.Client()]
}

func (w *lock) Step(ctx context.Context, s Session) {
	if held := w.heldBy(s); held.attempts > 0 {
		w.release(ctx, s, held)
	} else {
		w.increment(ctx, s, held)
	}
}

// increment tries to increment a counter under its lock. It returns the entry of the acquire.
func (w *lock) increment(ctx context.Context, s Session, held *heldLock) Entry {
	key := w.keys.pick(s.Rand()).name
	e := s.Do(ctx, driver.Op{Kind: driver.Acquire, Key: key})
	if acquired(&e) {
		w.criticalSection(ctx, s, key, e.Result.Token)
	}
	if acquired(&e) || e.Outcome == history.Unknown {
		*held = heldLock{key, releaseAttempts}
		w.release(ctx, s, held)
	}
	return e
}

func acquired(e *Entry) bool {
	return e.Op.Kind == driver.Acquire && e.Outcome == history.OK && e.Result.Applied
}

// release leaves the lock to a later call if ctx has ended.
func (w *lock) release(ctx context.Context, s Session, held *heldLock) {
	if ctx.Err() != nil {
		return
	}
	if e := s.Do(ctx, driver.Op{Kind: driver.Release, Key: held.key}); e.Outcome == history.OK {
		held.attempts = 0
	} else if ctx.Err() == nil {
		held.attempts--
	}
}

func (w *lock) criticalSection(ctx context.Context, s Session, key string, token int64) {
	var value int64
	access := func(op driver.Op, perform func(*resource) driver.Result) {
		s.Note(op, func() driver.Result {
			w.mu.Lock()
			defer w.mu.Unlock()
			if w.resources[key] == nil {
				w.resources[key] = &resource{}
			}
			return perform(w.resources[key])
		})
	}
	access(driver.Op{Kind: counterRead, Key: key}, func(r *resource) driver.Result {
		value, r.token = r.value, max(r.token, token)
		return driver.Result{Found: true, Value: strconv.FormatInt(value, 10)}
	})
	if w.mix.next().choosesInvalid(s, invalidShare) {
		s.Spoil(ctx, driver.Op{Kind: driver.Release, Key: key}) // The client must still hold the lock.
	}
	s.Critical(ctx)
	sleep.For(ctx, w.hold/2+time.Duration(s.Rand().Int64N(int64(w.hold))))
	access(driver.Op{Kind: counterWrite, Key: key, Value: strconv.FormatInt(value+1, 10)}, func(r *resource) driver.Result {
		if w.options.Expect == Fenced && token < r.token {
			return driver.Result{}
		}
		r.value = value + 1
		return driver.Result{Applied: true}
	})
}

// Final shows that each client can still acquire a lock.
func (w *lock) Final(ctx context.Context, s Session) error {
	held, last := w.heldBy(s), ""
	for b := (backoff{}); ; {
		if held.attempts > 0 {
			w.release(ctx, s, held)
		}
		if held.attempts == 0 {
			e := w.increment(ctx, s, held)
			if acquired(&e) {
				return nil
			}
			if last == "" || ctx.Err() == nil {
				last = Describe(&e)
			}
		}
		if !b.wait(ctx) {
			return fmt.Errorf("no lock could be acquired: %s", cmp.Or(last, "the release of the previous lock did not succeed"))
		}
	}
}
