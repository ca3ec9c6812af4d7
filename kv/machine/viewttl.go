package machine

import (
	"bytes"
	"cmp"
	"slices"

	"github.com/holdfastdb/holdfast/kv/feature"
)

// addTTLs sets TTL and Lease for those pairs of a page that expire. The page may be in ascending
// or descending order.
func (v *View) addTTLs(pairs []Pair) error {
	if !v.anyExpiry || len(pairs) == 0 {
		return nil
	}
	if bytes.Compare(pairs[0].Key, pairs[len(pairs)-1].Key) > 0 {
		slices.Reverse(pairs)
		defer slices.Reverse(pairs)
	}
	triggers := make([]trigger, len(pairs))
	err := v.eachExpiry(pairs[0].Key, pairs[len(pairs)-1].Key, func(key []byte, e expiry) {
		i, found := slices.BinarySearchFunc(pairs, key, func(p Pair, key []byte) int { return bytes.Compare(p.Key, key) })
		if found && pairs[i].Version == e.version { // otherwise the key was overwritten
			triggers[i] = cmp.Or(triggers[i], e.trigger)
		}
	})
	if err != nil {
		return err
	}
	for i, to := range triggers {
		if to == 0 {
			continue
		}
		deadline, err := v.deadlineOf(to)
		if err != nil {
			return err
		}
		pairs[i].TTL = remainingTTL(deadline, v.leaseTime, v.level)
		if to.isLease() {
			pairs[i].Lease = uint64(to)
		}
	}
	return nil
}

// eachExpiry calls fn with the expiries of the keys from first to last, and possibly of other keys.
// Below LevelExpiry there is no expiry index, so it has to read all attachments.
func (v *View) eachExpiry(first, last []byte, fn func(key []byte, e expiry)) error {
	keys := v.keys
	if v.level < feature.LevelExpiry {
		return v.snapshot.Scan(keys.key(nil, kindAttachment), keys.key(nil, kindAttachment+1), func(record, value []byte) bool {
			fn(decodeAttachment(record[kindLen:], value))
			return true
		})
	}
	var damaged error
	err := v.snapshot.Scan(keys.expiry(nil, first), append(keys.expiry(nil, last), 0), func(record, value []byte) bool {
		var e expiry
		if e, damaged = decodeExpiry(value); damaged == nil {
			fn(record[kindLen:], e)
		}
		return damaged == nil
	})
	return cmp.Or(err, damaged)
}

// deadlineOf returns the lease time at which the keys with a trigger expire.
func (v *View) deadlineOf(to trigger) (int64, error) {
	if !to.isLease() {
		return int64(to), nil
	}
	key := v.keys.lease(nil, uint64(to))
	value, found, err := v.snapshot.Get(key)
	if err != nil || !found {
		return 0, err
	}
	_, l, err := decodeLease(key[len(key)-8:], value)
	return l.deadline, err
}
