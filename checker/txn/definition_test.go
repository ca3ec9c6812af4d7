package txn_test

import (
	"maps"
	"slices"
	"strings"

	"github.com/holdfastdb/holdfast/checker/consistency"
	"github.com/holdfastdb/holdfast/checker/history"
)

// definition decides a level by trying every order of the transactions, every choice of which
// unknown transactions committed, and every state that the level allows a read to see. It shares
// nothing with the package under test.
type definition struct {
	h       *history.History
	level   consistency.Level
	initial *string
	keys    []string
	// order has the committed transactions, and states the state before and after each of them.
	order  []*history.Transaction
	states []map[string]version
}

// version is the state of a key, with the write that made it: a place in the order and an
// operation.
type version struct {
	found   bool
	value   string
	list    []string
	txn, op int
}

// claim says that a write has a version number.
type claim struct {
	key     string
	txn, op int
	number  uint64
}

// observation is what one operation saw of one key. A delete sees only whether the key exists.
type observation struct {
	history.TxnOp
	op int
}

// skipped marks a Get that stands for a delete that wrote nothing.
const skipped = "skipped"

// satisfies decides a level. At snapshot isolation, a delete that does not say whether it found
// its key may also have been a read that found nothing.
func satisfies(h *history.History, level consistency.Level, initial *string) bool {
	for i := 0; i < len(h.Transactions) && level == consistency.SnapshotIsolation; i++ {
		t := &h.Transactions[i]
		for j, op := range t.Ops {
			if op.Kind != history.Erase || op.Found || !op.Writes(t.Outcome) || t.Outcome == history.Failed {
				continue
			}
			variant := &history.History{Transactions: slices.Clone(h.Transactions)}
			variant.Transactions[i].Ops = slices.Clone(t.Ops)
			variant.Transactions[i].Ops[j] = history.TxnOp{Kind: history.Get, Key: op.Key, Value: skipped}
			if satisfies(variant, level, initial) {
				return true
			}
		}
	}
	d := &definition{h: h, level: level, initial: initial}
	first := map[string]version{}
	for _, t := range h.Transactions {
		for _, op := range t.Ops {
			if op.Kind != history.Scan && op.Kind != history.Get && !slices.Contains(d.keys, op.Key) {
				d.keys = append(d.keys, op.Key)
			}
			if initial != nil {
				first[op.Key] = version{found: true, value: *initial, txn: -1}
			}
		}
	}
	d.states = append(d.states, first)
	return d.extend()
}

// extend tries all orders that begin with the current one.
func (d *definition) extend() bool {
	complete := true
	for i := range d.h.Transactions {
		t := &d.h.Transactions[i]
		if slices.Contains(d.order, t) || t.Outcome == history.Failed || t.Outcome == history.Unknown && d.level == consistency.ReadUncommitted {
			continue
		}
		complete = complete && t.Outcome != history.OK
		if d.level == consistency.StrictSerializable && slices.ContainsFunc(d.order, func(u *history.Transaction) bool { return t.Return < u.Call }) {
			continue
		}
		n := len(d.order)
		d.order, d.states = append(d.order, t), append(d.states, applied(d.states[n], t, n, len(t.Ops)))
		found := d.extend()
		d.order, d.states = d.order[:n], d.states[:n+1]
		if found {
			return true
		}
	}
	return complete && d.explains(0, nil)
}

// applied returns a state after the first operations of the transaction at a place.
func applied(state map[string]version, t *history.Transaction, place, ops int) map[string]version {
	state = maps.Clone(state)
	for i, op := range t.Ops[:ops] {
		switch {
		case op.Kind == history.Append:
			state[op.Key] = version{true, "", append(slices.Clone(state[op.Key].list), op.Value), place, i}
		case op.Writes(t.Outcome):
			state[op.Key] = version{op.Kind == history.Put, op.Value, nil, place, i}
		}
	}
	return state
}

// explains tries all snapshots for the transactions from a place on.
func (d *definition) explains(place int, claims []claim) bool {
	if place == len(d.order) {
		return consistent(claims)
	}
	t := d.order[place]
	for i, op := range t.Ops {
		if op.Writes(t.Outcome) && op.Version != 0 {
			claims = append(slices.Clip(claims), claim{op.Key, place, i, op.Version})
		}
	}
	rest := func(claims []claim) bool { return d.explains(place+1, claims) }
	switch d.level {
	case consistency.ReadUncommitted:
		return d.observes(place, d.observations(t), 0, len(d.order), claims, rest)
	case consistency.ReadCommitted:
		return d.observes(place, d.observations(t), 0, place, claims, rest)
	}
	for snapshot := place; ; snapshot-- {
		if d.observes(place, d.observations(t), snapshot, snapshot, claims, rest) {
			return true
		}
		if d.level != consistency.SnapshotIsolation || snapshot == 0 || conflict(t, d.order[snapshot-1]) {
			return false
		}
	}
}

