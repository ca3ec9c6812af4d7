package machine

import (
	"bytes"
	"fmt"
	"time"
)

// Pair is one key of a scan.
type Pair struct {
	Key, Value []byte
	Version    uint64
	// TTL is how long the key has left, or 0 if it does not expire. Leased is set if it expires
	// with a lease. Both are only set if Page.TTLs asks for them.
	TTL    time.Duration
	Leased bool
}

// Scan returns the pairs whose keys have the prefix and are above after, ascending: at most limit,
// and none after their keys and values reach maxBytes. more reports whether there are others. After
// a final error or during a restore it returns an error, like Get.
func (m *Machine) Scan(prefix, after []byte, limit, maxBytes int) (pairs []Pair, more bool, err error) {
	if err := m.readable(); err != nil {
		return nil, false, err
	}
	return m.page(m.engine.Scan, &Page{Prefix: prefix, From: after, Limit: limit, Bytes: maxBytes})
}

// Page says what to read.
type Page struct {
	// Prefix begins all keys. From is the key where the previous page ended, which is left out;
	// empty for the first page.
	Prefix, From []byte
	// Backward reads in descending order.
	Backward bool
	// Since, if not 0, leaves out the values of keys with this version or a lower one.
	Since uint64
	// TTLs makes a View report when keys expire.
	TTLs bool
	// Limit bounds the pairs, and Bytes their keys and values: the last pair may exceed it.
	Limit, Bytes int
}

// page reads a page with scan, which has the direction of the page.
func (m *Machine) page(scan func(lo, hi []byte, fn func(key, value []byte) bool) error, p *Page) (pairs []Pair, more bool, err error) {
	lo, hi := m.keys.data(nil, p.Prefix), m.prefixEnd(p.Prefix)
	switch from := m.keys.data(nil, p.From); {
	case len(p.From) == 0:
	case p.Backward && bytes.Compare(from, hi) < 0:
		hi = from
	case !p.Backward && bytes.Compare(from, lo) >= 0:
		lo = append(from, 0) // the next key after it
	}
	size, skip := 0, len(m.keys.data(nil, nil))
	var damaged error
	err = scan(lo, hi, func(key, record []byte) bool {
		if len(pairs) >= p.Limit || size >= p.Bytes {
			more = true
			return false
		}
		version, value, err := decodeValue(record)
		if err != nil {
			damaged = damagef("key %q is damaged: %w", key[skip:], err)
			return false
		}
		pair := Pair{Key: bytes.Clone(key[skip:]), Version: version}
		if version > p.Since {
			pair.Value = bytes.Clone(value)
		}
		pairs = append(pairs, pair)
		size += len(pair.Key) + len(pair.Value)
		return true
	})
	if err == nil {
		err = damaged
	}
	if err != nil {
		return nil, false, fmt.Errorf("machine: partition %d: scan keys with prefix %q: %w", m.keys.group, p.Prefix, err)
	}
	return pairs, more, nil
}

// prefixEnd is the engine key after all data with the prefix.
func (m *Machine) prefixEnd(prefix []byte) []byte {
	for n := len(prefix); n > 0; n-- {
		if prefix[n-1] != 0xff {
			end := m.keys.data(nil, prefix[:n])
			end[len(end)-1]++
			return end
		}
	}
	return m.keys.key(nil, kindData+1)
}
