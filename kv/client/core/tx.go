package core

import (
	"bytes"
	"fmt"
	"time"

	"github.com/holdfastdb/holdfast/kv/kvop"
)

// Tx is one run of the function of a transaction: what it read, what it requires, and what it wants
// to write. Nothing is locked meanwhile. At the end Items has the writes, on the condition that
// what was read has not changed.
//
// All that the function read may never have been there at one moment. So its own error, and a
// transaction without writes, only count once Check has confirmed the reads of Gets.
type Tx struct {
	// keys are those that were used, in order.
	keys     []*txKey
	byName   map[string]*txKey
	required []Item
	// reread: a key was read twice, for its time.
	reread bool
}

// txKey is a key as the function sees it.
type txKey struct {
	key []byte
	// read is the condition that it is as it was read, with the Kind 0 if it was not.
	read Item
	// writes are a put or an erasure, if any, and increments after it.
	writes []Item
	// value is nil if the key is absent. known: it was read or written. After an increment it is
	// not known before the end.
	value []byte
	known bool
	// ttl is the time that the key had left in the cluster, if ttlRead.
	ttl     time.Duration
	ttlRead bool
}

func (t *Tx) at(key []byte) *txKey {
	k := t.byName[string(key)]
	if k == nil {
		k = &txKey{key: bytes.Clone(key)}
		if t.byName == nil {
			t.byName = map[string]*txKey{}
		}
		t.byName[string(key)] = k
		t.keys = append(t.keys, k)
	}
	return k
}

// Get returns the value of a key, nil if it is absent. If known is false it must be read from the
// cluster first, for Read.
func (t *Tx) Get(key []byte) (value []byte, known bool, err error) {
	if known, err = t.knows(key); known {
		value = bytes.Clone(t.byName[string(key)].value)
	}
	return value, known, err
}

// knows is Get without the copy of the value.
func (t *Tx) knows(key []byte) (bool, error) {
	k := t.byName[string(key)]
	if k != nil && !k.known {
		return false, fmt.Errorf("the value of %q is not known after an increment: read it first", key)
	}
	return k != nil, nil
}

// Read notes what the cluster has under a key that Get did not know.
func (t *Tx) Read(key []byte, r *ItemResult) {
	k := t.at(key)
	k.known = true
	if k.require(r); r.Found {
		k.value = append([]byte{}, r.Value...)
	}
}

func (k *txKey) require(r *ItemResult) {
	k.read = Item{Kind: RequireAbsent, Key: k.key}
	if r.Found {
		k.read.Kind, k.read.ExpectVersion = RequireVersion, r.Version
	}
}

// TTL returns how long a key has left, 0 if it is absent or does not expire. If known is false it
// must be read from the cluster first, for ReadTTL.
func (t *Tx) TTL(key []byte) (ttl time.Duration, known bool) {
	k := t.byName[string(key)]
	switch {
	case k == nil:
		return 0, false
	case k.setsTTL():
		return k.writes[len(k.writes)-1].TTL, true
	}
	return k.ttl, k.ttlRead || k.read.Kind == RequireAbsent
}

// setsTTL tells whether the writes replace the time that the key has in the cluster.
func (k *txKey) setsTTL() bool { return len(k.writes) > 0 && !k.writes[len(k.writes)-1].KeepTTL }

// ReadTTL notes what the cluster has under a key whose time TTL did not know.
func (t *Tx) ReadTTL(key []byte, r *ItemResult) {
	k := t.at(key)
	switch k.ttl, k.ttlRead = r.TTL, true; {
	case k.read.Kind != 0:
		t.reread = true
	case len(k.writes) == 0:
		t.Read(key, r)
	default:
		k.require(r)
	}
}

// PutKeepTTL stores value under key, which keeps its time or lease.
func (t *Tx) PutKeepTTL(key, value []byte) {
	k := t.at(key)
	if k.setsTTL() {
		t.Put(key, value, k.writes[len(k.writes)-1].TTL)
		return
	}
	t.Put(key, value, 0)
	k.writes[0].KeepTTL = true
}

// Put stores value under key, for a time unless ttl is 0.
func (t *Tx) Put(key, value []byte, ttl time.Duration) {
	k := t.at(key)
	k.value, k.known = append([]byte{}, value...), true
	k.writes = []Item{{Kind: Put, Key: k.key, Value: k.value, TTL: ttl}}
}

// Delete removes key.
func (t *Tx) Delete(key []byte) {
	k := t.at(key)
	k.value, k.known = nil, true
	k.writes = []Item{{Kind: Delete, Key: k.key}}
}

// Erase is an alias of Delete.
func (t *Tx) Erase(key []byte) { t.Delete(key) }

// Increment adds delta to the integer under key, which need not be read for that.
func (t *Tx) Increment(key []byte, delta int64) {
	k := t.at(key)
	k.value, k.known = nil, false
	k.writes = append(k.writes, Item{Kind: Increment, Key: k.key, Delta: delta})
}

// Require adds a condition: RequireVersion, RequireValue or RequireAbsent.
func (t *Tx) Require(it Item) error {
	if !it.Kind.isRequirement() {
		return fmt.Errorf("a %s is not a condition", it.Kind)
	}
	it.Key, it.ExpectValue = bytes.Clone(it.Key), bytes.Clone(it.ExpectValue)
	t.required = append(t.required, it)
	return nil
}

// Items is the batch that ends the transaction, nil if it writes nothing.
func (t *Tx) Items() []Item {
	items, writes := t.required[:len(t.required):len(t.required)], false
	for _, k := range t.keys {
		own := k.writes
		writes = writes || len(own) > 0
		switch {
		case k.read.Kind == 0:
		case len(own) > 0 && own[0].Kind == Put: // one item for both
			put := own[0]
			if put.Kind, put.ExpectVersion = PutIfAbsent, k.read.ExpectVersion; put.ExpectVersion > 0 {
				put.Kind = CASVersion
			}
			items, own = append(items, put), own[1:]
		default:
			items = append(items, k.read)
		}
		items = append(items, own...)
	}
	if !writes {
		return nil
	}
	return items
}

// Gets is the batch that reads again what Check needs, nil if nothing is in doubt: a single read is
// of one moment. tried: the batch of Items had no effect.
func (t *Tx) Gets(tried bool) []Item {
	var items []Item
	for _, it := range t.conditions() {
		items = append(items, Item{Kind: Get, Key: it.Key})
	}
	if len(items) < 2 && len(t.required) == 0 && !tried && !t.reread {
		return nil
	}
	return items
}

// conditions are those of the reads, and then the required ones.
func (t *Tx) conditions() []Item {
	var all []Item
	for _, k := range t.keys {
		if k.read.Kind != 0 {
			all = append(all, k.read)
		}
	}
	return append(all, t.required...)
}

// Check looks at the results of Gets. changed: what the function read has changed, so that it must
// run again. Otherwise failed is the first required condition that does not hold, if there is one.
func (t *Tx) Check(now []ItemResult) (changed bool, failed *Item) {
	conditions := t.conditions()
	reads := len(conditions) - len(t.required)
	for i := range conditions {
		it, r := &conditions[i], &now[i]
		condition := kvop.Op{Cond: it.Kind.traits().cond, CondVersion: it.ExpectVersion, CondValue: it.ExpectValue}
		switch holds := condition.ConditionHolds(r.Found, r.Version, r.Value); {
		case !holds && i < reads:
			return true, nil
		case !holds:
			return false, it
		}
	}
	return false, nil
}
