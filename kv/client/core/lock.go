package core

import (
	"bytes"
	"errors"
	"fmt"
	"strconv"
	"time"

	"github.com/holdfastdb/holdfast/kv/env"
)

// LockSpec configures a Lock.
type LockSpec struct {
	// Name identifies the lock and must not be empty.
	Name string
	// Value identifies this client to other clients.
	Value []byte
	// Lease configures the lease of the client's key in the queue.
	Lease LeaseSpec
	// Layout is the cluster's mapping from keys to partitions.
	Layout Layout
	// Try makes the lock end with ErrLocked instead of waiting for another client.
	Try bool
}

var (
	// ErrLeaseLost means that a lease has ended because it was not renewed in time, was closed, or
	// was revoked.
	ErrLeaseLost = errors.New("the lease has ended")
	// ErrLockKeyLost means that the client's key in the queue of a lock was deleted or overwritten.
	// Revoking the client's lease deletes the key, too.
	ErrLockKeyLost = errors.New("the lock's key was deleted or overwritten")
	// ErrLocked means that another client holds the lock, or is ahead in its queue.
	ErrLocked = errors.New("the lock is held by another client")
)

// Lock is the state machine that acquires and holds a distributed lock (CORE-24). It returns
// operations to submit to a Core, and consumes their results. Like Core, it is single-threaded and
// deterministic.
//
// Every client that wants the lock writes a key with a lease into the lock's queue, whose keys are
// all in one partition. The version of that key is the client's fencing token, and the client with
// the lowest version holds the lock.
type Lock struct {
	spec  LockSpec
	queue []byte
	lease *Lease
	phase lockPhase
	// key is the client's key in the queue, and token is its version. enqueued is set if the key
	// may exist in the cluster.
	key      []byte
	token    uint64
	enqueued bool
	// step counts the phase changes. Results of operations from an earlier step are ignored.
	step int
	// next is when the phase's next operation is due. busy is set while one is in progress.
	next env.Instant
	busy bool
	// These fields hold the progress of reading the queue. cursor is where the next page starts,
	// and sawSelf is set once the client's own key has been found. previous is the key just ahead
	// of it, with version 0 if there is none.
	cursor   []byte
	sawSelf  bool
	previous Pair
	// watch follows the client's own key and, while it waits, the previous client's key.
	watch *lockWatch
	// abandoned is set if the previous client's lease does not exist. restored is set if the lease
	// of the client that was removed last was missing too, as all leases are after a restore.
	abandoned, restored bool
	err                 error
}

type lockPhase uint8

const (
	// lockJoining writes the client's key.
	lockJoining lockPhase = iota
	// lockReading reads the queue.
	lockReading
	// lockWaiting waits until the previous client's key is gone.
	lockWaiting
	// lockHeld checks that the client's key is still there.
	lockHeld
	lockEnded
)

const (
	// lockProbeTTLs is how many TTLs a client waits before it checks whether the previous client's
	// lease exists at all. In a restored cluster it does not.
	lockProbeTTLs = 2
	// lockRetry is the delay before a failed operation is retried.
	lockRetry = 100 * time.Millisecond
	// lockFirstCheck is when a new holder starts to check its key, so that a lock that is held only
	// briefly costs no further requests.
	lockFirstCheck = 100 * time.Millisecond
)

// lockCall is the tag of an operation of a lock.
type lockCall struct {
	step int
	// watches is set for an operation of the watcher. tag is the watcher's or the lease's own tag.
	watches bool
	tag     any
}

// NewLock returns a Lock that is about to join the queue.
func NewLock(spec LockSpec) *Lock {
	l := &Lock{spec: spec, queue: QueueOf(spec.Name), lease: NewLease(spec.Lease)}
	l.key = l.queueKey(fmt.Sprintf("%016x", spec.Lease.ID))
	return l
}

// QueueOf returns the prefix of the keys in a lock's queue. These keys are all in the prefix's own
// partition, so a scan should also pass the prefix as Op.Key.
func QueueOf(name string) []byte { return fmt.Appendf(nil, "lock/{%s}/", name) }

// InQueue reports whether a key belongs to the queue with the given prefix. The prefix alone does
// not decide that: the keys of the lock "a}/b" also begin with the prefix of the lock "a".
func InQueue(queue, key []byte) bool {
	member, found := bytes.CutPrefix(key, queue)
	return found && !bytes.Contains(member, []byte("}/"))
}

func (l *Lock) queueKey(member string) []byte {
	return l.spec.Layout.Near(append(bytes.Clone(l.queue), member...), l.queue)
}

// Near returns a key that is in the same partition as other. This is key itself if possible, as
// when both have the same tag, and otherwise key with a suffix.
func (l Layout) Near(key, other []byte) []byte {
	if l.table.partitions == 0 {
		return key
	}
	at, end := l.table.partitionOf(other), len(key)
	for n := uint64(0); l.table.partitionOf(key) != at; n++ {
		key = strconv.AppendUint(append(key[:end:end], '.'), n, 36)
	}
	return key
}

