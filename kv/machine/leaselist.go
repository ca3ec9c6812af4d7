package machine

import (
	"bytes"
	"fmt"
	"slices"
	"time"
)

// LeaseInfo describes a lease.
type LeaseInfo struct {
	ID uint64
	// TTL is how long the lease lasts after a renewal, and Remaining how long it has left.
	TTL, Remaining time.Duration
	// User is the user whose quota the lease counts against, or empty.
	User string
	// Key is the first of the keys that were written with the lease, or nil.
	Key []byte
}

// ListLeases returns up to limit leases that have not expired and whose ids are greater than after,
// in ascending order. more reports whether there are others.
func (m *Machine) ListLeases(after uint64, limit int) (page []LeaseInfo, more bool, err error) {
	if err := m.readable(); err != nil {
		return nil, false, err
	}
	ids := m.leases.sortedIDs(func(id uint64, l lease) bool { return id > after && l.ends > m.leases.clock })
	for _, id := range ids[:min(limit, len(ids))] {
		l := m.leases.byID[id]
		info := LeaseInfo{ID: id, TTL: time.Duration(l.ttl), Remaining: time.Duration(min(l.ttl, l.ends-m.leases.clock)), User: l.user}
		prefix := m.keys.attached(nil, id, nil)
		err := m.engine.Scan(prefix, m.keys.key(nil, kindAttached+1), func(key, _ []byte) bool {
			if rest, found := bytes.CutPrefix(key, prefix); found {
				info.Key = bytes.Clone(rest)
			}
			return false
		})
		if err != nil {
			return nil, false, fmt.Errorf("machine: partition %d: read the keys of lease %016x: %w", m.keys.group, id, err)
		}
		page = append(page, info)
	}
	return page, len(ids) > limit, nil
}

// sortedIDs returns the ids of the leases that match, in ascending order.
func (ls *leases) sortedIDs(match func(id uint64, l lease) bool) (ids []uint64) {
	for id, l := range ls.byID {
		if match(id, l) {
			ids = append(ids, id)
		}
	}
	slices.Sort(ids)
	return ids
}
