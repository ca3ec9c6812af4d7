package core

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"strconv"
	"time"

	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/kvpb"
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
	// Lookahead is how many of the keys ahead of it a waiter follows. The default is 3.
	Lookahead int
	// Key, if set, is the client's key in the queue, and means that the lease is borrowed: it
	// already exists in the queue's partition, and the Lock neither renews nor ends it. Lease.TTL
	// then only sets the Lock's timeouts, and Held only says that the key was first in the queue.
	Key []byte
	// Token, if set together with Key, is the version with which that key is already in the queue.
	Token uint64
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

// placeLostError ends a waiter whose key was removed. It is both ErrLockKeyLost and ErrLeaseLost,
// because programs take either as the sign to join the queue again.
type placeLostError struct{}

func (placeLostError) Error() string { return ErrLockKeyLost.Error() }

func (placeLostError) Unwrap() []error { return []error{ErrLockKeyLost, ErrLeaseLost} }

// QueueValue returns the value of a client's key in the queue of a lock.
func QueueValue(lease uint64, value []byte) []byte { return fmt.Appendf(nil, "%016x %s", lease, value) }

// Lock is the state machine that acquires and holds a distributed lock (CORE-24). It returns
// operations to submit to a Core, and consumes their results. Like Core, it is single-threaded and
// deterministic.
//
// Every client that wants the lock writes a key with a lease into the lock's queue, whose keys are
// all in one partition. The version of that key is the client's fencing token, and the client with
// the lowest version holds the lock.
//
// The response to that write already has the client's place: the few keys just ahead of it, and
// whether there are more. A waiter watches these keys. If they were all, it holds the lock as soon
// as they are gone. So an uncontended lock takes one round trip, a hand-over takes the holder's
// delete and one watch event, and neither depends on the length of the queue.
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
	// step changes with the phase and with the previous client. Results of the phase's operations
	// from an earlier step are ignored.
	step int
	// next is when the phase's next operation is due. busy is set while one is in progress.
	next env.Instant
	busy bool
	// read is set while the client reads its place. watch is nil until it has a place. Both run
	// alongside the phase's operations, and results of an earlier read or watch are ignored.
	read  *placeRead
	watch *lockWatch
	// previous is the key just ahead of a waiter, or nil if the waiter knows none.
	previous *kvpb.LockWaiter
	// abandoned is set if the previous client's lease does not exist. restored is set if the lease
	// of the client that was removed last was missing too, as all leases are after a restore.
	abandoned, restored bool
	err                 error
}

type lockPhase uint8

const (
	// lockJoining writes the client's key.
	lockJoining lockPhase = iota
	// lockWaiting waits until the keys ahead are gone, and checks the previous client's lease.
	lockWaiting
	// lockHeld checks that the client's key is still there.
	lockHeld
	lockEnded
)

const (
	// defaultLookahead leaves a waiter two hand-overs to learn that it knows all keys ahead of it.
	// Each release notifies this many waiters.
	defaultLookahead = 3
	// lockProbeTTLs is how many TTLs a client waits before it checks whether the previous client's
	// lease exists at all. In a restored cluster it does not.
	lockProbeTTLs = 2
	// lockRetry is the delay before a failed operation is retried.
	lockRetry = 100 * time.Millisecond
	// lockFirstCheck is when a new holder starts to check its key, so that a lock that is held only
	// briefly costs no further requests.
	lockFirstCheck = 100 * time.Millisecond
)

// lockCall is the tag of an operation of a phase.
type lockCall struct {
	step int
	// tag is the lease's own tag of the operation that joins the queue.
	tag any
}

// NewLock returns a Lock that is about to join the queue.
func NewLock(spec LockSpec) *Lock {
	l := &Lock{spec: spec, queue: QueueOf(spec.Name), lease: NewLease(spec.Lease)}
	l.key = spec.Key
	if !l.borrowed() {
		l.key = l.queueKey(fmt.Sprintf("%016x", spec.Lease.ID))
	} else if spec.Token != 0 {
		l.token, l.enqueued = spec.Token, true
		l.enter(lockWaiting, env.Never)
		l.startRead(1) // at once
	}
	return l
}

