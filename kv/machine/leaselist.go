package machine

import (
	"bytes"
	"fmt"
	"slices"
	"time"
)

// LeaseInfo describes a key lease.
type LeaseInfo struct {
	ID uint64
	// TTL is how long the lease lasts after a renewal, and Remaining is how long it has left.
	TTL, Remaining time.Duration
	// User is the user whose quota the lease counts against, or empty.
	User string
	// Key is the lowest key that was written with the lease, or nil.
	Key []byte
}

// list implements Machine.ListLeases.
func (t *leaseTable) list(after uint64, limit int) (page []LeaseInfo, more bool, err error) {
	ids := t.sortedIDs(func(id uint64, l lease) bool { return id > after && l.deadline > t.clock })
	for _, id := range ids[:min(limit, len(ids))] {
		l, keys := t.byID[id], t.store.keys
		info := LeaseInfo{ID: id, TTL: time.Duration(l.ttl), Remaining: remainingTTL(l.deadline, t.clock, t.store.feature.level), User: l.user}
		prefix := keys.attachment(nil, trigger(id), nil)
		err := t.store.scanRecords(prefix, keys.key(nil, kindAttachment+1), func(key, _ []byte) bool {
			if rest, found := bytes.CutPrefix(key, prefix); found {
				info.Key = bytes.Clone(rest)
			}
			return false
		})
		if err != nil {
			return nil, false, fmt.Errorf("machine: partition %d: read the keys of lease %016x: %w", keys.group, id, err)
		}
		page = append(page, info)
	}
	return page, len(ids) > limit, nil
}

// sortedIDs returns the IDs of the matching leases in ascending order.
func (t *leaseTable) sortedIDs(match func(id uint64, l lease) bool) (ids []uint64) {
	for id, l := range t.byID {
		if match(id, l) {
			ids = append(ids, id)
		}
	}
	slices.Sort(ids)
	return ids
}
