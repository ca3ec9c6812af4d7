package txn

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
)

// The search can refute a level although the facts have no cycle. Then every order of the writes
// has a cycle, but not the same one. To show an example, the writes of the few transactions that
// the refutation needs are given the order that was found at the next weaker level. That order has
// no cycle that the weaker level forbids, so the example has the right name.

const (
	// maxLater bounds the later writes to which an assumed fact is added directly.
	maxLater = 8
	// maxRelated bounds the transactions that a finding lists besides its cycle.
	maxRelated = 6
)

// assumptions is a copy of the facts to which the order of a witness is added.
type assumptions struct {
	*graph
	witness *search
	// because maps each added fact to the assumption that it rests on.
	because map[assumedFact]assumption
}

type assumedFact struct {
	hop
	to int32
}

// assumption says that one transaction wrote a key before another one did. If reader is not -1,
// that transaction is also assumed to have read the first of these writes, or the initial state if
// first is -1. second is -1 if only the read is assumed.
type assumption struct{ first, second, reader int32 }

// assume adds the order that a witness gives to the writes and reads of some transactions.
func assume(g *graph, witness *search, txns []int32) *assumptions {
	a := &assumptions{graph: g.clone(), witness: witness, because: map[assumedFact]assumption{}}
	txns = slices.DeleteFunc(slices.Clone(txns), func(t int32) bool { return !witness.committed(t) })
	var reads []*read
	writers := map[int32][]int32{}
	for _, t := range txns {
		for i := witness.txns[t].reads; i < witness.readsEnd(t); i++ {
			reads = append(reads, &witness.reads[i])
		}
		for w := witness.txns[t].writes; w < witness.writesEnd(t); w++ {
			switch x := &witness.writes[w]; {
			case x.next >= 0 || witness.ignored(x.key):
			case witness.skipped(w):
				reads = append(reads, witness.missing(w))
			default:
				writers[x.key] = append(writers[x.key], t)
			}
		}
	}
	reads = slices.DeleteFunc(reads, func(r *read) bool { return witness.ignored(r.key) })
	for _, r := range reads {
		if w := witness.source(r); w >= 0 {
			writers[r.key] = append(writers[r.key], witness.writes[w].txn)
		}
	}
	for _, key := range slices.Sorted(maps.Keys(writers)) {
		slices.SortFunc(writers[key], func(t, u int32) int { return cmp.Compare(a.position(t), a.position(u)) })
		writers[key] = slices.Compact(writers[key])
		for _, t := range writers[key] {
			for _, u := range a.after(writers[key], t) {
				a.add(t, u, ww, key, assumption{t, u, -1})
			}
		}
	}
	for _, r := range reads {
		a.addRead(r, writers[r.key])
	}
	return a
}

// position returns where a transaction commits in the witness, or -1 for -1.
func (a *assumptions) position(t int32) int32 {
	if t < 0 {
		return -1
	}
	return a.witness.Position(a.witness.commit(t))
}

// after returns the first few of the sorted writers that commit after t.
func (a *assumptions) after(writers []int32, t int32) []int32 {
	i, _ := slices.BinarySearchFunc(writers, a.position(t)+1, func(u, at int32) int { return cmp.Compare(a.position(u), at) })
	return writers[i:min(len(writers), i+maxLater)]
}

func (a *assumptions) addRead(r *read, writers []int32) {
	source, reader := int32(-1), int32(-1)
	if r.from == open {
		reader = r.txn
	}
	if w := a.witness.source(r); w >= 0 {
		source = a.witness.writes[w].txn
		a.add(source, r.txn, wr, r.key, assumption{source, -1, reader})
	}
	for _, u := range a.after(writers, source) {
		a.add(r.txn, u, rw, r.key, assumption{source, u, reader})
	}
}

func (a *assumptions) add(from, to int32, f fact, key int32, because assumption) {
	a.graph.add(from, to, f, key)
	a.because[assumedFact{hop{from, key, f}, to}] = because
}

// complete adds to the finding of a cycle what the cycle assumes. The finding also lists the
// transactions that the assumptions name, and the others that rule out the alternatives.
func (a *assumptions) complete(f *Finding, c cycle, core []int32) {
	p := a.witness.problem
	var parts []string
	var related []int32
	for i, h := range c.hops {
		because, ok := a.because[assumedFact{h, c.hops[(i+1)%len(c.hops)].from}]
		if !ok {
			continue
		}
		parts = append(parts, p.describeAssumption(because, quote(p.keys[h.key]))...)
		if because.first >= 0 {
			related = append(related, because.first)
		}
	}
	for _, id := range p.names(append(related, core...)...) {
		if len(f.Related) < maxRelated && !slices.Contains(f.Transactions, id) && !slices.Contains(f.Related, id) {
			f.Related = append(f.Related, id)
		}
	}
	if parts = slices.Compact(parts); len(parts) > 0 {
		f.Note = fmt.Sprintf("This cycle assumes that %s. Every alternative has a cycle too.", strings.Join(parts, ", and that "))
		f.Message += ". " + f.Note
	}
}

func (p *problem) describeAssumption(a assumption, key string) (parts []string) {
	switch {
	case a.reader >= 0 && a.first < 0:
		parts = append(parts, fmt.Sprintf("%s read the initial state of %s", p.name(a.reader), key))
	case a.reader >= 0:
		parts = append(parts, fmt.Sprintf("%s read %s from %s", p.name(a.reader), key, p.name(a.first)))
	}
	if a.first >= 0 && a.second >= 0 {
		parts = append(parts, fmt.Sprintf("%s wrote %s before %s did", p.name(a.first), key, p.name(a.second)))
	}
	return parts
}
