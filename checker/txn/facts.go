package txn

import (
	"cmp"
	"slices"

	"github.com/holdfastdb/holdfast/checker/history"
)

// facts builds the graph of what the responses reveal about the order of transactions.
type facts struct {
	*resolver
	*graph
	// chain holds the writes of the current key whose order is known. rest holds its other
	// committed writes.
	chain, rest []int32
	// place maps each write in the chain to its position there.
	place []int32
	// wrote maps a transaction to its last write of the current key. An entry may be left over
	// from another key, see wroteKey.
	wrote []int32
	// successor has, for each version of the current key, the first transaction that read it and
	// then wrote the key.
	successor map[int32]int32
}

func gather(r *resolver) *graph {
	f := &facts{resolver: r, graph: newGraph(r.txns), place: make([]int32, len(r.writes)), wrote: make([]int32, len(r.txns))}
	for key := range int32(len(r.keys)) {
		if !r.mixed[key] {
			f.key(key)
		}
	}
	return f.graph
}

// add adds a fact, unless it repeats the last fact added for the same transaction: versions and
// lists often yield the same fact.
func (f *facts) add(from, to int32, kind fact, key int32) {
	if at := f.first[from]; at < 0 || f.edges[at].to != to || f.edges[at].fact != kind || f.edges[at].key != key {
		f.graph.add(from, to, kind, key)
	}
}

func (f *facts) key(key int32) {
	f.chain, f.rest = f.chain[:0], f.rest[:0]
	deleted := false
	for _, w := range f.writesOf.of(key) {
		x := &f.writes[w]
		if !f.live(w) {
			continue
		}
		deleted = deleted || x.kind == history.Erase
		if x.next >= 0 || !f.txns[x.txn].part {
			continue
		}
		f.wrote[x.txn] = w
		if x.version != 0 {
			f.chain = append(f.chain, w)
		} else {
			f.rest = append(f.rest, w)
		}
	}
	slices.SortStableFunc(f.chain, func(a, b int32) int { return cmp.Compare(f.writes[a].version, f.writes[b].version) })
	f.order(key)
	if f.options.Initial == nil && !deleted {
		for _, i := range f.readsOf.of(key) {
			if r := &f.reads[i]; r.item == absent {
				r.from = initially
			}
		}
	}
	f.findSuccessors(key)
	if l := f.lists[key]; l != nil {
		f.listFacts(key, l)
	}
	for _, i := range f.readsOf.of(key) {
		r := &f.reads[i]
		if !f.txns[r.txn].part {
			continue
		}
		switch {
		case r.from >= 0:
			f.add(f.writes[r.from].txn, r.txn, wr, key)
			if next := f.place[r.from] + 1; f.writes[r.from].version != 0 && int(next) < len(f.chain) {
				f.add(r.txn, f.writes[f.chain[next]].txn, rw, key)
			}
		case r.from == initially && len(f.chain) > 0:
			f.add(r.txn, f.writes[f.chain[0]].txn, rw, key)
		}
	}
	if f.lists[key] == nil && len(f.rest) > 0 {
		f.unordered(key)
	}
	f.unresolved(key)
}

// order adds the order of the writes that report versions.
func (f *facts) order(key int32) {
	for i, w := range f.chain {
		f.place[w] = int32(i)
		if i == 0 {
			continue
		}
		before := f.chain[i-1]
		f.add(f.writes[before].txn, f.writes[w].txn, ww, key)
		if f.writes[before].version == f.writes[w].version {
			t, u := f.writes[before].txn, f.writes[w].txn
			f.report(Finding{Anomaly: WrongVersion, Key: f.keys[key], Transactions: f.names(t, u)},
				"%s and %s both wrote %s with version %d", f.name(t), f.name(u), quote(f.keys[key]), f.writes[w].version)
		}
	}
}

// wroteKey returns a committed transaction's last write of a key, or -1.
func (f *facts) wroteKey(t, key int32) int32 {
	if w := f.wrote[t]; int(w) < len(f.writes) && f.writes[w].txn == t && f.writes[w].key == key && f.writes[w].next < 0 {
		return w
	}
	return -1
}

// listFacts adds the order of the elements of a list. An append that is missing from the longest
// list comes after every transaction that read that list.
func (f *facts) listFacts(key int32, l *list) {
	before := open
	for _, w := range l.writes {
		if w < 0 {
			continue
		}
		if before >= 0 {
			f.add(f.writes[before].txn, f.writes[w].txn, ww, key)
		}
		before = w
	}
	// A reader of a shorter list came before the next element.
	for _, i := range f.readsOf.of(key) {
		r := &f.reads[i]
		if r.from == open || !f.txns[r.txn].part {
			continue
		}
		n := 0
		if it := f.itemOf(i); it != nil {
			n = len(it.list)
		}
		if n < len(l.writes) && l.writes[n] >= 0 {
			f.add(r.txn, f.writes[l.writes[n]].txn, rw, key)
		}
	}
	if before < 0 {
		return
	}
	last := f.writes[before].txn
	later := slices.DeleteFunc(slices.Concat(f.chain, f.rest), func(w int32) bool { return f.writes[w].listed || f.writes[w].txn == last })
	// This includes the transactions that need not have committed. They have no outgoing facts, so
	// they close no cycle, and the search is spared trying them at every place in the list.
	for _, w := range f.writesOf.of(key) {
		if x := &f.writes[w]; x.next < 0 && !x.listed && f.live(w) {
			f.add(last, x.txn, ww, key)
		}
	}
	f.follow(key, before, later)
}

// unordered adds what is known about writes that report no version.
func (f *facts) unordered(key int32) {
	later := slices.Clone(f.rest)
	if len(f.chain) > 0 {
		later = append(later, f.chain[0])
	}
	f.follow(key, initially, later)
	f.overwrites(key)
	f.byTime(key)
}

// findSuccessors finds the transactions that read a version of a key and then wrote the key. Under
// snapshot isolation such a write directly follows that version, so a second one is a lost update.
func (f *facts) findSuccessors(key int32) {
	if len(f.successor) > 0 || f.successor == nil {
		f.successor = map[int32]int32{}
	}
	for _, i := range f.readsOf.of(key) {
		r := &f.reads[i]
		if r.from == open || !f.txns[r.txn].part || f.wroteKey(r.txn, key) < 0 {
			continue
		}
		if first, taken := f.successor[r.from]; !taken {
			f.successor[r.from] = r.txn
		} else if first != r.txn {
			f.lostUpdate(first, r)
		}
	}
}

// follow adds that the writes in later come after a state of a key, and therefore after all
// readers of that state. If the state has a successor, the successor's write is the first of these
// writes.
func (f *facts) follow(key, state int32, later []int32) {
	first, found := f.successor[state]
	j := f.junction()
	for _, w := range later {
		if t := f.writes[w].txn; !found || t != first {
			f.add(j, t, through, key)
		}
	}
	next := j
	if found {
		f.add(first, j, ww|implied, key)
		next = first
	}
	for _, i := range f.readsOf.of(key) {
		if r := &f.reads[i]; r.from == state && f.txns[r.txn].part {
			f.add(r.txn, next, rw, key)
		}
	}
}

// overwrites adds that the readers of a value came before the successor of that value.
func (f *facts) overwrites(key int32) {
	for _, i := range f.readsOf.of(key) {
		if r := &f.reads[i]; r.from >= 0 && f.txns[r.txn].part {
			if t, ok := f.successor[r.from]; ok {
				f.add(r.txn, t, rw, key)
			}
		}
	}
}
