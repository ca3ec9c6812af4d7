package machine

import (
	"encoding/binary"
	"fmt"
	"slices"

	"github.com/holdfastdb/holdfast/kv/feature"
	"github.com/holdfastdb/holdfast/kv/kvop"
	"github.com/holdfastdb/holdfast/raft/canon"
)

// leaseTable is the component that owns the lease time and the key leases (kindLease, MACH-15). The
// keys that are attached to a lease belong to expiryTable.
type leaseTable struct {
	store  *store
	limits *Limits

	// clock is the lease time in nanoseconds. It starts at 1.
	clock int64
	byID  map[uint64]lease
	queue leaseQueue
	// byUser counts the leases of each user who has any.
	byUser map[string]int
	// pinned counts the prepared operations that will attach a key to each lease (MACH-30).
	pinned map[uint64]int
	// overdue is set if a lease or a key has expired but has not been deleted yet.
	overdue bool
}

// lease is a key lease. The zero value stands for a lease that does not exist.
type lease struct {
	// ttl is how long the lease lasts after a renewal, and deadline is the lease time at which it
	// expires.
	ttl, deadline int64
	// user is the user whose quota the lease counts against, or empty.
	user string
	// queued is the lease's place in leaseTable.queue.
	queued *queuedLease
}

// LeaseState tells the leader whether it has to propose CmdAdvanceLeaseTime.
type LeaseState struct {
	// Any is set if there are leases or keys with a TTL, so that the lease time must advance.
	Any bool
	// Overdue is set if expired leases or keys are waiting for the next CmdAdvanceLeaseTime to
	// delete them.
	Overdue bool
}

func newLeaseTable(store *store, limits *Limits) *leaseTable {
	return &leaseTable{store: store, limits: limits, clock: 1, byID: map[uint64]lease{}, byUser: map[string]int{}, pinned: map[uint64]int{}}
}

func (t *leaseTable) load() error {
	err := t.store.eachRecord(kindLease, func(r record) error {
		id, l, err := decodeLease(r.rest, r.value)
		switch {
		case err != nil:
			return err
		case id == 0: // this record sorts first, so the clock is known for all leases
			t.clock = l.deadline
		default:
			t.keep(id, l)
			t.countForUser(l.user, 1)
			t.overdue = t.overdue || l.deadline <= t.clock
		}
		return nil
	})
	if err != nil {
		return fmt.Errorf("read the leases: %w", err)
	}
	return nil
}

// advanceClock adds the nanoseconds that the leader has measured to the lease time.
func (t *leaseTable) advanceClock(elapsed uint64) {
	t.clock += int64(min(elapsed, uint64(MaxAdvance)))
	t.store.setRecord(t.store.keys.key(nil, kindLease), binary.AppendUvarint(nil, uint64(t.clock)))
	t.store.hasher.add(hashLease, 0, uint64(t.clock))
}

// deadlineFor returns the lease time at which a TTL that starts now runs out.
func (t *leaseTable) deadlineFor(ttl int64) int64 {
	return t.clock + ttl + int64(expiryMargin(t.store.feature.level))
}

// allows reports whether an operation that may use a lease is possible after the earlier operations
// of its command.
func (t *leaseTable) allows(earlier evaluated, op *kvop.Op) bool {
	if op.Kind == kvop.LeasedPut && op.Lease == 0 {
		return true
	}
	l, exists := t.byID[op.Lease]
	alive := exists && l.deadline > t.clock
	granted := earlier.lastOnLease(kvop.GrantLease, op.Lease)
	revoked := earlier.lastOnLease(kvop.RevokeLease, op.Lease)
	if granted >= 0 || revoked >= 0 {
		alive = granted > revoked
	}
	switch op.Kind {
	case kvop.GrantLease:
		// An expired lease cannot be granted again until a sweep has deleted it and its keys.
		return alive || l.deadline == 0 && t.hasRoomFor(op.User)
	case kvop.RevokeLease:
		return true
	default:
		return alive
	}
}

