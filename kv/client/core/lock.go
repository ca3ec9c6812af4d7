package core

import (
	"bytes"
	"errors"
	"fmt"
	"strconv"
	"time"

	"github.com/holdfastdb/holdfast/kv/env"
)

// LockSpec says what lock to take.
type LockSpec struct {
	// Name is not empty.
	Name string
	// Value is what others see of this client.
	Value []byte
	// Lease is that of the client's place in the queue.
	Lease LeaseSpec
	// Layout is that of the cluster.
	Layout Layout
	// Try makes the lock end with ErrLocked instead of waiting for another client.
	Try bool
}

var (
	// ErrLeaseLost means that a lease has ended: it was not renewed in time, or was closed or
	// revoked.
	ErrLeaseLost = errors.New("the lease has ended")
	// ErrLockKeyLost means that the client's key in the queue of a lock was deleted or overwritten.
	// Revoking the client's lease deletes the key, too.
	ErrLockKeyLost = errors.New("the lock's key was deleted or overwritten")
	// ErrLocked means that another client holds the lock, or is ahead in its queue.
	ErrLocked = errors.New("the lock is held by another client")
)

// Lock waits for a lock, and holds it (CORE-24). It returns operations for a Core and takes their
// results. It is single-threaded and deterministic, like Core.
//
// All who want a lock have a key in one partition: their place in the queue, which ends with their
// lease. Its version is the client's token, so the versions say who came first.
type Lock struct {
	spec  LockSpec
	queue []byte
	lease *Lease
	phase lockPhase
	// key is the client's place in the queue, and token its version. placed: it may be there.
	key    []byte
	token  uint64
	placed bool
	// step counts the phases. Results of operations of an earlier one are ignored.
	step int
	// next is when to submit the next operation of the phase, unless it is busy with one.
	next env.Instant
	busy bool
	// cursor, self and before are what was read of the queue: where the next page begins, whether
	// the client's own place is there, and the last one before it, of version 0 if there is none.
	cursor []byte
	self   bool
	before Pair
	// watch follows the client's own key and, while it waits, the previous client's key.
	watch *lockWatch
	// abandoned is set if the previous client's lease does not exist. restored is set if the lease
	// of the client that was removed last was missing too, as all leases are after a restore.
	abandoned, restored bool
	err                 error
}

type lockPhase uint8

const (
	// lockJoins stores the client's key.
	lockJoins lockPhase = iota
	// lockReads reads the queue.
	lockReads
	// lockWaits waits until the place before it is gone.
	lockWaits
	// lockHeld checks that the client's key is still there.
	lockHeld
	lockEnded
)

const (
	// lockPatience times the TTL is when a client asks whether the lease of the place before it
	// exists at all. In a restored cluster it does not.
	lockPatience = 2
	// lockRetry is the pause before a failed operation is repeated.
	lockRetry = 100 * time.Millisecond
	// lockFirstCheck is when a new holder starts to check its key, so that a lock that is held only
	// briefly costs no further requests.
	lockFirstCheck = 100 * time.Millisecond
)

// lockCall is the tag of an operation of a lock.
type lockCall struct {
	step int
	// watches: it is one of the watcher. tag is that of the watcher or the lease.
	watches bool
	tag     any
}

// NewLock begins to wait for a lock.
func NewLock(spec LockSpec) *Lock {
	l := &Lock{spec: spec, queue: QueueOf(spec.Name), lease: NewLease(spec.Lease)}
	l.key = l.place(fmt.Sprintf("%016x", spec.Lease.ID))
	return l
}

// QueueOf returns the prefix of the keys of all who want a lock. They are in its partition (Op.Key
// of a scan).
func QueueOf(name string) []byte { return fmt.Appendf(nil, "lock/{%s}/", name) }

// InQueue reports whether a key belongs to the queue with the given prefix. The prefix alone does
// not decide that: the keys of the lock "a}/b" also begin with the prefix of the lock "a".
func InQueue(queue, key []byte) bool {
	member, found := bytes.CutPrefix(key, queue)
	return found && !bytes.Contains(member, []byte("}/"))
}

func (l *Lock) place(member string) []byte {
	return l.spec.Layout.Near(append(bytes.Clone(l.queue), member...), l.queue)
}

// Near returns a key that is in the partition of another one. It is key or, where tags do not
// decide, key with an ending.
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