func conflict(t, u *history.Transaction) bool {
	return slices.ContainsFunc(t.Ops, func(a history.TxnOp) bool {
		return slices.ContainsFunc(u.Ops, func(b history.TxnOp) bool { return a.Key == b.Key && a.Writes(t.Outcome) && b.Writes(u.Outcome) })
	})
}

func (d *definition) observations(t *history.Transaction) (all []observation) {
	for i, op := range t.Ops {
		switch {
		case op.Value == skipped:
			all = append(all, observation{history.TxnOp{Kind: history.Get, Key: op.Key}, i})
		case t.Outcome != history.OK:
		case op.Kind == history.Get, op.Kind == history.Erase && !op.FoundUnknown:
			all = append(all, observation{op, i})
		case op.Kind == history.Scan:
			for _, p := range op.Pairs {
				all = append(all, observation{history.TxnOp{Kind: history.Get, Key: p.Key, Found: true, Value: p.Value, List: p.List, Version: p.Version}, i})
			}
			for _, key := range d.keys {
				if strings.HasPrefix(key, op.Key) && !slices.ContainsFunc(op.Pairs, func(p history.Pair) bool { return p.Key == key }) {
					all = append(all, observation{history.TxnOp{Kind: history.Get, Key: key}, i})
				}
			}
		}
	}
	return all
}

// observes tries, for each observation, all states from oldest to newest.
func (d *definition) observes(place int, seen []observation, oldest, newest int, claims []claim, rest func([]claim) bool) bool {
	if len(seen) == 0 {
		return rest(claims)
	}
	o, t := seen[0], d.order[place]
	var tried [][]claim
	for _, state := range d.states[oldest : newest+1] {
		v, more := applied(state, t, place, o.op)[o.Key], claims
		own := applied(map[string]version{}, t, place, o.op)
		_, wrote := own[o.Key]
		dirty := d.level == consistency.ReadUncommitted
		switch {
		case dirty && (!wrote || len(own[o.Key].list) > 0):
			if !d.dirtyRead(t, o.TxnOp, own[o.Key].list) {
				continue
			}
		case v.found != o.Found, o.Kind == history.Get && (v.value != o.Value || !slices.Equal(v.list, o.List)):
			continue
		}
		if o.Kind == history.Get && o.Version != 0 && (wrote || !dirty) {
			more = append(slices.Clip(claims), claim{o.Key, v.txn, v.op, o.Version})
		}
		if slices.ContainsFunc(tried, func(c []claim) bool { return slices.Equal(c, more) }) {
			continue
		}
		tried = append(tried, more)
		if d.observes(place, seen[1:], oldest, newest, more, rest) {
			return true
		}
	}
	return false
}

// dirtyRead reports whether read uncommitted allows a read, given the elements that its transaction
// has appended before.
func (d *definition) dirtyRead(reader *history.Transaction, seen history.TxnOp, own []string) bool {
	count := func(matches func(t *history.Transaction, op history.TxnOp) bool) (n int) {
		for i := range d.h.Transactions {
			t := &d.h.Transactions[i]
			for _, op := range t.Ops {
				if t != reader && op.Key == seen.Key && op.Writes(t.Outcome) && matches(t, op) {
					n++
				}
			}
		}
		return n
	}
	if len(seen.List) == 0 && len(own) == 0 {
		initial := seen.Found == (d.initial != nil) && (!seen.Found || seen.Kind == history.Erase || seen.Value == *d.initial)
		return initial || 0 < count(func(_ *history.Transaction, op history.TxnOp) bool {
			return seen.Found == (op.Kind != history.Erase) && (seen.Kind == history.Erase || op.Value == seen.Value)
		})
	}
	n := len(seen.List) - len(own)
	if n < 0 || !slices.Equal(seen.List[n:], own) {
		return false
	}
	var committed []string
	times := map[string]int{}
	for _, e := range seen.List[:n] {
		if count(func(_ *history.Transaction, op history.TxnOp) bool { return op.Value == e }) == 0 {
			return false
		}
		times[e]++
		if times[e] > count(func(t *history.Transaction, op history.TxnOp) bool { return op.Value == e && t.Outcome != history.OK }) {
			committed = append(committed, e)
		}
	}
	final := d.states[len(d.order)][seen.Key].list
	return len(committed) <= len(final) && slices.Equal(committed, final[:len(committed)])
}

// consistent reports whether version numbers increase with each transaction that writes a key.
func consistent(claims []claim) bool {
	for _, a := range claims {
		for _, b := range claims {
			if a.key == b.key && (a.txn < b.txn && a.number >= b.number || a.txn == b.txn && a.op <= b.op && a.number > b.number) {
				return false
			}
		}
	}
	return true
}
