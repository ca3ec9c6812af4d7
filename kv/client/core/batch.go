package core

import (
	"fmt"

	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/kvpb"
)

// batchGroup returns the group that a batch is sent to: that of its keys, or the home of a
// transaction. A batch of Gets in several partitions has none, since it is split.
func (c *Core) batchGroup(now env.Instant, o *op) (*group, string) {
	items, first := o.spec.Items, c.groupOf(now, o.spec.Items[0].Key)
	other := 1
	for other < len(items) && (!c.sharded() || c.routes.partitionOf(items[other].Key) == int(first.id)) {
		other++
	}
	why := ""
	switch {
	case other == len(items):
		return first, ""
	case o.read && o.spec.Stale:
		why = "stale reads show no common moment: use a multi-get"
	case o.read && !o.txn:
		return nil, ""
	case o.spec.NoSession:
		why = "such a batch needs a session"
	default:
		o.txn = true
		return c.partition(now, c.routes.home(items)), ""
	}
	return nil, fmt.Sprintf("items 0 and %d are in different partitions (%d and %d): %s",
		other, first.id, c.routes.partitionOf(items[other].Key), why)
}

// home returns the partition with most writes, the lowest one of several. One in which something
// ends with a lease goes first: only the home can have that, and below feature level 6 a time.
func (t *table) home(items []Item) int {
	in, writes := make([]int, len(items)), make(map[int]int)
	for i := range items {
		in[i] = t.partitionOf(items[i].Key)
		switch it := &items[i]; {
		case it.Lease != 0:
			writes[in[i]] += len(items) * len(items)
		case it.TTL != 0:
			writes[in[i]] += len(items)
		case it.Kind != Get && it.Kind < RequireVersion:
			writes[in[i]]++
		}
	}
	best := in[0]
	for _, p := range in {
		if writes[p] > writes[best] || writes[p] == writes[best] && p < best {
			best = p
		}
	}
	return best
}

// aborted begins a transaction again: its number is used up, so no attempt under it can take
// effect.
func (c *Core) aborted(now env.Instant, o *op, ep int, resp *kvpb.Response) {
	o.note(ep, resp)
	if g := o.group; o.session == g.sess.id {
		g.sess.complete(o.seq)
		c.touch(g)
	}
	o.renumber()
	c.backOff(now, o, false)
}

// maxRounds is how often a batch of Gets is read without locks.
const maxRounds = 4

// compare ends a batch of Gets in several partitions if the last two rounds show the same
// (CORE-26). Otherwise another one begins.
func (c *Core) compare(o *op) {
	s := o.split
	switch {
	case s.first != nil:
		err := *s.first
		err.Attempts = s.sent
		c.finish(o, Completion{Outcome: Failed, Err: &err})
	case s.unchanged():
		r := Result{Items: s.items}
		for i, it := range r.Items {
			r.Items[i] = ItemResult{Found: it.Found, Version: it.Version, Value: it.Value, TTL: it.TTL}
		}
		r.ItemResult = r.Items[0]
		c.finish(o, Completion{Outcome: OK, Result: r})
	default:
		s.rounds++
		s.valueBytes = 0
		s.before, s.items, s.begun = s.items, make([]ItemResult, len(s.items)), 0
		c.hold(o, splitting)
	}
}

// unchanged tells whether there was a moment between the last two rounds at which everything was as
// the last one shows it.
func (s *split) unchanged() bool {
	if s.before == nil {
		return false
	}
	for n, share := range s.shares {
		for _, i := range share.items {
			before, now := &s.before[i], &s.items[i]
			if now.Found != before.Found || now.Version != before.Version {
				return false
			}
			// A node of an older version does not tell what was erased.
			if !now.Found && (s.erased[n] == 0 || s.erased[n] > before.Index) {
				return false
			}
		}
	}
	return true
}

// readLocked reads a batch of Gets as a transaction, since its keys are written all the time.
func (c *Core) readLocked(now env.Instant, o *op) {
	o.txn, o.split = true, nil
	o.spec.Follower, o.spec.NoSession = false, false
	o.group, _ = c.batchGroup(now, o)
	o.active = true
	c.active++
	c.dispatch(now, o)
}
