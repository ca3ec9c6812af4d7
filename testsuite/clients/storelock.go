package clients

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/holdfastdb/holdfast/checker/history"
	"github.com/holdfastdb/holdfast/internal/sleep"
	"github.com/holdfastdb/holdfast/kv/client"
	"github.com/holdfastdb/holdfast/kv/client/core"
	"github.com/holdfastdb/holdfast/kv/kvpb/storepb"
	"github.com/holdfastdb/holdfast/testsuite/plan"
	"github.com/holdfastdb/holdfast/testsuite/sim/workload/locks"
)

// claim consists of the calls of Store.Lock with which a lease asks for one acquisition. They may
// overlap, and go to any nodes.
type claim struct {
	lease *storeLease
	name  string

	mu sync.Mutex
	// holding is set once a call has acquired the lock, and former is then an earlier holder or
	// nil.
	holding, former *holding
	// unknown is set if a call may still take effect.
	unknown bool
}

func (c *claim) wrong(aspect, format string, args ...any) {
	c.lease.run.violate(locks.Oracle, aspect, "client %d, lock %q, lease %s: %s", c.lease.number, c.name, c.lease, fmt.Sprintf(format, args...))
}

var errNotAcquired = errors.New("the lock was not acquired")

// call calls Lock once, and returns nil if it has the lock.
func (c *claim) call(s *rand.Rand, wait time.Duration) error {
	l := c.lease
	c.mu.Lock()
	before := c.holding
	c.mu.Unlock()
	called := l.run.tick()
	in := &storepb.LockRequest{Name: c.name, Lease: l.String(), WaitMs: uint64(millis(wait)), Value: []byte(l.String())}
	out, got := callAnyNode(l.actor, s, storepb.StoreClient.Lock, in)
	got.ConditionFailed = !out.GetAcquired()
	l.used("Lock", called, &got)
	c.mu.Lock()
	defer c.mu.Unlock()
	c.unknown = c.unknown || got.outcome == history.Unknown
	switch {
	case status.Code(got.err) == codes.AlreadyExists:
		c.wrong("repeated", "a repeated call was refused: %v", got.err)
	case got.err != nil:
	case !out.Acquired:
		if before != nil && l.certain() {
			c.wrong("repeated", "it holds the lock with token %d, but a repeated call did not acquire it", before.token)
		}
		return errNotAcquired
	case c.holding == nil:
		guard := client.Item{Kind: client.KindRequireVersion, Key: out.Guard.GetKey(), ExpectVersion: out.Guard.GetVersion()}
		c.holding = &holding{l.actor, c.name, out.FencingToken, guard, l.certain}
		c.former = c.holding.acquired()
		l.run.count("locks taken through Store", 1)
	case out.FencingToken != c.holding.token || string(out.Guard.GetKey()) != string(c.holding.guard.Key):
		c.wrong("repeated", "one call returned token %d, and another %v", c.holding.token, out)
	default:
		l.run.count("repeated calls of Lock that kept their token", 1)
	}
	return got.err
}

// settle passes the result of the calls to the lease, after all of them have returned.
func (c *claim) settle() {
	l := c.lease
	l.inDoubt = l.inDoubt || c.unknown
	if c.holding != nil {
		l.held = append(l.held, c.holding)
	}
}

// lock tries to acquire a lock that the lease does not hold. It repeats the call after an error,
// and sometimes as if the response was lost or late.
func (l *storeLease) lock(s *rand.Rand, name string, wait time.Duration) (*holding, error) {
	const attempts = 3
	c := &claim{lease: l, name: name}
	var twin sync.WaitGroup
	if s := fork(s); wait > 0 && s.IntN(3) == 0 {
		twin.Go(func() {
			sleep.For(l.run.ctx, plan.Between(s, 0, 4*l.run.writeTime()))
			_ = c.call(s, plan.Pick(s, 0, wait/4, wait)) // the claim has the result
		})
	}
	err := c.call(s, wait)
	for i := 1; i < attempts && l.end() == "" && (err == nil && s.IntN(2) == 0 || err != nil && err != errNotAcquired); i++ {
		err = c.call(s, wait)
	}
	twin.Wait()
	c.settle()
	switch {
	case c.holding != nil:
		return c.holding, l.requireSuccession(s, c)
	case err != errNotAcquired || l.inDoubt:
		return nil, err
	}
	if released, _ := l.unlock(s, name, 0); released {
		c.wrong("still-queued", "Lock did not acquire the lock, but Unlock found the lease in the queue")
	}
	l.run.count("calls of Lock that gave up", 1)
	return nil, errNotAcquired
}

// requireSuccession requires that the guard of an earlier holder no longer holds.
func (l *storeLease) requireSuccession(s *rand.Rand, c *claim) error {
	if c.former == nil {
		return nil
	}
	holds, err := l.guardHolds(s, c.former.guard)
	if holds {
		c.wrong("two-guards", "it got the lock with token %d, but the guard of token %d still holds", c.holding.token, c.former.token)
	}
	return err
}

// privatePrefix begins the names of locks that only one lease holder uses.
const privatePrefix = "private-"

func privateLock(s *rand.Rand) string { return fmt.Sprintf("%s%x", privatePrefix, s.Uint32()) }

// lockAlone acquires a lock that nobody else wants, and keeps it.
func (l *storeLease) lockAlone(s *rand.Rand) error {
	name := privateLock(s)
	_, err := l.lock(s, name, 0)
	if err == errNotAcquired && l.certain() && !l.inDoubt {
		l.run.violate(locks.Oracle, "refused", "client %d did not get lock %q, which nobody else uses", l.number, name)
	}
	return err
}

