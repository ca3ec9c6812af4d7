package core

import (
	"bytes"
	"math/rand/v2"
	"slices"

	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/kvop"
	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/kv/ordered"
)

const (
	// reserveAfter is the number of conflicts after which a transaction reserves its keys.
	reserveAfter = 2
	// maxReservedAtOnce is the default of Config.MaxItems, which bounds the keys of one read.
	maxReservedAtOnce = 1024
)

// txnTurn decides when the attempts of a transaction reserve their keys, and for how long
// (CORE-40). Each attempt has a reservation of its own, so that late requests of one attempt cannot
// end the reservation of the next.
type txnTurn struct {
	// allowed is TxnSpec.Reserve, until a node rejects a reservation.
	allowed bool
	since   int64
	// conflicts counts the failed attempts. contended is set once a read has met the reservation of
	// another transaction, or a list has had to reserve its range.
	conflicts int
	contended bool
	// writes is set once an attempt has had a write.
	writes bool
	// mayCopy is TxnSpec.Copy, and copies is set if the current attempt runs on a copy. toCopy is
	// what it needs for that, until the caller has asked.
	mayCopy, copies bool
	toCopy          *ReadSet
	// began is when the current attempt began, and lastRead when its latest operation ended. current
	// is its reservation, or nil.
	began, lastRead env.Instant
	current         *Reservation
	holds           holdTimer
	// operations counts the operations of the current attempt that have ended.
	operations int
	// expected are the keys that the previous attempt read, until this attempt has claimed them.
	expected [][]byte
	// claimed are the reads whose keys may still be reserved. claimedKeys has the keys that the
	// attempt has claimed.
	claimed     []Item
	claimedKeys map[string]bool
}

// wanted reports whether the next attempt reserves its keys.
func (t *txnTurn) wanted() bool { return t.allowed && (t.contended || t.conflicts >= reserveAfter) }

// due reports whether the next attempt is the first to reserve its keys. It needs no backoff,
// because it will wait in the leader's queue.
func (t *txnTurn) due() bool { return t.current == nil && t.wanted() }

// begin starts an attempt. previous is the state of the last attempt, or nil.
func (t *txnTurn) begin(now env.Instant, random *rand.PCG, previous *Tx) {
	last := now.Sub(t.began)
	t.writes = t.writes || previous != nil && previous.Usage().Writes > 0
	if !t.writes { // a reader must not ask for more because a node has denied it a reservation
		last = t.lastRead.Sub(t.began)
	} else if t.current != nil {
		last = max(last, t.current.Hold)
	}
	t.began, t.current, t.expected, t.claimed, t.toCopy = now, nil, nil, nil, nil
	t.claimedKeys = nil
	hold := t.holds.after(last, t.operations)
	t.operations = 0
	// If a copy has not sufficed, what the function reads depends on keys that keep changing.
	t.copies = t.mayCopy && previous != nil && len(previous.required) == 0 && !t.writes && !t.copies
	if t.copies {
		t.toCopy = previous.readSet()
		return
	}
	if !t.wanted() {
		return
	}
	t.current = &Reservation{ID: random.Uint64() | 1, Since: t.since, Hold: hold, Shared: !t.writes}
	t.claimedKeys = map[string]bool{}
	for _, k := range previous.keys {
		if k.read.Kind != 0 {
			t.expected = append(t.expected, k.key)
		}
	}
}

// operationEnded notes when an operation of the attempt has ended. Of the intervals between those
// times, the shortest contains the least work of the function, and so counts as the round trip.
func (t *txnTurn) operationEnded(now env.Instant) {
	t.holds.observe(now.Sub(max(t.began, t.lastRead)))
	t.lastRead = now
	t.operations++
}

// withExpected appends the other keys of the previous attempt to the first read of an attempt.
// Transactions that claim all their keys at once rarely wait for each other.
func (t *txnTurn) withExpected(items []Item) []Item {
	if len(t.expected) == 0 {
		return items
	}
	requested := keySet(items)
	for _, key := range t.expected {
		if len(items) < maxReservedAtOnce && !requested[string(key)] {
			items = append(items, Item{Kind: Get, Key: key})
		}
	}
	t.expected = nil
	return items
}

// committed forgets the claims whose reservation a commit has ended.
func (t *txnTurn) committed(items []Item) {
	if len(t.claimed) == 0 {
		return
	}
	keys := keySet(items)
	var prefixes ordered.Ranges
	for i := range items {
		if items[i].Kind == RequireRange {
			prefix := items[i].keyRange().CommonPrefix()
			prefixes.Set(string(prefix), string(kvop.PrefixRange(prefix).To), true)
		}
	}
	t.claimed = slices.DeleteFunc(t.claimed, func(claimed Item) bool {
		if claimed.Kind == RequireRange {
			// A range with the same or a shorter prefix reaches all partitions of the claimed one.
			return prefixes.Contains(claimed.keyRange().CommonPrefix())
		}
		return keys[string(claimed.Key)]
	})
}

// keySet returns the keys of the items that are not ranges.
func keySet(items []Item) map[string]bool {
	keys := make(map[string]bool, len(items))
	for i := range items {
		if items[i].Kind != RequireRange {
			keys[string(items[i].Key)] = true
		}
	}
	return keys
}

// attach adds the attempt's reservation, if it has one, to an operation.
func (t *txnTurn) attach(action TxnAction, op *Op) {
	op.Reservation = t.current
	if t.current == nil || action == TxnCommit {
		return
	}
	switch op.Kind {
	case Get:
		t.claim(op.Key)
	case List: // checking the range reaches the same nodes
		keys := op.List.Range()
		t.claimed = append(t.claimed, Item{Kind: RequireRange, Key: keys.From, listed: &listedRange{to: keys.To}})
	}
	for i := range op.Items {
		if op.Items[i].Kind == Get {
			t.claim(op.Items[i].Key)
		}
	}
}

func (t *txnTurn) claim(key []byte) {
	if !t.claimedKeys[string(key)] {
		t.claimedKeys[string(key)] = true
		t.claimed = append(t.claimed, Item{Kind: Get, Key: bytes.Clone(key)})
	}
}

// completed notes the completion of an operation. It reports whether the attempt must be repeated
// without a reservation: nodes of older versions reject unknown fields from clients that may only
// read.
func (t *txnTurn) completed(step *TxnStep, done *Completion) (rejected bool) {
	switch {
	case done.Err == nil && step.Action == TxnCommit:
		t.committed(step.Op.Items)
	case done.Err == nil:
		t.contended = t.contended || done.Result.contended
	case t.current != nil && step.Action != TxnCommit:
		rejected = done.Err.Reason == ReasonRefused || done.Err.Rejection == kvpb.Reason_UNSUPPORTED_REQUEST
		t.allowed = t.allowed && !rejected
	}
	return rejected
}

// Release returns an operation that ends the reservation of the last attempt, if its commit has not
// done so. It may be called after TxnBackOff and TxnDone. The caller should submit the operation,
// but need not wait for it, and does not pass its completion on. Without it, other clients wait
// until the reservation expires.
func (r *TxnRun) Release() (op Op, needed bool) {
	r.expect("Release", TxnBackOff, TxnDone)
	t := &r.turn
	if len(t.claimed) == 0 || !t.allowed {
		return Op{}, false
	}
	op = Op{Kind: MultiGet, Items: t.claimed[:min(len(t.claimed), maxReservedAtOnce)], Reservation: &Reservation{ID: t.current.ID, Release: true}}
	t.claimed = nil
	return op, true
}
