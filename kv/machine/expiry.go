package machine

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/holdfastdb/holdfast/kv/kvop"
	"github.com/holdfastdb/holdfast/raft/canon"
)

// maxRewritten bounds the values that the OpExpires of a command write again: a promise has them in
// one record.
const maxRewritten = 16 << 20

// expiry says when a version of a key ends. It is the value of a record of kindExpiry.
type expiry struct {
	version uint64
	// owner is a lease, or a lease time.
	owner uint64
}

func decodeExpiry(value []byte) (expiry, error) {
	r := canon.NewReader(value)
	e := expiry{version: r.Uvarint(), owner: r.Uvarint()}
	if r.Done() != nil || e.version == 0 || e.owner == 0 {
		return expiry{}, damagef("the record of an expiry is damaged: % x", value)
	}
	return e, nil
}

// checkExpiry checks a record of kindExpiry.
func (r *record) checkExpiry(newest uint64) error {
	if len(r.rest) == 0 {
		return errors.New("the record of an expiry has no key")
	}
	e, err := decodeExpiry(r.value)
	if err == nil && e.version > newest {
		return fmt.Errorf("key %q has an expiry for version %d, but no version is above %d", r.rest, e.version, newest)
	}
	return err
}

// expiryOf returns the newest expiry that a key had, at this point of the log.
func (m *Machine) expiryOf(key []byte) (expiry, error) {
	if e, ok := m.expiries[string(key)]; ok {
		return e, nil
	}
	value, found, err := m.engine.Get(m.keys.expiry(nil, key))
	if err != nil || !found {
		return expiry{}, err
	}
	return decodeExpiry(value)
}

func (m *Machine) setExpiry(key []byte, e expiry) {
	m.expiries[string(key)] = e
	m.batch.Set(m.keys.expiry(nil, key), binary.AppendUvarint(binary.AppendUvarint(nil, e.version), e.owner))
}

// forgetExpiry deletes the expiry of a version that has ended, unless the key has a newer one.
func (m *Machine) forgetExpiry(key []byte, version uint64) error {
	e, err := m.expiryOf(key)
	if err == nil && e.version == version {
		m.expiries[string(key)] = expiry{}
		m.batch.Delete(m.keys.expiry(nil, key))
	}
	return err
}

// indexExpiries writes the records of kindExpiry for keys that got their time below LevelExpiry.
// The batch must have no writes of keys yet.
func (m *Machine) indexExpiries() error {
	at := len(m.keys.key(nil, kindAttached))
	return m.engine.Scan(m.keys.key(nil, kindAttached), m.keys.key(nil, kindAttached+1), func(record, value []byte) bool {
		key := record[at+8:]
		if version, _ := binary.Uvarint(value); version > m.expiries[string(key)].version {
			m.setExpiry(key, expiry{version: version, owner: binary.BigEndian.Uint64(record[at:])})
		}
		return true
	})
}

// ownerAfter returns with what a key will end after operations that are not executed yet, 0 if it
// will not.
func (m *Machine) ownerAfter(ops []kvop.Op, key []byte) (uint64, error) {
	for i := len(ops) - 1; i >= 0; i-- {
		switch op := &ops[i]; {
		case !changesKey(op) || op.Expiry || !bytes.Equal(op.Key, key):
		case op.Kind == kvop.LeasedPut:
			return m.ownerOf(op), nil
		default:
			return 0, nil
		}
	}
	if !m.Leases().Any {
		return 0, nil
	}
	e, err := m.expiryOf(key)
	if err != nil || e.version == 0 {
		return 0, err
	}
	now, err := m.read(key)
	if err != nil || now.Version != e.version {
		return 0, err
	}
	return e.owner, nil
}

// leftAfter returns how long a key has left after operations that are not executed yet: 0 if it
// does not expire, else at least a millisecond.
func (m *Machine) leftAfter(ops []kvop.Op, key []byte) (time.Duration, error) {
	owner, err := m.ownerAfter(ops, key)
	if owner == 0 {
		return 0, err
	}
	ends := int64(owner)
	if owner >= kvop.LeaseBit {
		l := m.leases.byID[owner]
		for i := range ops {
			if op := &ops[i]; op.Lease == owner && op.Kind != kvop.LeasedPut {
				l = m.leaseAfter(l, op)
			}
		}
		ends = l.ends
	}
	return timeLeft(ends, m.leases.clock), nil
}

// timeLeft returns the remaining TTL of a key that expires at the lease time ends. It is at least a
// millisecond, since 0 means no expiry.
func timeLeft(ends, clock int64) time.Duration {
	return max(time.Duration(ends-clock)-MaxAdvance, time.Millisecond)
}

// TTL returns how long a key has left at the applied index, as OpResult.TTL does. It needs
// LevelExpiry.
func (m *Machine) TTL(key []byte) (time.Duration, error) { return m.leftAfter(nil, key) }

// resolveExpire turns the kvop.Expire at i into a put of the value that its key has by then. If it
// is to change nothing, it stays.
func (m *Machine) resolveExpire(ops []kvop.Op, results []OpResult, i int) error {
	op := &ops[i]
	now, err := m.readAfter(ops[:i], results, op.Key)
	if err != nil || !now.Found {
		return err
	}
	results[i].Found = true
	left, err := m.leftAfter(ops[:i], op.Key)
	if err != nil || !op.If.Holds(left, op.TTL) || left == 0 && op.TTL == 0 {
		return err
	}
	if op.Kind, op.Value = kvop.LeasedPut, now.Value; op.TTL == 0 {
		op.Kind = kvop.Put
	}
	return nil
}

// attachAll notes what the keys of operations end with, before these are executed. All writes of a
// command have one version, so only the last one of each key counts (MACH-18).
func (m *Machine) attachAll(ops []kvop.Op, version uint64) error {
	for i := range ops {
		op := &ops[i]
		if op.Kind != kvop.LeasedPut && !op.Expiry || !changesKey(op) ||
			slices.ContainsFunc(ops[i+1:], func(o kvop.Op) bool { return changesKey(&o) && bytes.Equal(o.Key, op.Key) }) {
			continue
		}
		owner, err := m.ownerAfter(ops[:i+1], op.Key)
		if err != nil {
			return err
		}
		if owner != 0 {
			m.attach(op.Key, owner, version)
			m.setExpiry(op.Key, expiry{version: version, owner: owner})
		}
	}
	return nil
}
