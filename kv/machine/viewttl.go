package machine

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"slices"

	"github.com/holdfastdb/holdfast/kv/feature"
	"github.com/holdfastdb/holdfast/kv/kvop"
)

// addTTLs sets TTL and Leased of the pairs of a page, in either direction, that expire.
func (v *View) addTTLs(pairs []Pair) error {
	if !v.expires || len(pairs) == 0 {
		return nil
	}
	if bytes.Compare(pairs[0].Key, pairs[len(pairs)-1].Key) > 0 {
		slices.Reverse(pairs)
		defer slices.Reverse(pairs)
	}
	owners := make([]uint64, len(pairs))
	err := v.eachExpiry(pairs[0].Key, pairs[len(pairs)-1].Key, func(key []byte, e expiry) {
		i, found := slices.BinarySearchFunc(pairs, key, func(p Pair, key []byte) int { return bytes.Compare(p.Key, key) })
		if found && pairs[i].Version == e.version { // otherwise the key was written again
			owners[i] = cmp.Or(owners[i], e.owner)
		}
	})
	if err != nil {
		return err
	}
	for i, owner := range owners {
		if owner == 0 {
			continue
		}
		ends, err := v.endOf(owner)
		if err != nil {
			return err
		}
		pairs[i].TTL, pairs[i].Leased = timeLeft(ends, v.clock), owner >= kvop.LeaseBit
	}
	return nil
}

// eachExpiry calls fn with the expiries of at least the keys from first to last. Below LevelExpiry
// they are not indexed by key, so it has to read all of them.
func (v *View) eachExpiry(first, last []byte, fn func(key []byte, e expiry)) error {
	keys := v.machine.keys
	if v.machine.feature.level < feature.LevelExpiry {
		at := len(keys.key(nil, kindAttached))
		return v.snapshot.Scan(keys.key(nil, kindAttached), keys.key(nil, kindAttached+1), func(record, value []byte) bool {
			version, _ := binary.Uvarint(value)
			fn(record[at+8:], expiry{version: version, owner: binary.BigEndian.Uint64(record[at:])})
			return true
		})
	}
	at := len(keys.expiry(nil, nil))
	var damaged error
	err := v.snapshot.Scan(keys.expiry(nil, first), append(keys.expiry(nil, last), 0), func(record, value []byte) bool {
		var e expiry
		if e, damaged = decodeExpiry(value); damaged == nil {
			fn(record[at:], e)
		}
		return damaged == nil
	})
	return cmp.Or(err, damaged)
}

// endOf returns the lease time at which the keys of an owner expire.
func (v *View) endOf(owner uint64) (int64, error) {
	if owner < kvop.LeaseBit {
		return int64(owner), nil
	}
	key := v.machine.keys.lease(nil, owner)
	value, found, err := v.snapshot.Get(key)
	if err != nil || !found {
		return 0, err
	}
	_, l, err := decodeLease(key[len(key)-8:], value)
	return l.ends, err
}
