package keyspace

import (
	"bytes"
	"slices"
	"sort"
)

// churn lists the keys that recent revisions have created and deleted. It tells how the set of keys
// differs between two revisions without reading the history, most of which are updates.
//
// It is only kept in memory. A copy of it stays valid, because no event is ever changed in place.
type churn struct {
	// events has all creations and deletions after the revision since, in order.
	events []churnEvent
	since  int64
	bytes  int
}

type churnEvent struct {
	key      []byte
	revision int64
	// keys is 1 for a creation, and -1 for a deletion.
	keys int64
}

// size includes the unused capacity of churn.events, and what has been trimmed from its front.
func (e *churnEvent) size() int { return 64 + len(e.key) }

// forgetCounts discards the churn, the censuses, and what an index knows of the history.
func (k *space) forgetCounts() {
	k.churn = churn{since: k.revision}
	k.censuses = &censuses{}
	k.history = &historyID{}
}

// add notes a change that creates or deletes its key.
func (c *churn) add(ch *change) {
	e := churnEvent{key: bytes.Clone(ch.key), revision: ch.head.at.revision, keys: 1}
	if !ch.head.exists() {
		e.keys = -1
	}
	c.events = append(c.events, e)
	c.bytes += e.size()
}

// trim forgets the oldest events until the others fit into limit bytes.
func (c *churn) trim(limit int) {
	excess := c.bytes - limit
	for c.bytes > limit {
		c.since = c.events[0].revision
		c.bytes -= c.events[0].size()
		c.events = c.events[1:]
	}
	// The array keeps the trimmed events alive until it is full, which may be never after a large
	// deletion.
	if excess > limit/4 {
		c.events = append([]churnEvent(nil), c.events...)
	}
}

// covers reports whether all events after a revision are known.
func (c *churn) covers(revision int64) bool { return revision >= c.since }

// between returns the events that distinguish two covered revisions, which may be in either order.
func (c *churn) between(a, b int64) []churnEvent {
	upTo := func(revision int64) int {
		return sort.Search(len(c.events), func(i int) bool { return c.events[i].revision > revision })
	}
	return c.events[upTo(min(a, b)):upTo(max(a, b))]
}

// firstDeletions returns a tombstone for each of the first limit keys of a span that the events
// delete, and the next such key, or nil.
func firstDeletions(events []churnEvent, span Span, limit int) (deleted []keyHead, next []byte) {
	keepFirst := func() {
		slices.SortFunc(deleted, func(a, b keyHead) int { return bytes.Compare(a.key, b.key) })
		deleted = slices.CompactFunc(deleted, func(a, b keyHead) bool { return bytes.Equal(a.key, b.key) })
		if len(deleted) > limit {
			next = deleted[limit].key
			span.To = next
			deleted = deleted[:limit]
		}
	}
	for _, e := range events {
		if e.keys > 0 || !span.Contains(e.key) {
			continue
		}
		deleted = append(deleted, keyHead{e.key, head{at: position{revision: e.revision}}})
		if len(deleted) > 2*limit {
			keepFirst()
		}
	}
	keepFirst()
	return deleted, next
}
