package machine

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"

	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/feature"
	"github.com/holdfastdb/holdfast/raft"
)

// KeyCount describes the users' keys in the state of one replica, without those of keyspaces.
type KeyCount struct {
	// Owner is the replica, and Index its applied index. Both are 0 if the group has no state.
	Owner raft.ReplicaID
	Index uint64
	// Expiring is the number of Keys that have a TTL or a lease.
	Keys, Expiring uint64
	// Bytes is the total length of the keys and their values.
	Bytes uint64
}

// ErrCountStopped is returned by CountKeys if its caller has stopped it.
var ErrCountStopped = errors.New("the count was stopped")

// countStep is the number of records that CountKeys reads at a time.
const countStep = 1024

// CountKeys counts the keys of a group by reading all of them. It does not involve the group's
// Machine, so it may run on any goroutine, and writes pay nothing for it. snapshot must not change.
// stop is called regularly, and ends the count by returning true.
func CountKeys(snapshot env.Reader, group raft.GroupID, stop func() bool) (KeyCount, error) {
	c := keyCounter{snapshot: snapshot, keys: layout{group: group}, stop: stop}
	if err := c.run(); err != nil {
		return KeyCount{}, fmt.Errorf("machine: partition %d: count the keys: %w", group, err)
	}
	return c.count, nil
}

// keyCounter is one call of CountKeys.
type keyCounter struct {
	snapshot env.Reader
	keys     layout
	stop     func() bool
	count    KeyCount
}

// keyVersion names one version of a key.
type keyVersion struct {
	key     []byte
	version uint64
}

// locate finds the replica's state, and returns its feature level.
func (c *keyCounter) locate() (level uint64, err error) {
	value, found, err := c.snapshot.Get(c.keys.outside(kindOwner))
	if err != nil || !found {
		return 0, err
	}
	owner, err := decodeOwnerRecord(value)
	if err != nil {
		return 0, err
	}
	c.count.Owner, c.keys.image = owner.owner, owner.image
	return c.readPosition()
}

func (c *keyCounter) run() error {
	level, err := c.locate()
	if err != nil || c.count.Index == 0 {
		return err
	}
	if level < feature.LevelExpiry {
		if err := c.countData(nil, nil, nil); err != nil {
			return err
		}
		return c.countAttached()
	}
	// The expiry index is in the same order as the keys, so the two are merged piece by piece.
	for from := []byte(nil); ; {
		expiring, err := c.readExpiries(from)
		if err != nil {
			return err
		}
		if len(expiring) < countStep {
			return c.countData(from, nil, expiring)
		}
		to := append(bytes.Clone(expiring[len(expiring)-1].key), 0)
		if err := c.countData(from, to, expiring); err != nil {
			return err
		}
		from = to
	}
}

// readPosition sets the index of the count, and returns the feature level at that index.
func (c *keyCounter) readPosition() (level uint64, err error) {
	value, found, err := c.snapshot.Get(c.keys.key(nil, kindMeta))
	if err != nil || !found {
		return 0, err
	}
	at, err := decodeMeta(value)
	if err != nil {
		return 0, err
	}
	c.count.Index = at.index
	if value, _, err = c.snapshot.Get(c.keys.key(nil, kindFormat)); err != nil {
		return 0, err
	}
	state, err := decodeFeature(value, feature.MaxLevel)
	return state.level, err
}

// readExpiries returns up to countStep entries of the expiry index, starting at a key.
func (c *keyCounter) readExpiries(from []byte) (expiring []keyVersion, err error) {
	var damaged error
	err = c.snapshot.Scan(c.keys.expiry(nil, from), c.keys.key(nil, kindExpiry+1), func(key, value []byte) bool {
		var e expiry
		e, damaged = decodeExpiry(value)
		expiring = append(expiring, keyVersion{bytes.Clone(key[kindLen:]), e.version})
		return damaged == nil && len(expiring) < countStep
	})
	if c.stop() {
		return nil, ErrCountStopped
	}
	return expiring, cmp.Or(err, damaged)
}

// countData counts the keys in [from, to), or up to the last key if to is nil. expiring lists, in
// key order, the versions that expire. Some of them may have been overwritten or deleted.
func (c *keyCounter) countData(from, to []byte, expiring []keyVersion) error {
	end := c.keys.key(nil, kindData+1)
	if to != nil {
		end = c.keys.data(nil, to)
	}
	var stopped error
	err := c.snapshot.Scan(c.keys.data(nil, from), end, func(engineKey, record []byte) bool {
		key := engineKey[kindLen:]
		version, value, err := decodeValue(record)
		c.count.Keys++
		c.count.Bytes += uint64(len(key) + len(value))
		for len(expiring) > 0 && bytes.Compare(expiring[0].key, key) < 0 {
			expiring = expiring[1:]
		}
		if len(expiring) > 0 && expiring[0].version == version && bytes.Equal(expiring[0].key, key) {
			c.count.Expiring++
		}
		stopped = err
		if c.count.Keys%countStep == 0 && c.stop() {
			stopped = ErrCountStopped
		}
		return stopped == nil
	})
	return cmp.Or(err, stopped)
}

// countAttached counts the expiring keys below LevelExpiry, where there is no expiry index.
func (c *keyCounter) countAttached() error {
	// One command may have attached the same version of a key to several triggers.
	counted := map[string]bool{}
	var stopped error
	err := c.snapshot.Scan(c.keys.key(nil, kindAttachment), c.keys.key(nil, kindAttachment+1), func(engineKey, value []byte) bool {
		key, e := decodeAttachment(engineKey[kindLen:], value)
		var record []byte
		record, _, stopped = c.snapshot.Get(c.keys.data(nil, key))
		if version, _, err := decodeValue(record); err == nil && version == e.version {
			counted[string(key)] = true
		}
		if c.stop() {
			stopped = ErrCountStopped
		}
		return stopped == nil
	})
	c.count.Expiring = uint64(len(counted))
	return cmp.Or(err, stopped)
}