// Held reports whether the client certainly holds the lock. Once it has lost it, it never gets it
// again.
func (l *Lock) Held(now env.Instant) bool { return !l.Ended(now) && l.phase == lockHeld }

// Ended reports whether the lock was lost or left, or the client cannot get it.
func (l *Lock) Ended(now env.Instant) bool {
	if l.phase != lockEnded && l.lease.Ended(now) {
		l.fail(ErrLeaseLost)
	}
	return l.phase == lockEnded
}

// Err is why the lock has ended: an *Error, ErrLeaseLost, ErrLockKeyLost or ErrLocked. It is nil if
// the client left first.
func (l *Lock) Err() error { return l.err }

// Blocked reports whether the client has found another client ahead of it in the queue.
func (l *Lock) Blocked() bool { return l.phase == lockWaits }

// ValidUntil is when the lock ends unless its lease is renewed. The cluster does not expire the
// lease before then.
func (l *Lock) ValidUntil() env.Instant { return l.lease.end() }

// CanRequeue reports whether a client whose wait for a lock ended with err should join the queue
// again, with a new Lock and lease. That is the case after an outage, or if its key was removed.
func CanRequeue(err error) bool {
	if failed, ok := errors.AsType[*Error](err); ok {
		return !failed.lasting()
	}
	return errors.Is(err, ErrLeaseLost) || errors.Is(err, ErrLockKeyLost)
}

// Token is the fencing token. Each holder has a higher one than all before it.
func (l *Lock) Token() uint64 { return l.token }

// Guard returns an item that lets a batch fail unless the client still holds the lock.
func (l *Lock) Guard() Item { return Item{Kind: RequireVersion, Key: l.key, ExpectVersion: l.token} }

// Deadline is when to call Ops again, at the latest.
func (l *Lock) Deadline() env.Instant {
	if l.busy || l.phase == lockEnded {
		return l.lease.Deadline()
	}
	return min(l.next, l.lease.Deadline())
}

// Ops returns the operations to submit now. Their tags are for Done.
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
	case l.phase == lockJoins:
		l.placed = true
		value := fmt.Appendf(nil, "%016x %s", l.spec.Lease.ID, l.spec.Value)
		op := l.lease.Store(now, Item{Kind: PutIfAbsent, Key: l.key, Value: value})
		op.Deadline = now.Add(l.spec.Lease.TTL)
		return op
	case l.phase == lockReads:
		return Op{Kind: Scan, Prefix: l.queue, Key: l.queue, Cursor: l.cursor}
	case l.phase == lockHeld:
		// The watch is quicker, but it may be waiting on a node that was cut off.
		return Op{Kind: Get, Key: l.key}
	case l.abandoned:
		return Op{Kind: Batch, Items: []Item{
			{Kind: RequireVersion, Key: l.before.Key, ExpectVersion: l.before.Version}, {Kind: Delete, Key: l.before.Key},
		}}
	default: // The condition of the batch is that the lease exists. It leaves no key behind.
		probe := l.place("probe")
		return Op{Kind: Batch, Items: []Item{{Kind: Put, Key: probe, Lease: leaseOf(l.before.Value)}, {Kind: Delete, Key: probe}}}
	}
}

// leaseOf returns the lease of a place in a queue, 0 if its value names none.
func leaseOf(value []byte) uint64 {
	text, _, _ := bytes.Cut(value, []byte(" "))
	if id, err := strconv.ParseUint(string(text), 16, 64); err == nil && id>>63 == 1 {
		return id
	}
	return 0
}

// Done takes the result of an operation, nil if it did not end OK, for the reason err.
func (l *Lock) Done(now env.Instant, tag any, r *Result, err *Error) {
	c, ours := tag.(*lockCall)
	if !ours {
		l.lease.Done(now, tag, r, err)
		return
	}
	if l.phase == lockJoins {
		l.lease.Done(now, c.tag, r, err)
	}
	switch {
	case c.step != l.step:
	case l.phase == lockJoins && r != nil && r.ConditionFailed:
		l.fail(fmt.Errorf("%w: the cluster did not grant it (%s)", ErrLeaseLost, r.Message))
	case l.Ended(now):
	case r == nil:
		l.failed(now, c, err)
	case c.watches:
		l.watched(now, c.tag, r)
	default:
		l.busy = false
		l.took(now, r)
	}
}