// lockAfterRival waits for a lock that the Go client holds. It repeats the call while the first one
// is still waiting, which must not cost the lease its place, even if the first call then gives up.
func (l *storeLease) lockAfterRival(s *rand.Rand) error {
	ctx, cancel := context.WithTimeout(l.run.ctx, l.config.RequestTimeout)
	defer cancel()
	c := &claim{lease: l, name: privateLock(s)}
	lock, err := l.client().TryLock(ctx, c.name, client.LockOptions{TTL: time.Second})
	if err != nil {
		return err
	}
	rival := l.holdingOf(c.name, lock)
	rival.acquired()
	var firstCall, secondCall sync.WaitGroup
	var errs [2]error
	var place uint64
	first, second, pause := fork(s), fork(s), retryPause+4*l.run.writeTime()
	givesUp, wait := first.IntN(2) == 0, l.config.RequestTimeout
	if givesUp {
		wait = min(wait, 3*pause)
	}
	firstCall.Go(func() { errs[0] = c.call(first, wait) })
	if sleep.For(ctx, pause) {
		place = l.placeIn(ctx, c.name, rival.token)
	}
	secondCall.Go(func() { errs[1] = c.call(second, l.config.RequestTimeout) })
	sleep.For(ctx, pause)
	gaveUpWhileWaiting := false
	if givesUp {
		firstCall.Wait()
		gaveUpWhileWaiting = errs[0] == errNotAcquired && place != 0 && rival.certain()
	}
	rival.releasing()
	_ = lock.Unlock(ctx) // if it fails, the lock expires
	firstCall.Wait()
	secondCall.Wait()
	c.settle()
	if errs[0] == nil && place != 0 {
		l.run.count("places in a queue compared after a repeated Lock", 1)
		if c.holding.token != place {
			c.wrong("place", "it waited with version %d, but got token %d after a repeated call", place, c.holding.token)
		}
	}
	if gaveUpWhileWaiting && status.Code(errs[1]) == codes.Aborted && !l.inDoubt && l.certain() {
		c.wrong("place", "a repeated call lost its place when the first call gave up: %v", errs[1])
	}
	if givesUp && errs[0] == errNotAcquired {
		errs[0] = nil
	}
	if err := errors.Join(errs[:]...); err != nil {
		return err
	}
	return errors.Join(l.requireSuccession(s, c), l.release(s, c.holding))
}

// placeIn returns the version of the only key behind the holder in the queue of a lock, or 0.
func (l *storeLease) placeIn(ctx context.Context, name string, holder uint64) uint64 {
	queue := core.QueueOf(name)
	got := l.attempt(ctx, client.Op{Kind: client.KindScan, Prefix: queue, Key: queue})
	if waiters := slices.DeleteFunc(got.Pairs, func(p client.Pair) bool { return p.Version == holder }); len(waiters) == 1 {
		return waiters[0].Version
	}
	return 0
}

func (l *storeLease) unlock(s *rand.Rand, name string, token uint64) (released bool, err error) {
	out, got := callAnyNode(l.actor, s, storepb.StoreClient.Unlock, &storepb.UnlockRequest{Name: name, Lease: l.String(), FencingToken: token})
	l.inDoubt = l.inDoubt || got.outcome == history.Unknown
	return out.GetReleased(), got.err
}

// useLock requires that a lock which the lease holds is in force.
func (l *storeLease) useLock(s *rand.Rand, h *holding) error {
	if s.IntN(2) == 0 {
		if released, _ := l.unlock(s, h.name, h.token-1); released {
			h.wrong("stale-unlock", "Unlock with an earlier token released the lock")
		}
	}
	out, got := callAnyNode(l.actor, s, storepb.StoreClient.GetLock, &storepb.GetLockRequest{Name: h.name})
	if got.err != nil {
		return got.err
	}
	if (!out.Held || out.FencingToken != h.token || string(out.Value) != l.String()) && l.certain() {
		h.wrong("holder", "lease %s holds the lock, but GetLock returns %v", l, out)
	}
	switch got = l.do(s, h.guardedWrite()); {
	case got.ConditionFailed:
		l.sawLoss(fmt.Sprintf("the guard of lock %q failed", h.name))
	case got.err == nil:
		h.wrote(got.Value)
	}
	return got.err
}

// release unlocks, after which the guard must fail.
func (l *storeLease) release(s *rand.Rand, h *holding) error {
	h.releasing()
	l.held = slices.DeleteFunc(l.held, func(other *holding) bool { return other == h })
	released, err := l.unlock(s, h.name, plan.Pick(s, 0, h.token))
	if err != nil {
		l.inDoubt = true // it may still hold the lock
		return err
	}
	if !released {
		l.sawLoss(fmt.Sprintf("Unlock did not release lock %q", h.name))
		return nil
	}
	holds, err := l.guardHolds(s, h.guard)
	if holds {
		h.wrong("unguarded-write", "its guard holds after Unlock")
	}
	return err
}

// requireUnlocked requires that a lease whose end was reported holds no lock.
func (l *storeLease) requireUnlocked(s *rand.Rand) (err error) {
	for _, h := range l.held {
		called, holds := l.run.tick(), false
		if s.IntN(2) == 0 {
			holds, err = l.guardHolds(s, h.guard)
		} else {
			out, got := callAnyNode(l.actor, s, storepb.StoreClient.GetLock, &storepb.GetLockRequest{Name: h.name})
			holds, err = out.GetHeld() && out.FencingToken == h.token, got.err
		}
		if err != nil {
			return err
		}
		if holds {
			l.sawAlive(called, "outlived", fmt.Sprintf("lock %q was held with token %d", h.name, h.token))
		}
	}
	return nil
}
