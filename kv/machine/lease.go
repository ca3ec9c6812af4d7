package machine

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/kvop"
	"github.com/holdfastdb/holdfast/raft/canon"
)

const (
	// MaxAdvance is the most that one CmdAdvance adds to the lease time, so that a pause of the
	// leader ends no lease. Every lease lasts this much longer than its TTL: the first CmdAdvance
	// after its renewal may also count time from before.
	MaxAdvance = time.Second
	// expireBurst bounds the keys that one entry expires. The rest follows with the next ones.
	expireBurst = 1000
)

// leases has the lease time and the leases (MACH-15). What belongs to a lease, or to a time, is
// only in the engine: a record (kindAttached) for each key with the version that it had.
type leases struct {
	// clock is the lease time in nanoseconds, from 1 on.
	clock int64
	byID  map[uint64]lease
	// byUser counts the leases of each user who has some.
	byUser map[string]int
	// next is not after the first time at which a key expires by itself; MaxInt64 if there is none.
	next int64
	// overdue: something has ended, and is not deleted yet.
	overdue bool
}

// lease lasts until the lease time is ends.
type lease struct {
	ttl, ends int64
	// user is the user whose quota the lease counts against, or empty.
	user string
}

// LeaseState says what the leader must do about leases.
type LeaseState struct {
	// Any: there are leases, or keys that expire, so the lease time must advance.
	Any bool
	// Overdue: what has expired is not deleted yet, which the next CmdAdvance does.
	Overdue bool
}

// Leases returns the state of the leases at the applied index.
func (m *Machine) Leases() LeaseState {
	return LeaseState{Any: m.leases.next != math.MaxInt64 || len(m.leases.byID) > 0, Overdue: m.leases.overdue}
}

// LeaseTime returns the lease time at the applied index.
func (m *Machine) LeaseTime() time.Duration { return time.Duration(m.leases.clock) }

// leaseHolds reports whether an operation on a lease is possible after earlier ones of its command.
func (m *Machine) leaseHolds(before []kvop.Op, op *kvop.Op) bool {
	if op.Kind == kvop.LeasedPut && op.Lease == 0 {
		return true
	}
	l, there := m.leases.byID[op.Lease]
	there = there && l.ends > m.leases.clock
	for i := range before {
		if before[i].Lease == op.Lease {
			switch before[i].Kind {
			case kvop.GrantLease:
				there = true
			case kvop.RevokeLease:
				there = false
			default:
			}
		}
	}
	switch op.Kind {
	case kvop.GrantLease:
		// One that has ended still has keys to delete: it cannot begin again.
		return there || l.ends == 0 && m.hasRoomForLease(op.User)
	case kvop.RevokeLease:
		return true
	default:
		return there
	}
}

// applyLease executes an operation on a lease.
func (m *Machine) applyLease(op *kvop.Op) {
	l := m.leases.byID[op.Lease]
	if op.Kind == kvop.RevokeLease {
		if l.ends == 0 {
			return
		}
		m.leases.overdue = true
	}
	if l.ends == 0 && op.HasUser() {
		l.user = string(op.User)
		m.leases.count(l.user, 1)
		m.chain.data(op.User)
	}
	m.setLease(op.Lease, m.leaseAfter(l, op))
}

// leaseAfter returns a lease as an operation on it leaves it.
func (m *Machine) leaseAfter(l lease, op *kvop.Op) lease {
	switch op.Kind {
	case kvop.GrantLease:
		l.ttl = int64(op.TTL)
	case kvop.RevokeLease:
		return lease{ttl: l.ttl, ends: min(l.ends, m.leases.clock), user: l.user}
	default:
	}
	return lease{ttl: l.ttl, ends: m.endOf(l.ttl), user: l.user}
}

// endOf is the lease time at which something ends that begins now.
func (m *Machine) endOf(ttl int64) int64 { return m.leases.clock + ttl + int64(MaxAdvance) }

func (m *Machine) setLease(id uint64, l lease) {
	m.leases.byID[id] = l
	value := binary.AppendUvarint(binary.AppendUvarint(nil, uint64(l.ttl)), uint64(l.ends))
	if l.user != "" {
		value = canon.AppendString(value, []byte(l.user))
	}
	m.batch.Set(m.keys.lease(nil, id), value)
	m.chain.note(effectLease, id, uint64(l.ends))
}

// ownerOf is what the key of an kvop.LeasedPut ends with: its lease, or a lease time.
func (m *Machine) ownerOf(op *kvop.Op) uint64 {
	return cmp.Or(op.Lease, uint64(m.endOf(int64(op.TTL))))
}

// attach notes that a version of a key ends with owner.
func (m *Machine) attach(key []byte, owner, version uint64) {
	if owner < kvop.LeaseBit {
		m.leases.next = min(m.leases.next, int64(owner))
	}
	m.batch.Set(m.keys.attached(nil, owner, key), binary.AppendUvarint(nil, version))
	m.chain.note(effectAttach, owner, version)
}

// separateBatch gives the next entry a batch of its own, so that it can read from the engine what
// earlier ones wrote.
func (m *Machine) separateBatch() error {
	if err := m.commit(); err != nil {
		return err
	}
	m.batch = m.engine.NewBatch()
	return nil
}

