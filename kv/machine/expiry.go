package machine

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"fmt"
	"math"
	"time"

	"github.com/holdfastdb/holdfast/kv/kvop"
	"github.com/holdfastdb/holdfast/raft/canon"
)

// trigger is what makes a key expire: either the ID of the key's lease or, for a key with a TTL,
// its deadline in lease time. kvop.LeaseBit distinguishes the two. 0 means that the key does not
// expire.
type trigger uint64

func (t trigger) isLease() bool { return t&kvop.LeaseBit != 0 }

// expiry says that one version of a key expires with a trigger. It has no effect on later versions.
type expiry struct {
	version uint64
	trigger trigger
}

// expiryTable is the component that knows which keys expire, and deletes them. It owns two kinds of
// records, neither of which is loaded into memory:
//
//   - An attachment (kindAttachment) stores an expiry under its trigger and key, so that a scan
//     finds the keys that are due. Overwriting the key leaves the attachment in place until it is
//     due.
//   - From LevelExpiry on, the expiry index (kindExpiry) stores the newest expiry of each key under
//     the key alone. Only operations that read, preserve or change a TTL consult it, so it costs
//     plain writes nothing.
type expiryTable struct {
	store    *store
	leases   *leaseTable
	locks    keyLocks
	versions *versionState

	// nextDeadline is at or before the earliest deadline of any key with a TTL. It is MaxInt64 if
	// there is no such key.
	nextDeadline int64
	// leaseCursor and deadlineCursor are where unfinished sweeps continue.
	leaseCursor, deadlineCursor sweepCursor
	// uncommitted holds the current batch's writes to the expiry index. A zero expiry is a
	// deletion.
	uncommitted map[string]expiry
}

func newExpiryTable(store *store, leases *leaseTable, locks keyLocks, versions *versionState) *expiryTable {
	return &expiryTable{store: store, leases: leases, locks: locks, versions: versions, uncommitted: map[string]expiry{}}
}

// load must be called after the leases have been loaded.
func (t *expiryTable) load() (err error) {
	t.nextDeadline, err = t.firstDeadline(0)
	t.leases.overdue = t.leases.overdue || t.nextDeadline <= t.leases.clock
	return err
}

// endBatch forgets the writes of the committed batch, which the engine now has.
func (t *expiryTable) endBatch() {
	if len(t.uncommitted) > 0 {
		t.uncommitted = map[string]expiry{}
	}
}

// any reports whether there are leases, or keys with a TTL.
func (t *expiryTable) any() bool { return t.nextDeadline != math.MaxInt64 || len(t.leases.byID) > 0 }

// firstDeadline returns the earliest deadline of an attachment at or after from, or MaxInt64 if
// there is none.
func (t *expiryTable) firstDeadline(from trigger) (int64, error) {
	next, keys := int64(math.MaxInt64), t.store.keys
	err := t.store.scanRecords(keys.attachment(nil, from, nil), keys.attachment(nil, kvop.LeaseBit, nil), func(key, _ []byte) bool {
		next = int64(binary.BigEndian.Uint64(key[kindLen:]))
		return false
	})
	if err != nil {
		return 0, fmt.Errorf("look for keys that expire: %w", err)
	}
	return next, nil
}

// triggerOf returns the trigger that a kvop.LeasedPut, or a kvop.Restore with a TTL, gives its key.
func (t *expiryTable) triggerOf(op *kvop.Op) trigger {
	return trigger(cmp.Or(op.Lease, uint64(t.leases.deadlineFor(int64(op.TTL)))))
}

// attach writes an attachment, but does not update the expiry index.
func (t *expiryTable) attach(key []byte, to trigger, version uint64) {
	if !to.isLease() {
		t.nextDeadline = min(t.nextDeadline, int64(to))
	}
	// An operation that preserves a TTL can attach a key to a trigger that is being swept.
	if to == t.leaseCursor.from || to <= trigger(t.leases.clock) {
		t.leaseCursor, t.deadlineCursor = sweepCursor{}, sweepCursor{}
	}
	t.store.setRecord(t.store.keys.attachment(nil, to, key), binary.AppendUvarint(nil, version))
	t.store.hasher.add(hashAttachment, uint64(to), version)
}

// set makes a version of a key expire. It requires LevelExpiry.
func (t *expiryTable) set(key []byte, e expiry) {
	t.attach(key, e.trigger, e.version)
	t.index(key, e)
}

