package core

import "github.com/holdfastdb/holdfast/kv/env"

// coordinatorOf returns the coordinator partition of a transaction: the partition with the most
// writes, or the lowest such partition (CORE-25). What only the coordinator partition can do takes
// precedence: operations on a lease, then puts with a lease (below feature level 8), then puts with
// a TTL (below level 6).
func (t *table) coordinatorOf(items []Item) int {
	partitions, weights := make([]int, len(items)), make(map[int]int)
	for i := range items {
		partitions[i] = t.partitionOf(items[i].Key)
		switch it := &items[i]; {
		case it.Lease != 0 && !it.Kind.traits().op.Writes():
			return partitions[i]
		case it.Lease != 0:
			weights[partitions[i]] += len(items) * len(items)
		case it.TTL != 0:
			weights[partitions[i]] += len(items)
		case it.Kind.mutates():
			weights[partitions[i]]++
		}
	}
	best := partitions[0]
	for _, p := range partitions {
		if weights[p] > weights[best] || weights[p] == weights[best] && p < best {
			best = p
		}
	}
	return best
}

// maxRounds is how often a batch of Gets that spans partitions is read before it takes key locks.
const maxRounds = 4

// finishRound ends a batch of Gets that spans partitions if its last two rounds agree (CORE-26).
// Otherwise it starts another round.
func (sp *splitter) finishRound(o *op) {
	s := o.split
	switch {
	case s.firstErr != nil:
		err := *s.firstErr
		err.Attempts = s.attempts
		sp.dispatcher.finish(o, Completion{Outcome: Failed, Err: &err})
	case s.result.ConditionFailed: // a range has changed
		sp.dispatcher.finish(o, Completion{Outcome: OK, Result: Result{ConditionFailed: true, Items: make([]ItemResult, len(o.spec.Items))}})
	case s.unchanged():
		r := Result{Items: s.items[:len(o.spec.Items)]}
		for i, it := range r.Items {
			r.Items[i] = ItemResult{Found: it.Found, Version: it.Version, Value: it.Value, TTL: it.TTL}
		}
		r.ItemResult = r.Items[0]
		sp.dispatcher.finish(o, Completion{Outcome: OK, Result: r})
	default:
		s.rounds++
		s.valueBytes = 0
		s.previous, s.items, s.started = s.items, make([]ItemResult, len(s.items)), 0
		sp.ops.hold(o, splitting)
	}
}

// unchanged reports whether no key changed between the last two rounds. If so, the results are a
// consistent snapshot as of the time between these rounds.
func (s *split) unchanged() bool {
	if s.previous == nil {
		return false
	}
	for n, share := range s.shares {
		for _, i := range share.items {
			before, now := &s.previous[i], &s.items[i]
			if now.Found != before.Found || now.Version != before.Version {
				return false
			}
			// An absent key may have been written and deleted in between, and so may a key in a
			// range, whose result is never Found. Older nodes do not report their last delete.
			if !now.Found && (s.lastDelete[n] == 0 || s.lastDelete[n] > before.Index) {
				return false
			}
		}
	}
	return true
}

// readWithLocks turns a batch of Gets into a transaction, because its keys keep changing.
func (sp *splitter) readWithLocks(now env.Instant, o *op) {
	o.txn, o.split = true, nil
	o.spec.Follower, o.spec.NoSession = false, false
	o.group, _ = sp.router.batchGroup(now, o)
	sp.ops.activate(o)
	sp.dispatcher.dispatch(now, o)
}