// Held reports whether the client certainly holds the lock. A Lock that has been lost is never held
// again.
func (l *Lock) Held(now env.Instant) bool { return !l.Ended(now) && l.phase == lockHeld }

// Ended reports whether the lock was lost or released, or could not be acquired.
func (l *Lock) Ended(now env.Instant) bool {
	if l.phase != lockEnded && l.lease.Ended(now) {
		l.fail(ErrLeaseLost)
	}
	return l.phase == lockEnded
}

// Err returns why the lock has ended: an *Error, ErrLeaseLost, ErrLockKeyLost or ErrLocked. It
// returns nil if Leave was called first.
func (l *Lock) Err() error { return l.err }

// Blocked reports whether the client has found another client ahead of it in the queue.
func (l *Lock) Blocked() bool { return l.phase == lockWaiting }

// ValidUntil returns when the lock ends unless its lease is renewed. The cluster does not expire
// the lease before then.
func (l *Lock) ValidUntil() env.Instant { return l.lease.end() }

// CanRequeue reports whether a client whose wait for a lock ended with err should join the queue
// again, with a new Lock and lease. That is the case after an outage, or if its key was removed.
func CanRequeue(err error) bool {
	if failed, ok := errors.AsType[*Error](err); ok {
		return !failed.permanent()
	}
	return errors.Is(err, ErrLeaseLost) || errors.Is(err, ErrLockKeyLost)
}

// Token returns the fencing token. Each holder has a higher token than all earlier holders.
func (l *Lock) Token() uint64 { return l.token }

// Guard returns an item that makes a batch fail unless the client still holds the lock.
func (l *Lock) Guard() Item { return Item{Kind: RequireVersion, Key: l.key, ExpectVersion: l.token} }

// Deadline returns the latest time at which Ops must be called again.
func (l *Lock) Deadline() env.Instant {
	if l.busy || l.phase == lockEnded {
		return l.lease.Deadline()
	}
	return min(l.next, l.lease.Deadline())
}

// Ops returns the operations to submit now. Pass the Tag of each to Done along with its result.
func (l *Lock) Ops(now env.Instant) []Op {
	if l.Ended(now) {
		return nil
	}
	ops := l.lease.Ops(now)
	if !l.busy && now >= l.next {
		if l.phase == lockHeld && l.watch == nil {
			l.watch = newLockWatch(l.key, l.token, nil)
		}
		l.busy = true
		op := l.nextOp(now)
		op.Tag = &lockCall{step: l.step, tag: op.Tag}
		ops = append(ops, op)
	}
	if l.watch != nil {
		for _, op := range l.watch.Ops() {
			op.Tag = &lockCall{step: l.step, watches: true, tag: op.Tag}
			ops = append(ops, op)
		}
	}
	return ops
}

// nextOp returns the next operation of the phase.
func (l *Lock) nextOp(now env.Instant) Op {
	switch {
	case l.phase == lockJoining:
		l.enqueued = true
		value := fmt.Appendf(nil, "%016x %s", l.spec.Lease.ID, l.spec.Value)
		op := l.lease.Store(now, Item{Kind: PutIfAbsent, Key: l.key, Value: value})
		op.Deadline = now.Add(l.spec.Lease.TTL)
		return op
	case l.phase == lockReading:
		return Op{Kind: Scan, Prefix: l.queue, Key: l.queue, Cursor: l.cursor}
	case l.phase == lockHeld:
		// The watch is quicker, but it may be waiting on a node that was cut off.
		return Op{Kind: Get, Key: l.key}
	case l.abandoned:
		return Op{Kind: Batch, Items: []Item{
			{Kind: RequireVersion, Key: l.previous.Key, ExpectVersion: l.previous.Version}, {Kind: Delete, Key: l.previous.Key},
		}}
	default: // This batch fails if the previous client's lease is missing, and leaves no key.
		probe := l.queueKey("probe")
		return Op{Kind: Batch, Items: []Item{{Kind: Put, Key: probe, Lease: leaseOf(l.previous.Value)}, {Kind: Delete, Key: probe}}}
	}
}

// leaseOf returns the lease ID in the value of a queue key, or 0 if the value has none.
func leaseOf(value []byte) uint64 {
	text, _, _ := bytes.Cut(value, []byte(" "))
	if id, err := strconv.ParseUint(string(text), 16, 64); err == nil && id>>63 == 1 {
		return id
	}
	return 0
}

// Done consumes the result of an operation. If the outcome was not OK, r is nil and err is the
// reason.
func (l *Lock) Done(now env.Instant, tag any, r *Result, err *Error) {
	c, ours := tag.(*lockCall)
	if !ours {
		l.lease.Done(now, tag, r, err)
		return
	}
	if l.phase == lockJoining {
		l.lease.Done(now, c.tag, r, err)
	}
	switch {
	case c.step != l.step:
	case l.phase == lockJoining && r != nil && r.ConditionFailed:
		l.fail(fmt.Errorf("%w: the cluster did not grant it (%s)", ErrLeaseLost, r.Message))
	case l.Ended(now):
	case r == nil:
		l.failed(now, c, err)
	case c.watches:
		l.watched(now, c.tag, r)
	default:
		l.busy = false
		l.succeeded(now, r)
	}
}