// attachAll sets the expiries of the keys that the operations write. It must be called before they
// are applied. All writes of a command have the same version, so only the last write of each key
// counts (MACH-18).
func (t *expiryTable) attachAll(e evaluated, version uint64) error {
	for i := range e.ops {
		op := &e.ops[i]
		if op.Kind != kvop.LeasedPut && !op.Expiry || !e.writes(i) || e.lastWrite(op.Key) > i {
			continue
		}
		to, err := t.triggerAfter(e.first(i+1), op.Key)
		if err != nil {
			return err
		}
		if to != 0 {
			t.set(op.Key, expiry{version: version, trigger: to})
		}
	}
	return nil
}

// triggerAfter returns the trigger that a key will have once the given operations are applied.
func (t *expiryTable) triggerAfter(e evaluated, key []byte) (trigger, error) {
	for i := e.searchStart(key, true); i >= 0; i-- {
		switch op := &e.ops[i]; {
		case !e.writes(i) || op.Expiry || !bytes.Equal(op.Key, key): // leaves the trigger as it is
		case op.Kind == kvop.LeasedPut:
			return t.triggerOf(op), nil
		default:
			return 0, nil
		}
	}
	if !t.any() {
		return 0, nil
	}
	newest, err := t.lookup(key)
	if err != nil || newest.version == 0 {
		return 0, err
	}
	current, err := t.store.read(key)
	if err != nil || current.Version != newest.version {
		return 0, err
	}
	return newest.trigger, nil
}

// ttlAfter returns the remaining TTL that a key will have once the given operations are applied, or
// 0 if it will not expire.
func (t *expiryTable) ttlAfter(e evaluated, key []byte) (time.Duration, error) {
	to, err := t.triggerAfter(e, key)
	if to == 0 {
		return 0, err
	}
	deadline := int64(to)
	if to.isLease() {
		deadline = t.leases.deadlineAfter(e, uint64(to))
	}
	return remainingTTL(deadline, t.leases.clock, t.store.feature.level), nil
}

// lookup returns a key's entry in the expiry index, including the writes of the current batch. The
// entry is zero if there is none, and may belong to a version that has been overwritten.
func (t *expiryTable) lookup(key []byte) (expiry, error) {
	if e, ok := t.uncommitted[string(key)]; ok {
		return e, nil
	}
	value, found, err := t.store.getRecord(t.store.keys.expiry(nil, key))
	if err != nil || !found {
		return expiry{}, err
	}
	return decodeExpiry(value)
}

// index writes a key's entry in the expiry index.
func (t *expiryTable) index(key []byte, e expiry) {
	t.uncommitted[string(key)] = e
	value := binary.AppendUvarint(binary.AppendUvarint(nil, e.version), uint64(e.trigger))
	t.store.setRecord(t.store.keys.expiry(nil, key), value)
}

// unindex deletes a key's entry in the expiry index, unless it belongs to another version.
func (t *expiryTable) unindex(key []byte, version uint64) error {
	e, err := t.lookup(key)
	if err == nil && e.version == version {
		t.uncommitted[string(key)] = expiry{}
		t.store.deleteRecord(t.store.keys.expiry(nil, key))
	}
	return err
}

// buildIndex builds the expiry index from the attachments when the group reaches LevelExpiry. The
// current batch must not have written any keys yet.
func (t *expiryTable) buildIndex() error {
	return t.store.eachRecord(kindAttachment, func(r record) error {
		if key, e := decodeAttachment(r.rest, r.value); e.version > t.uncommitted[string(key)].version {
			t.index(key, e)
		}
		return nil
	})
}

// decodeAttachment decodes a record of kindAttachment, given the rest of its engine key. The
// returned key shares memory with rest.
func decodeAttachment(rest, value []byte) (key []byte, e expiry) {
	e.version, _ = binary.Uvarint(value)
	e.trigger = trigger(binary.BigEndian.Uint64(rest))
	return rest[8:], e
}

// decodeExpiry decodes the value of a record of kindExpiry.
func decodeExpiry(value []byte) (expiry, error) {
	r := canon.NewReader(value)
	e := expiry{version: r.Uvarint(), trigger: trigger(r.Uvarint())}
	if r.Done() != nil || e.version == 0 || e.trigger == 0 {
		return expiry{}, damagef("the record of an expiry is damaged: % x", value)
	}
	return e, nil
}