// advance executes CmdAdvance: the only command by which lease time passes, and things expire.
func (m *Machine) advance(c *Command) error {
	m.leases.clock += int64(min(c.Seq, uint64(MaxAdvance)))
	m.batch.Set(m.keys.key(nil, kindLease), binary.AppendUvarint(nil, uint64(m.leases.clock)))
	m.chain.note(effectLease, 0, uint64(m.leases.clock))
	left, kept := expireBurst, false
	defer func() { m.leases.overdue = left == 0 || kept }()
	for _, id := range m.leases.sortedIDs(func(_ uint64, l lease) bool { return l.ends <= m.leases.clock }) {
		locked, err := m.expire(id, id+1, &left)
		if err != nil || left == 0 {
			return err
		}
		if locked {
			kept = true
			continue
		}
		m.leases.count(m.leases.byID[id].user, -1)
		delete(m.leases.byID, id)
		m.batch.Delete(m.keys.lease(nil, id))
	}
	if m.leases.next > m.leases.clock {
		return nil
	}
	end := uint64(m.leases.clock) + 1
	locked, err := m.expire(0, end, &left)
	if kept = kept || locked; err != nil || left == 0 || locked {
		return err
	}
	next, err := firstExpiry(m.engine, m.keys, end)
	m.leases.next = next
	return err
}

// expire deletes the keys that belong to owners from lo to below hi, unless they were written
// again. It stops when none are left of the burst. Those that a transaction has locked stay until
// the next time.
func (m *Machine) expire(lo, hi uint64, left *int) (locked bool, err error) {
	type attachment struct{ key, record []byte }
	var due []attachment
	skip := len(m.keys.attached(nil, 0, nil))
	end := m.keys.attached(nil, hi, nil)
	if hi == 0 { // after the highest id
		end = m.keys.key(nil, kindAttached+1)
	}
	err = m.engine.Scan(m.keys.attached(nil, lo, nil), end, func(key, value []byte) bool {
		due = append(due, attachment{slices.Clone(key), slices.Clone(value)})
		*left--
		return *left > 0
	})
	if err != nil {
		return false, fmt.Errorf("look for expired keys: %w", err)
	}
	for _, a := range due {
		if m.txns.locks[string(a.key[skip:])] != (lock{}) {
			locked = true
			continue
		}
		m.batch.Delete(a.key)
		now, err := m.read(a.key[skip:])
		if err != nil {
			return false, err
		}
		version, _ := binary.Uvarint(a.record)
		if err := m.forgetExpiry(a.key[skip:], version); err != nil {
			return false, err
		}
		if now.Found && now.Version == version {
			m.erase(a.key[skip:])
			index := m.meta.index + 1
			m.gone = append(m.gone, Change{Index: index, Key: a.key[skip:], Version: m.restore.version(index), Erased: true})
		}
	}
	return locked, nil
}

// firstExpiry is the first time from a given one on at which a key expires by itself.
func firstExpiry(engine env.Reader, image layout, from uint64) (int64, error) {
	next, at := int64(math.MaxInt64), len(image.key(nil, kindAttached))
	err := engine.Scan(image.attached(nil, from, nil), image.attached(nil, kvop.LeaseBit, nil), func(key, _ []byte) bool {
		next = int64(binary.BigEndian.Uint64(key[at:]))
		return false
	})
	if err != nil {
		return 0, fmt.Errorf("look for keys that expire: %w", err)
	}
	return next, nil
}

// loadLeases reads the leases of an image.
func (m *Machine) loadLeases() error {
	m.leases = leases{clock: 1, byID: map[uint64]lease{}, byUser: map[string]int{}}
	prefix := len(m.keys.key(nil, kindLease))
	var damaged error
	err := m.engine.Scan(m.keys.key(nil, kindLease), m.keys.key(nil, kindLease+1), func(key, value []byte) bool {
		id, l, err := decodeLease(key[prefix:], value)
		if damaged = err; err != nil {
			return false
		}
		if id == 0 {
			m.leases.clock = l.ends
		} else {
			m.leases.byID[id] = l
			m.leases.count(l.user, 1)
			m.leases.overdue = m.leases.overdue || l.ends <= m.leases.clock // the time comes first
		}
		return true
	})
	if err = cmp.Or(err, damaged); err != nil {
		return fmt.Errorf("read the leases: %w", err)
	}
	m.leases.next, err = firstExpiry(m.engine, m.keys, 0)
	m.leases.overdue = m.leases.overdue || m.leases.next <= m.leases.clock
	return err
}

// decodeLease decodes a lease or, with id 0, the lease time in its place.
func decodeLease(rest, value []byte) (id uint64, l lease, err error) {
	r := canon.NewReader(value)
	if len(rest) == 8 {
		id, l.ttl = binary.BigEndian.Uint64(rest), int64(r.Uvarint())
	}
	l.ends = int64(r.Uvarint())
	if len(rest) == 8 && len(r.Rest()) > 0 {
		l.user = string(text(&r))
	}
	if r.Done() != nil || l.ends < 0 || len(rest) != 0 && id < kvop.LeaseBit {
		return 0, l, damagef("the record of a lease is damaged: % x = % x", rest, value)
	}
	return id, l, nil
}

// checkAttached checks the record of a key that expires.
func (r *record) checkAttached(newest uint64) error {
	if len(r.rest) < 9 {
		return errors.New("the record of a key that expires has no key")
	}
	if version, n := binary.Uvarint(r.value); n != len(r.value) || version == 0 || version > newest {
		return fmt.Errorf("key %q is to expire at version %d, but no version is above %d", r.rest[8:], version, newest)
	}
	return nil
}
