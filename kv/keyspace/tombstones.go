package keyspace

import (
	"bytes"
	"slices"
)

// bury moves a tombstone out of the way of ranges at the current revision (ETCD-8). It stays there
// until it is swept, even if the key is created again, so that puts need not look for it.
func (k *space) bury(h keyHead) {
	k.set(headKey(h.key), nil)
	k.set(tombstoneKey(h.key), h.encode())
}

// followsLoadedDeletion reports whether a head may follow a deletion that a load has added at the
// revision from. Such a deletion has replaced no version, and can only be at the horizon.
func (k *space) followsLoadedDeletion(h keyHead, from int64) (bool, error) {
	if from != k.horizon || !h.exists() {
		return false, nil
	}
	var tombstone head
	_, err := k.getNumbers(tombstoneKey(h.key), tombstone.fields())
	return tombstone.at.revision >= from, err
}

// headsPerSweptChange is how many heads buryOld examines for about the cost of sweeping a change.
const headsPerSweptChange = 4

// buryOld buries the next tombstones that were written before the upgrade.
func (k *space) buryOld(budget int) error {
	if k.buryFrom == "" {
		return nil
	}
	heads, next, err := k.heads([]byte(k.buryFrom), []byte{0}, headsPerSweptChange*budget)
	if err != nil {
		return err
	}
	for _, h := range heads {
		if !h.exists() {
			k.bury(h)
		}
	}
	k.buryFrom = string(next)
	return nil
}

// forgetTombstone deletes the tombstone of a deletion, unless a later change has replaced it.
func (k *space) forgetTombstone(c *change) error {
	var places []string
	if k.upgraded {
		places = append(places, tombstoneKey(c.key))
	}
	if !k.upgraded || k.buryFrom != "" {
		places = append(places, headKey(c.key))
	}
	for _, record := range places {
		var h head
		if _, err := k.getNumbers(record, h.fields()); err != nil {
			return err
		}
		if h == c.head {
			k.set(record, nil)
		}
	}
	return nil
}

// headsAndTombstones is like heads, but includes the buried tombstones. If after is not 0, it may
// leave out those up to that revision, and may return any later tombstone of a deleted key.
func (k *space) headsAndTombstones(key, end []byte, limit int, after int64) (heads []keyHead, next []byte, err error) {
	heads, next, err = k.heads(key, end, limit)
	if err != nil || !k.upgraded {
		return heads, next, err
	}
	if len(end) == 0 {
		if heads[0].head == (head{}) {
			_, err = k.getNumbers(tombstoneKey(key), heads[0].fields())
		}
		return heads, nil, err
	}
	if next != nil {
		end = next
	}
	buried, more, err := k.tombstones(SpanOf(key, end), limit, after)
	if err != nil || len(buried) == 0 {
		return heads, next, err
	}
	if more != nil {
		next = more
		heads = slices.DeleteFunc(heads, func(h keyHead) bool { return bytes.Compare(h.key, more) >= 0 })
	}
	heads = append(heads, buried...)
	slices.SortFunc(heads, func(a, b keyHead) int {
		if order := bytes.Compare(a.key, b.key); order != 0 {
			return order
		}
		return b.at.compare(a.at) // The newest head of a key comes first, and is kept.
	})
	heads = slices.CompactFunc(heads, func(a, b keyHead) bool { return bytes.Equal(a.key, b.key) })
	if len(heads) > limit {
		return heads[:limit], heads[limit].key, nil
	}
	return heads, next, nil
}

// tombstones returns the first buried tombstones of a span, and where they continue. If the churn
// knows which keys were deleted after the revision, older deletions cost nothing (ETCD-8).
func (k *space) tombstones(span Span, limit int, after int64) (buried []keyHead, next []byte, err error) {
	if after == 0 || !k.churn.covers(after) {
		return k.scanHeads(kindTombstone, span, limit)
	}
	recent := k.churn.between(after, k.revision)
	// After many changes elsewhere, it is cheaper to read the few tombstones that the span may have.
	if len(recent) > limit {
		buried, next, err = k.scanHeads(kindTombstone, span, limit)
		if err != nil || next == nil {
			return buried, nil, err
		}
	}
	buried, next = firstDeletions(recent, span, limit)
	return buried, next, nil
}
