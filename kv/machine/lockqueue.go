package machine

import (
	"bytes"
	"cmp"
	"fmt"
	"math"
	"slices"

	"github.com/holdfastdb/holdfast/kv/kvop"
	"github.com/holdfastdb/holdfast/kv/limit"
)

// LockWaiter is a key in the queue of a distributed lock.
type LockWaiter struct {
	Key     []byte
	Version uint64
	// Lease is the lease that the key's value names, or 0 (kvop.LockLease).
	Lease uint64
}

// LockPlace is the place of a key in the queue of a distributed lock.
type LockPlace struct {
	// Version is the version of the key, or 0 if it does not exist.
	Version uint64
	// Ahead are the keys with the next lower versions, the nearest first. More is set if further
	// keys are ahead of them.
	Ahead []LockWaiter
	More  bool
}

// LockQueue is the queue of a distributed lock, ordered by version. It describes the state at the
// applied index, and is valid until the next call of the machine.
type LockQueue struct {
	prefix string
	// members is indexed by the part of the key after the prefix. peak is its largest size so far.
	members     map[string]*queueMember
	peak        int
	first, last *queueMember
	bytes       int
	// older and newer link the queues in the order in which they were last read.
	older, newer *LockQueue
}

// queueMember is a key in a LockQueue.
type queueMember struct {
	name           string
	version, lease uint64
	ahead, behind  *queueMember
}

// These are roughly the sizes of a LockQueue and of a queueMember with their entries in a map, but
// without their names.
const queueOverhead, memberOverhead = 384, 112

// LockQueue returns the queue whose keys have a prefix (kvop.LockQueue). The first call scans the
// keys; later calls take constant time while the queue stays in the index (MACH-25). It returns nil
// if the queue is too large for the index. Like Get, it fails after a fatal error and during a
// restore.
func (m *Machine) LockQueue(prefix []byte) (*LockQueue, error) {
	if err := m.readable(); err != nil {
		return nil, err
	}
	x := &m.store.queues
	q := x.byPrefix[string(prefix)]
	if q != nil {
		x.remove(q)
	} else {
		var err error
		if q, err = scanLockQueue(m.store, prefix, m.limits); q == nil {
			return nil, err
		}
	}
	x.limits = m.limits
	x.add(q)
	x.evict()
	return q, nil
}

// scanLockQueue reads a queue from the engine. It returns nil if the queue exceeds the limit. The
// keys of other queues with the same prefix count too, so that the limit also bounds the scan.
func scanLockQueue(s *store, prefix []byte, limits *Limits) (*LockQueue, error) {
	var members []*queueMember
	var damaged error
	room := limits.MaxLockQueueBytes - queueOverhead - len(prefix)
	err := s.engine.Scan(s.keys.data(nil, prefix), s.keys.prefixEnd(prefix), func(key, record []byte) bool {
		key = key[kindLen:]
		version, value, err := decodeValue(record)
		if err != nil {
			damaged = damagef("key %q is damaged: %w", key, err)
			return false
		}
		if len(kvop.LockQueueOf(key)) == len(prefix) {
			members = append(members, &queueMember{name: string(key[len(prefix):]), version: version, lease: kvop.LockLease(value)})
		}
		room -= memberOverhead + len(key) - len(prefix)
		return room >= 0
	})
	if err = cmp.Or(err, damaged); err != nil {
		return nil, fmt.Errorf("machine: partition %d: scan the lock queue %q: %w", s.keys.group, prefix, err)
	}
	if limits.Observer.If(limit.LockQueueBytes, room < 0) {
		return nil, nil
	}
	slices.SortStableFunc(members, func(a, b *queueMember) int { return cmp.Compare(a.version, b.version) })
	q := &LockQueue{prefix: string(prefix), members: make(map[string]*queueMember, len(members)), bytes: queueOverhead + len(prefix)}
	for _, member := range members {
		q.push(member)
	}
	return q, nil
}

// Holder returns the key with the lowest version. found is false if the queue is empty.
func (q *LockQueue) Holder() (holder LockWaiter, found bool) {
	if q.first == nil {
		return LockWaiter{}, false
	}
	return q.waiter(q.first), true
}

// Place returns the place of a key, with up to maxAhead of the keys ahead of it.
func (q *LockQueue) Place(key []byte, maxAhead int) (p LockPlace) {
	name, hasPrefix := bytes.CutPrefix(key, []byte(q.prefix))
	own := q.members[string(name)]
	if !hasPrefix || own == nil {
		return p
	}
	next := own.ahead
	for ; next != nil && len(p.Ahead) < maxAhead; next = next.ahead {
		p.Ahead = append(p.Ahead, q.waiter(next))
	}
	p.Version, p.More = own.version, next != nil
	return p
}

func (q *LockQueue) waiter(m *queueMember) LockWaiter {
	key := make([]byte, 0, len(q.prefix)+len(m.name))
	return LockWaiter{Key: append(append(key, q.prefix...), m.name...), Version: m.version, Lease: m.lease}
}

