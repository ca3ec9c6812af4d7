package core

import (
	"bytes"
	"fmt"
	"time"

	"github.com/holdfastdb/holdfast/kv/kvop"
)

// Tx is the state of one attempt of a transaction: the keys and ranges that it has read, the
// conditions that it requires, and its buffered writes. No keys are locked during the attempt.
// Instead, Items returns the writes together with conditions that the keys read have not changed.
//
// The attempt's reads may be inconsistent with each other. An error of the transaction function, or
// the success of a read-only attempt, therefore counts only after Check has confirmed the results
// of Gets. A TxnRun takes care of these steps.
type Tx struct {
	// keys are in the order of their first use.
	keys     []*txKey
	byName   map[string]*txKey
	required []Item
	lists    txLists
	// written is nil until the attempt lists keys.
	written *writtenKeys
	// reread is set if a key was read a second time to get its TTL.
	reread bool
	// usage covers keys. It is kept up to date because scripts ask for it after every command.
	usage TxUsage
}

// txKey is a key as the transaction function sees it.
type txKey struct {
	key []byte
	// read is the condition that the key is still as it was read. Its Kind is 0 if the key was not
	// read.
	read Item
	// writes consists of at most one put or delete, followed by any increments.
	writes []Item
	// value is nil if the key is absent. known is set if the key was read or written, but not after
	// an increment, whose sum is known only at commit.
	value []byte
	known bool
	// ttl is the key's remaining TTL in the cluster, if ttlRead is set.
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
		t.usage.Keys++
		t.usage.Bytes += len(key)
	}
	return k
}

// Get returns the value of key, or nil if it is absent. If known is false, the caller must first
// read the key from the cluster and pass the result to Read. Get fails if the attempt has
// incremented the key.
func (t *Tx) Get(key []byte) (value []byte, known bool, err error) {
	k := t.byName[string(key)]
	if k == nil {
		value, known = t.lists.get(key)
	} else if known, err = t.knows(key); known {
		value = bytes.Clone(k.value)
	}
	return value, known, err
}

// knows is Get without the copy of the value.
func (t *Tx) knows(key []byte) (bool, error) {
	k := t.byName[string(key)]
	if k == nil {
		_, listed := t.lists.get(key)
		return listed, nil
	}
	if !k.known {
		return false, fmt.Errorf("the value of %q is not known after an increment: read it first", key)
	}
	return true, nil
}

// Read records the result of reading a key that Get did not know.
func (t *Tx) Read(key []byte, r *ItemResult) {
	k := t.at(key)
	k.known = true
	k.require(r)
	if r.Found {
		t.update(k, append([]byte{}, r.Value...), k.writes)
	}
}

func (k *txKey) require(r *ItemResult) {
	k.read = Item{Kind: RequireAbsent, Key: k.key}
	if r.Found {
		k.read.Kind, k.read.ExpectVersion = RequireVersion, r.Version
	}
}

// TTL returns the remaining TTL of key, or 0 if it is absent or does not expire. If known is false,
// the caller must first read the TTL from the cluster and pass the result to ReadTTL.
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

// setsTTL reports whether the buffered writes replace the key's TTL.
func (k *txKey) setsTTL() bool { return len(k.writes) > 0 && !k.writes[len(k.writes)-1].KeepTTL }

// ReadTTL records the result of reading a key whose TTL was not known.
func (t *Tx) ReadTTL(key []byte, r *ItemResult) {
	k := t.at(key)
	k.ttl, k.ttlRead = r.TTL, true
	switch {
	case k.read.Kind != 0:
		t.reread = true
	case len(k.writes) == 0:
		t.Read(key, r)
	default:
		k.require(r)
	}
}

// PutKeepTTL stores value under key, and preserves the key's TTL or lease.
func (t *Tx) PutKeepTTL(key, value []byte) {
	k := t.at(key)
	if k.setsTTL() {
		t.Put(key, value, k.writes[len(k.writes)-1].TTL)
		return
	}
	t.Put(key, value, 0)
	k.writes[0].KeepTTL = true
}

// Put stores value under key with a TTL, or without expiry if ttl is 0.
func (t *Tx) Put(key, value []byte, ttl time.Duration) {
	k := t.at(key)
	k.known = true
	own := append([]byte{}, value...)
	t.update(k, own, []Item{{Kind: Put, Key: k.key, Value: own, TTL: ttl}})
}

// Delete removes key.
func (t *Tx) Delete(key []byte) {
	k := t.at(key)
	k.known = true
	t.update(k, nil, []Item{{Kind: Delete, Key: k.key}})
}

// Erase is an alias of Delete.
func (t *Tx) Erase(key []byte) { t.Delete(key) }

// Increment adds delta to the integer under key, without reading it.
func (t *Tx) Increment(key []byte, delta int64) {
	k := t.at(key)
	k.known = false
	t.update(k, nil, append(k.writes, Item{Kind: Increment, Key: k.key, Delta: delta}))
}

// Require adds a condition, which is an item of kind RequireVersion, RequireValue or RequireAbsent.
func (t *Tx) Require(it Item) error {
	if !it.Kind.isRequirement() {
		return fmt.Errorf("a %s is not a condition", it.Kind)
	}
	it.Key, it.ExpectValue = bytes.Clone(it.Key), bytes.Clone(it.ExpectValue)
	t.required = append(t.required, it)
	return nil
}

// Items returns the batch that commits the attempt, or nil if the attempt writes nothing.
func (t *Tx) Items() []Item {
	items, writes := t.required[:len(t.required):len(t.required)], false
	for _, k := range t.keys {
		pending := k.writes
		writes = writes || len(pending) > 0
		switch {
		case k.read.Kind == 0:
		case len(pending) > 0 && pending[0].Kind == Put: // one item checks the read and writes
			put := pending[0]
			put.Kind, put.ExpectVersion = PutIfAbsent, k.read.ExpectVersion
			if put.ExpectVersion > 0 {
				put.Kind = CASVersion
			}
			items, pending = append(items, put), pending[1:]
		default:
			items = append(items, k.read)
		}
		items = append(items, pending...)
	}
	if !writes {
		return nil
	}
	return append(items, t.lists.conditions()...)
}

// Gets returns the batch that rereads the keys for Check, and that fails its condition if a listed
// range has changed. It returns nil if no validation is
// needed, as for a single read, which is always consistent. tried says that the batch of Items was
// submitted and had no effect.
func (t *Tx) Gets(tried bool) []Item {
	var items []Item
	for _, it := range t.conditions() {
		items = append(items, Item{Kind: Get, Key: it.Key})
	}
	if len(items)+t.lists.reads() < 2 && len(t.required) == 0 && !tried && !t.reread {
		return nil
	}
	return append(items, t.lists.conditions()...)
}

// conditions returns the conditions of the reads, followed by the required conditions.
func (t *Tx) conditions() []Item {
	var all []Item
	for _, k := range t.keys {
		if k.read.Kind != 0 {
			all = append(all, k.read)
		}
	}
	return append(all, t.required...)
}

// Check evaluates the results of Gets. changed reports that a key that the attempt read has
// changed, so that the transaction must be retried. Otherwise failed is the first required
// condition that does not hold, if any.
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