// failed handles an operation whose outcome was not OK.
func (l *Lock) failed(now env.Instant, c *lockCall, err *Error) {
	switch {
	case l.phase == lockHeld && err.Reason != ReasonWrongCluster:
		// A failed check says nothing about the key. If the failure lasts, the lease ends.
		l.enter(lockHeld, now.Add(l.checkInterval()))
	case l.phase == lockJoining || err.permanent():
		l.enqueued = l.enqueued && (l.phase != lockJoining || err.Outcome != Failed)
		l.fail(err)
	case c.watches:
		l.enter(lockReading, now.Add(lockRetry))
	default:
		l.busy, l.next = false, now.Add(lockRetry)
	}
}

// permanent reports whether further operations of this client will fail, too.
func (e *Error) permanent() bool {
	switch e.Reason {
	case ReasonInvalid, ReasonClosed, ReasonWrongCluster, ReasonRefused:
		return true
	}
	return false
}

// succeeded handles the result of the phase's operation.
func (l *Lock) succeeded(now env.Instant, r *Result) {
	switch {
	case l.phase == lockJoining:
		l.token = r.Items[1].Version
		l.enter(lockReading, now)
	case l.phase == lockReading:
		l.read(now, r)
	case l.phase == lockHeld && (!r.Found || r.Version != l.token):
		l.fail(ErrLockKeyLost)
	case l.phase == lockHeld:
		l.next = now.Add(l.checkInterval())
	case !l.abandoned && r.ConditionFailed:
		l.abandoned, l.restored = true, true
	case l.spec.Try && l.abandoned:
		l.enter(lockReading, now)
	case l.spec.Try:
		l.fail(ErrLocked)
	default:
		l.restored = l.restored && l.abandoned
		l.wait(now)
	}
}

// checkInterval is how often a holder reads its key.
func (l *Lock) checkInterval() time.Duration { return l.spec.Lease.TTL / renewals }

// wait schedules the next check of the previous client's lease.
func (l *Lock) wait(now env.Instant) {
	l.next = now.Add(lockProbeTTLs * l.spec.Lease.TTL)
	l.abandoned = leaseOf(l.previous.Value) == 0 // without a lease, the key will never expire
}

// read handles a page of the queue. The pages are not a consistent snapshot, but that is safe:
// every key ahead of the client's own was written earlier, and never reappears once it is gone.
func (l *Lock) read(now env.Instant, r *Result) {
	for _, p := range r.Pairs {
		if !InQueue(l.queue, p.Key) {
			continue
		}
		l.sawSelf = l.sawSelf || p.Version == l.token
		if p.Version < l.token && p.Version > l.previous.Version {
			l.previous = p
		}
	}
	switch l.cursor = r.Cursor; {
	case l.cursor != nil:
	case !l.sawSelf:
		l.fail(ErrLockKeyLost)
	case l.previous.Version == 0:
		l.enter(lockHeld, now.Add(lockFirstCheck))
	default:
		l.enter(lockWaiting, now)
		if l.wait(now); l.restored || l.spec.Try {
			l.next = now
		}
		if !l.spec.Try {
			l.watch = newLockWatch(l.key, l.token, l.previous.Key)
		}
	}
}

// watched handles the result of a watch operation. When the previous client's key is gone, the
// client reads the queue again, because other clients may still be ahead of it.
func (l *Lock) watched(now env.Instant, tag any, r *Result) {
	switch err := l.watch.update(tag, r); {
	case err != nil:
		l.fail(err)
	case l.watch.previousGone:
		l.enter(lockReading, now)
	default:
		// Overwriting a key moves it to the end of the queue, but its owner may still be working.
		// The client keeps waiting until the owner removes the key, or the owner's lease ends.
		l.previous.Version = max(l.previous.Version, l.watch.previousVersion)
	}
}

// enter starts a phase whose first operation is due at next.
func (l *Lock) enter(phase lockPhase, next env.Instant) {
	l.phase, l.next, l.busy, l.watch = phase, next, false, nil
	l.step++
	if phase == lockReading {
		l.cursor, l.sawSelf, l.previous = nil, false, Pair{}
	}
}

func (l *Lock) fail(err error) {
	l.enter(lockEnded, env.Never)
	l.err = err
}

// Leave releases the lock, or gives up the place in the queue. It returns the operation that does
// so in the cluster. needed is false if the client's key certainly was never written.
func (l *Lock) Leave() (op Op, needed bool) {
	l.enter(lockEnded, env.Never)
	return Op{Kind: Batch, Items: []Item{{Kind: Delete, Key: l.key}, {Kind: EndLease, Key: l.key, Lease: l.spec.Lease.ID}}}, l.enqueued
}
