package machine

import (
	"bytes"
	"fmt"
	"slices"
	"time"
)

// Pair is a key and its value, as a scan returns them.
type Pair struct {
	Key, Value []byte
	Version    uint64
	// TTL is the key's remaining TTL, or 0 if it does not expire. Lease is the lease that the key
	// is attached to, or 0. Both are set only if Page.TTLs asks for them.
	TTL   time.Duration
	Lease uint64
}

// copyPair returns a pair with its own copy of a key and a value, in one allocation.
func copyPair(key, value []byte, version uint64) Pair {
	both := slices.Concat(key, value)
	pair := Pair{Key: both[:len(key):len(key)], Version: version}
	if value != nil {
		pair.Value = both[len(key):]
	}
	return pair
}

// A page with more than fewPairs is likely to become full.
const fewPairs = 128

// Page describes one page of a scan.
type Page struct {
	// Prefix is the prefix of all keys. From is the last key of the previous page, which is
	// excluded. It is empty for the first page.
	Prefix, From []byte
	// Backward reads in descending order.
	Backward bool
	// Since, if not 0, omits the values of keys whose version is at most Since.
	Since uint64
	// TTLs makes a View report when keys expire.
	TTLs bool
	// Limit bounds the number of pairs, and Bytes the total size of their keys and values. The last
	// pair may exceed Bytes.
	Limit, Bytes int
}

// readPage reads a page from an image. scan must iterate in the direction that the page asks for.
func readPage(keys layout, scan func(lo, hi []byte, fn func(key, value []byte) bool) error, p *Page) (pairs []Pair, more bool, err error) {
	lo, hi := keys.data(nil, p.Prefix), keys.prefixEnd(p.Prefix)
	switch from := keys.data(nil, p.From); {
	case len(p.From) == 0:
	case p.Backward && bytes.Compare(from, hi) < 0:
		hi = from
	case !p.Backward && bytes.Compare(from, lo) >= 0:
		lo = append(from, 0) // the smallest key greater than from
	}
	size := 0
	var damaged error
	err = scan(lo, hi, func(key, record []byte) bool {
		if len(pairs) >= p.Limit || size >= p.Bytes {
			more = true
			return false
		}
		version, value, err := decodeValue(record)
		if err != nil {
			damaged = damagef("key %q is damaged: %w", key[kindLen:], err)
			return false
		}
		if version <= p.Since {
			value = nil
		}
		if len(pairs) == fewPairs {
			pairs = slices.Grow(pairs, min(p.Limit, 8*fewPairs)-fewPairs)
		}
		pair := copyPair(key[kindLen:], value, version)
		pairs = append(pairs, pair)
		size += len(pair.Key) + len(pair.Value)
		return true
	})
	if err == nil {
		err = damaged
	}
	if err != nil {
		return nil, false, fmt.Errorf("machine: partition %d: scan keys with prefix %q: %w", keys.group, p.Prefix, err)
	}
	return pairs, more, nil
}