func (l *Lock) borrowed() bool { return l.spec.Key != nil }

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

// KeyOfEachPartition returns one key for each partition, by which to send it an operation on a
// lease.
func (l Layout) KeyOfEachPartition() [][]byte {
	keys := make([][]byte, max(l.table.partitions, 1))
	for n, missing := uint64(0), len(keys); missing > 0; n++ {
		key := strconv.AppendUint([]byte("lease-"), n, 10)
		if at := max(l.PartitionOf(key)-1, 0); keys[at] == nil {
			keys[at] = key
			missing--
		}
	}
	return keys
}

// ClusterID returns the ID of the cluster, or 0 if it has none. A cluster that was restored or
// recovered has another ID than the original.
func (l Layout) ClusterID() uint64 { return l.table.cluster }

// SamePartition reports whether two keys are in the same partition.
func (l Layout) SamePartition(a, b []byte) bool {
	return l.table.partitions == 0 || l.table.partitionOf(a) == l.table.partitionOf(b)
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

// Err returns why the lock has ended: an *Error, ErrLeaseLost, ErrLockKeyLost or ErrLocked. For a
// waiter whose key was removed, errors.Is matches both ErrLeaseLost and ErrLockKeyLost. Err returns
// nil if Leave was called first.
func (l *Lock) Err() error { return l.err }

// Blocked reports whether the client has found another client ahead of it in the queue.
func (l *Lock) Blocked() bool { return l.previous != nil }

// ValidUntil returns when the lock ends unless its lease is renewed. The cluster does not expire
// the lease before then.
func (l *Lock) ValidUntil() env.Instant { return l.lease.end() }

// CanRequeue reports whether a client whose wait for a lock ended with err should join the queue
// again, with a new Lock and lease. That is the case after an outage, or if its key was removed.
//
// It is also the case if a node rejected a write after an attempt that got no response. The outcome
// is then unknown, and only a new write either succeeds or is certainly rejected.
func CanRequeue(err error) bool {
	if failed, ok := errors.AsType[*Error](err); ok {
		undecided := failed.Reason == ReasonInvalid && failed.Outcome == Unknown
		return undecided || !failed.permanent()
	}
	return errors.Is(err, ErrLeaseLost) || errors.Is(err, ErrLockKeyLost)
}

// Token returns the fencing token. Each holder has a higher token than all earlier holders.
func (l *Lock) Token() uint64 { return l.token }

// Guard returns an item that makes a batch fail unless the client still holds the lock.
func (l *Lock) Guard() Item { return Item{Kind: RequireVersion, Key: l.key, ExpectVersion: l.token} }

// Deadline returns the latest time at which Ops must be called again.
func (l *Lock) Deadline() env.Instant {
	at := l.lease.Deadline()
	if !l.busy {
		at = min(at, l.next)
	}
	if l.read != nil && !l.read.busy {
		at = min(at, l.read.next)
	}
	if l.watch != nil {
		at = min(at, l.watch.deadline())
	}
	return at
}

// Ops returns the operations to submit now. Pass the Tag of each to Done along with its result.
func (l *Lock) Ops(now env.Instant) []Op {
	if l.Ended(now) {
		return nil
	}
	ops := l.lease.Ops(now)
	if !l.busy && now >= l.next {
		l.busy = true
		op := l.nextOp(now)
		op.Tag = &lockCall{step: l.step, tag: op.Tag}
		ops = append(ops, op)
	}
	if l.read != nil && !l.read.busy && now >= l.read.next {
		ops = append(ops, l.read.op())
	}
	if l.watch != nil && now >= l.watch.deadline() {
		ops = append(ops, l.watch.op())
	}
	return ops
}

// nextOp returns the next operation of the phase.
func (l *Lock) nextOp(now env.Instant) Op {
	switch {
	case l.phase == lockJoining:
		l.enqueued = true
		value := QueueValue(l.spec.Lease.ID, l.spec.Value)
		op := l.lease.Store(now, Item{Kind: PutIfAbsent, Key: l.key, Value: value})
		if l.borrowed() {
			op.Items[0].Kind, op.Items[0].TTL = KeepLease, 0
		}
		op.Deadline, op.Prefix, op.lockQuery = now.Add(l.spec.Lease.TTL), l.queue, l.query()
		return op
	case l.phase == lockHeld:
		// The watch is quicker, but it may be waiting on a node that was cut off.
		return Op{Kind: Get, Key: l.key}
	case l.abandoned:
		return Op{Kind: Batch, Items: []Item{
			{Kind: RequireVersion, Key: l.previous.Key, ExpectVersion: l.previous.Version}, {Kind: Delete, Key: l.previous.Key},
		}}
	default: // This batch fails if the previous client's lease is missing, and leaves no key.
		probe := l.queueKey("probe")
		return Op{Kind: Batch, Items: []Item{{Kind: Put, Key: probe, Lease: l.previous.Lease}, {Kind: Delete, Key: probe}}}
	}
}

// query asks for the client's place.
func (l *Lock) query() *kvpb.LockQuery {
	if l.spec.Try {
		return &kvpb.LockQuery{Key: l.key, Limit: 1}
	}
	return &kvpb.LockQuery{Key: l.key, Limit: uint32(cmp.Or(max(l.spec.Lookahead, 0), defaultLookahead))}
}

// Done consumes the result of an operation. If the outcome was not OK, r is nil and err is the
// reason.
func (l *Lock) Done(now env.Instant, tag any, r *Result, err *Error) {
	switch tag := tag.(type) {
	case *lockCall:
		l.phaseDone(now, tag, r, err)
	case *placeRead:
		if !l.Ended(now) && tag == l.read {
			l.readDone(now, r, err)
		}
	case *lockWatch:
		if !l.Ended(now) && tag == l.watch {
			l.watchDone(now, r, err)
		}
	default:
		l.lease.Done(now, tag, r, err)
	}
}

// phaseDone handles the end of an operation from nextOp.
func (l *Lock) phaseDone(now env.Instant, c *lockCall, r *Result, err *Error) {
	if l.phase == lockJoining && !l.borrowed() {
		l.lease.Done(now, c.tag, r, err)
	}
	switch {
	case c.step != l.step:
	case l.phase == lockJoining && r != nil && r.ConditionFailed:
		l.fail(fmt.Errorf("%w: the cluster did not grant it (%s)", ErrLeaseLost, r.Message))
	case l.Ended(now):
	case r != nil:
		l.busy = false
		l.succeeded(now, r)
	case l.endsWith(err):
		l.enqueued = l.enqueued && (l.phase != lockJoining || err.Outcome != Failed)
		l.fail(err)
	case l.phase == lockHeld:
		l.busy, l.next = false, now.Add(l.checkInterval())
	default:
		l.busy, l.next = false, now.Add(lockRetry)
	}
}

// endsWith reports whether the failure of an operation ends the lock.
func (l *Lock) endsWith(err *Error) bool {
	if l.phase == lockHeld {
		// A failed check says nothing about the key. If the failure lasts, the lease ends.
		return err.Reason == ReasonWrongCluster
	}
	return l.phase == lockJoining || err.permanent()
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
		l.enter(lockWaiting, env.Never)
		if r.lockPlace != nil {
			l.placed(now, r.lockPlace)
		} else {
			l.startRead(now)
		}
	case l.phase == lockHeld && (!r.Found || r.Version != l.token):
		l.fail(ErrLockKeyLost)
	case l.phase == lockHeld:
		l.next = now.Add(l.checkInterval())
		if l.watch.after == 0 {
			l.watch = l.newWatch(&kvpb.LockPlace{Index: r.Index}, now)
		}
	case !l.abandoned && r.ConditionFailed:
		l.abandoned, l.restored = true, true
	case l.spec.Try && l.abandoned:
		l.follow(now, nil)
		l.startRead(now)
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
	l.abandoned = l.previous.Lease == 0 // without a lease, the key will never expire
}

// startRead makes the client read its place at a time, unless it is already doing so.
func (l *Lock) startRead(at env.Instant) {
	if l.read == nil {
		l.read = &placeRead{queue: l.queue, query: l.query(), token: l.token, next: at}
	}
}

// readDone handles the end of an operation of l.read.
func (l *Lock) readDone(now env.Instant, r *Result, err *Error) {
	switch {
	case r != nil:
		if place := l.read.done(r); place != nil {
			l.read = nil
			l.placed(now, place)
		}
	case l.endsWith(err):
		l.fail(err)
	default:
		l.read.busy, l.read.next = false, now.Add(lockRetry)
	}
}

// placed handles the client's place in the queue.
func (l *Lock) placed(now env.Instant, place *kvpb.LockPlace) {
	if place.Version != l.token {
		l.fail(ErrLockKeyLost)
		return
	}
	switch {
	case l.spec.Try: // it does not wait, so its watch starts only if it gets the lock
		l.watch = l.newWatch(place, env.Never)
	case l.watch == nil || !l.watch.adopt(place):
		l.watch = l.newWatch(place, now)
	}
	l.advance(now)
}

func (l *Lock) newWatch(place *kvpb.LockPlace, next env.Instant) *lockWatch {
	partition := 0
	if t := l.spec.Layout.table; t.partitions > 0 {
		partition = t.partitionOf(l.queue)
	}
	return newLockWatch(partition, l.key, place, next)
}

// watchDone handles a result of l.watch. A broken watch starts again from the next read: a waiter's
// read of its place, or a holder's check of its key.
func (l *Lock) watchDone(now env.Instant, r *Result, err *Error) {
	if r == nil {
		l.watch.after = 0
		if l.endsWith(err) {
			l.fail(err)
		} else if l.phase == lockWaiting {
			l.startRead(now.Add(lockRetry))
		}
		return
	}
	switch lost := l.watch.update(r); {
	case lost != nil:
		l.fail(lost)
	case l.phase == lockWaiting:
		l.advance(now)
	case l.watch.after == 0:
		l.next = now
	}
}

// advance acts on what a waiter has learned about its place.
func (l *Lock) advance(now env.Instant) {
	w := l.watch
	if w.first() {
		l.enter(lockHeld, now.Add(lockFirstCheck))
		l.read, w.next = nil, l.next
		return
	}
	if w.needsRead() {
		l.startRead(now)
	}
	if len(w.ahead) == 0 {
		l.follow(now, nil)
	} else {
		l.follow(now, w.ahead[0])
	}
}

// follow sets the previous client. If that has changed, the checks of its lease start over.
func (l *Lock) follow(now env.Instant, previous *kvpb.LockWaiter) {
	if bytes.Equal(previous.GetKey(), l.previous.GetKey()) {
		l.previous = previous
		return
	}
	l.enter(lockWaiting, env.Never)
	l.previous = previous
	if previous == nil {
		return
	}
	l.wait(now)
	if l.restored || l.spec.Try {
		l.next = now
	}
}

// enter starts a step whose first operation is due at next.
func (l *Lock) enter(phase lockPhase, next env.Instant) {
	l.phase, l.next, l.busy, l.previous = phase, next, false, nil
	l.step++
	if phase == lockEnded {
		l.read, l.watch = nil, nil
	}
}

func (l *Lock) fail(err error) {
	if err == ErrLockKeyLost && l.phase == lockWaiting {
		err = placeLostError{}
	}
	l.enter(lockEnded, env.Never)
	l.err = err
}

// Leave releases the lock, or gives up the place in the queue. It returns the operation that does
// so in the cluster. needed is false if the client's key certainly was never written.
func (l *Lock) Leave() (op Op, needed bool) {
	l.enter(lockEnded, env.Never)
	if l.borrowed() {
		return Op{Kind: Delete, Key: l.key}, l.enqueued
	}
	return Op{Kind: Batch, Items: []Item{{Kind: Delete, Key: l.key}, {Kind: EndLease, Key: l.key, Lease: l.spec.Lease.ID}}}, l.enqueued
}