// push adds a member at the end of the queue.
func (q *LockQueue) push(m *queueMember) {
	m.ahead = q.last
	if m.ahead == nil {
		q.first = m
	} else {
		m.ahead.behind = m
	}
	q.last, q.members[m.name] = m, m
	q.peak = max(q.peak, len(q.members))
	q.bytes += memberOverhead + len(m.name)
}

// drop removes a member.
func (q *LockQueue) drop(m *queueMember) {
	if m.ahead == nil {
		q.first = m.behind
	} else {
		m.ahead.behind = m.behind
	}
	if m.behind == nil {
		q.last = m.ahead
	} else {
		m.behind.ahead = m.ahead
	}
	delete(q.members, m.name)
	q.bytes -= memberOverhead + len(m.name)
	if q.peak > 8 && len(q.members) < q.peak/4 { // a map never releases its memory
		q.members, q.peak = make(map[string]*queueMember, len(q.members)), len(q.members)
		for m := q.first; m != nil; m = m.behind {
			q.members[m.name] = m
		}
	}
}

// lockQueues is the index of the queues that were read most recently. It is not replicated state:
// like the row cache, it only repeats what the engine has. An empty queue stays in the index,
// because a scan of a busy lock would have to skip the tombstones of all its earlier holders.
//
// The engine cannot have the queues in order, because it sorts keys by name and not by version, and
// clients of all releases must agree on those names. A client scans the queue itself if its node is
// too old to have the index, or if the index has no room.
type lockQueues struct {
	// limits is nil until the first queue is added.
	limits         *Limits
	byPrefix       map[string]*LockQueue
	oldest, newest *LockQueue
	bytes          int
}

// add makes a queue the most recently read one.
func (x *lockQueues) add(q *LockQueue) {
	if x.byPrefix == nil {
		x.byPrefix = map[string]*LockQueue{}
	}
	q.older, q.newer = x.newest, nil
	if q.older == nil {
		x.oldest = q
	} else {
		q.older.newer = q
	}
	x.newest, x.byPrefix[q.prefix] = q, q
	x.bytes += q.bytes
}

func (x *lockQueues) remove(q *LockQueue) {
	if q.older == nil {
		x.oldest = q.newer
	} else {
		q.older.newer = q.newer
	}
	if q.newer == nil {
		x.newest = q.older
	} else {
		q.newer.older = q.older
	}
	delete(x.byPrefix, q.prefix)
	x.bytes -= q.bytes
}

// evict removes the least recently read queues until the index is within its limits.
func (x *lockQueues) evict() {
	l := x.limits
	for l.Observer.If(limit.LockQueues, len(x.byPrefix) > l.MaxLockQueues) || l.Observer.If(limit.LockQueueBytes, x.bytes > l.MaxLockQueueBytes) {
		x.remove(x.oldest)
	}
}

// update applies the writes of a batch to the indexed queues.
func (x *lockQueues) update(writes []write) {
	if len(x.byPrefix) == 0 {
		return
	}
	for i := range writes {
		if prefix := kvop.LockQueueOf(writes[i].key); prefix != nil {
			if q := x.byPrefix[string(prefix)]; q != nil {
				x.apply(q, &writes[i])
			}
		}
	}
	x.evict()
}

// apply applies one write to its queue.
func (x *lockQueues) apply(q *LockQueue, w *write) {
	if w.version != 0 && q.last != nil && w.version <= q.last.version {
		// The key does not belong at the end. Only restores, prepared transactions and batches that
		// write several keys of a queue can cause this, so the next read sorts the queue again.
		x.remove(q)
		return
	}
	name, before := w.key[len(q.prefix):], q.bytes
	if old := q.members[string(name)]; old != nil {
		q.drop(old)
	}
	if w.version != 0 {
		q.push(&queueMember{name: string(name), version: w.version, lease: kvop.LockLease(w.value)})
	}
	x.bytes += q.bytes - before
}

// measure walks the index, and returns the number of its queues and their size.
func (x *lockQueues) measure() (queues, bytes int) {
	for q := x.oldest; q != nil; q = q.newer {
		queues++
		bytes += queueOverhead + len(q.prefix)
		for m := q.first; m != nil; m = m.behind {
			bytes += memberOverhead + len(m.name)
		}
	}
	return queues, bytes
}

// verify compares each indexed queue with the engine (MACH-25). It skips a queue that cannot be
// read, because the machine reports damage when it meets it.
func (x *lockQueues) verify(s *store) error {
	for q := x.oldest; q != nil; q = q.newer {
		stored, _ := scanLockQueue(s, []byte(q.prefix), &Limits{MaxLockQueueBytes: math.MaxInt})
		if stored != nil && !slices.Equal(q.list(), stored.list()) {
			return fmt.Errorf("the index of the lock queue %q has %v, but the engine has %v", q.prefix, q.list(), stored.list())
		}
	}
	return nil
}

// list returns copies of the members in their order, without their links.
func (q *LockQueue) list() (members []queueMember) {
	for m := q.first; m != nil; m = m.behind {
		members = append(members, queueMember{name: m.name, version: m.version, lease: m.lease})
	}
	return members
}