// failed decides what to do after an operation that did not end OK.
func (l *Lock) failed(now env.Instant, c *lockCall, err *Error) {
	switch {
	case l.phase == lockHeld && err.Reason != ReasonWrongCluster:
		// A failed check says nothing about the key. If the failure lasts, the lease ends.
		l.enter(lockHeld, now.Add(l.checkInterval()))
	case l.phase == lockJoins || err.lasting():
		l.placed = l.placed && (l.phase != lockJoins || err.Outcome != Failed)
		l.fail(err)
	case c.watches:
		l.enter(lockReads, now.Add(lockRetry))
	default:
		l.busy, l.next = false, now.Add(lockRetry)
	}
}

// lasting reports whether further operations of this client will fail, too.
func (e *Error) lasting() bool {
	switch e.Reason {
	case ReasonInvalid, ReasonClosed, ReasonWrongCluster, ReasonRefused:
		return true
	}
	return false
}

// took takes the result of the phase's operation.
func (l *Lock) took(now env.Instant, r *Result) {
	switch {
	case l.phase == lockJoins:
		l.token = r.Items[1].Version
		l.enter(lockReads, now)
	case l.phase == lockReads:
		l.read(now, r)
	case l.phase == lockHeld && (!r.Found || r.Version != l.token):
		l.fail(ErrLockKeyLost)
	case l.phase == lockHeld:
		l.next = now.Add(l.checkInterval())
	case !l.abandoned && r.ConditionFailed:
		l.abandoned, l.restored = true, true
	case l.spec.Try && l.abandoned:
		l.enter(lockReads, now)
	case l.spec.Try:
		l.fail(ErrLocked)
	default:
		l.restored = l.restored && l.abandoned
		l.wait(now)
	}
}

// checkInterval is how often a holder reads its key.
func (l *Lock) checkInterval() time.Duration { return l.spec.Lease.TTL / renewals }

// wait gives the place before it some time.
func (l *Lock) wait(now env.Instant) {
	l.next = now.Add(lockPatience * l.spec.Lease.TTL)
	l.abandoned = leaseOf(l.before.Value) == 0 // no lease will end it
}

// read takes a page of the queue. Pages are of different moments, but all places before the own one
// were taken before, and never come back.
func (l *Lock) read(now env.Instant, r *Result) {
	for _, p := range r.Pairs {
		if !InQueue(l.queue, p.Key) {
			continue
		}
		l.self = l.self || p.Version == l.token
		if p.Version < l.token && p.Version > l.before.Version {
			l.before = p
		}
	}
	switch l.cursor = r.Cursor; {
	case l.cursor != nil:
	case !l.self:
		l.fail(ErrLockKeyLost)
	case l.before.Version == 0:
		l.enter(lockHeld, now.Add(lockFirstCheck))
	default:
		l.enter(lockWaits, now)
		if l.wait(now); l.restored || l.spec.Try {
			l.next = now
		}
		if !l.spec.Try {
			l.watch = newLockWatch(l.key, l.token, l.before.Key)
		}
	}
}

// watched takes the result of an operation of the watch. When the previous client's key is gone,
// the client reads the queue again, because other clients may still be ahead of it.
func (l *Lock) watched(now env.Instant, tag any, r *Result) {
	switch err := l.watch.update(tag, r); {
	case err != nil:
		l.fail(err)
	case l.watch.previousGone:
		l.enter(lockReads, now)
	default:
		// Overwriting a key moves it to the end of the queue, but its owner may still be working.
		// The client keeps waiting until the owner removes the key, or the owner's lease ends.
		l.before.Version = max(l.before.Version, l.watch.previousVersion)
	}
}

// enter begins a phase. Its first operation is due at a time.
func (l *Lock) enter(phase lockPhase, next env.Instant) {
	l.phase, l.next, l.busy, l.watch = phase, next, false, nil
	l.step++
	if phase == lockReads {
		l.cursor, l.self, l.before = nil, false, Pair{}
	}
}

func (l *Lock) fail(err error) {
	l.enter(lockEnded, env.Never)
	l.err = err
}

// Leave gives the lock, or the place in the queue, to the next client. It returns the operation
// that tells the cluster, unless that cannot know of the client.
func (l *Lock) Leave() (op Op, needed bool) {
	l.enter(lockEnded, env.Never)
	return Op{Kind: Batch, Items: []Item{{Kind: Delete, Key: l.key}, {Kind: EndLease, Key: l.key, Lease: l.spec.Lease.ID}}}, l.placed
}