// apply grants, renews or revokes a lease. Revoking only makes the lease expire now: a later
// CmdAdvanceLeaseTime deletes it and its keys. From LevelDeletion on, the result of a revocation
// shows whether that is still to come (MACH-30).
func (t *leaseTable) apply(op *kvop.Op, res *OpResult) {
	l := t.byID[op.Lease]
	if op.Kind == kvop.RevokeLease {
		if l.deadline == 0 {
			return
		}
		t.overdue = true
		res.Found = t.store.atLeast(feature.LevelDeletion)
	}
	if l.deadline == 0 && op.HasUser() {
		l.user = string(op.User)
		t.countForUser(l.user, 1)
		t.store.hasher.addBytes(op.User)
	}
	t.set(op.Lease, t.updated(l, op))
}

// restore makes the lease of a restored key last at least as long as the key, and reports whether
// there is room for the lease.
func (t *leaseTable) restore(op *kvop.Op) bool {
	l, exists := t.byID[op.Lease]
	if !exists && !t.hasRoomFor(nil) {
		return false
	}
	if deadline := t.deadlineFor(int64(op.TTL)); deadline > l.deadline {
		t.set(op.Lease, lease{ttl: max(l.ttl, int64(op.TTL)), deadline: deadline, user: l.user})
	}
	return true
}

// pin adds delta to the pins of the leases that the operations of a prepared transaction use.
func (t *leaseTable) pin(ops []kvop.Op, delta int) {
	for i := range ops {
		id := ops[i].Lease
		if id == 0 {
			continue
		}
		t.pinned[id] += delta
		if t.pinned[id] == 0 {
			delete(t.pinned, id)
		}
	}
}

// updated returns a lease as a grant, a renewal or a revocation leaves it.
func (t *leaseTable) updated(l lease, op *kvop.Op) lease {
	switch op.Kind {
	case kvop.GrantLease:
		l.ttl = int64(op.TTL)
	case kvop.RevokeLease:
		return lease{ttl: l.ttl, deadline: min(l.deadline, t.clock), user: l.user}
	default:
	}
	return lease{ttl: l.ttl, deadline: t.deadlineFor(l.ttl), user: l.user}
}

// deadlineAfter returns the deadline that a lease will have once the given operations are applied.
func (t *leaseTable) deadlineAfter(e evaluated, id uint64) int64 {
	l := t.byID[id]
	// An operation overrides all effects of the earlier ones of its kind.
	last := []int{e.lastOnLease(kvop.GrantLease, id), e.lastOnLease(kvop.RenewLease, id), e.lastOnLease(kvop.RevokeLease, id)}
	slices.Sort(last)
	for _, i := range last {
		if i >= 0 {
			l = t.updated(l, &e.ops[i])
		}
	}
	return l.deadline
}

// keep puts a lease into memory.
func (t *leaseTable) keep(id uint64, l lease) {
	l.queued = t.queue.set(t.byID[id].queued, id, l.deadline)
	t.byID[id] = l
}

func (t *leaseTable) set(id uint64, l lease) {
	t.keep(id, l)
	value := binary.AppendUvarint(binary.AppendUvarint(nil, uint64(l.ttl)), uint64(l.deadline))
	if l.user != "" {
		value = canon.AppendString(value, []byte(l.user))
	}
	t.store.setRecord(t.store.keys.lease(nil, id), value)
	t.store.hasher.add(hashLease, id, uint64(l.deadline))
}

// remove deletes an expired lease that has no keys left.
func (t *leaseTable) remove(id uint64) {
	t.countForUser(t.byID[id].user, -1)
	t.queue.remove(t.byID[id].queued)
	delete(t.byID, id)
	t.store.deleteRecord(t.store.keys.lease(nil, id))
}

// decodeLease decodes a record of kindLease, given the rest of its key. The record without an ID
// holds the lease time, which is returned as the deadline of lease 0.
func decodeLease(rest, value []byte) (id uint64, l lease, err error) {
	r := canon.NewReader(value)
	if len(rest) == 8 {
		id, l.ttl = binary.BigEndian.Uint64(rest), int64(r.Uvarint())
	}
	l.deadline = int64(r.Uvarint())
	if len(rest) == 8 && len(r.Rest()) > 0 {
		l.user = string(readBytes(&r))
	}
	if r.Done() != nil || l.deadline < 0 || len(rest) != 0 && id < kvop.LeaseBit {
		return 0, l, damagef("the record of a lease is damaged: % x = % x", rest, value)
	}
	return id, l, nil
}
