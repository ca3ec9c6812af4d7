package txn

import (
	"cmp"
	"math"
	"slices"
	"sort"

	"github.com/holdfastdb/holdfast/checker/history"
)

// byTime adds facts about writes without versions that follow if real time counts. A reader comes
// before all writes that began after what it read was complete, and what was complete before the
// reader began comes before what it read. Only the nearest writes need an edge: real time orders
// the others, so there are no more than transactions that overlap.
func (f *facts) byTime(key int32) {
	calls := slices.Concat(f.chain, f.rest)
	slices.Sort(calls) // as their transactions are in the order of calls
	returns := slices.DeleteFunc(slices.Clone(calls), func(w int32) bool { return f.txnOf(w).ret == history.Never })
	slices.SortFunc(returns, func(a, b int32) int { return cmp.Compare(f.txnOf(a).ret, f.txnOf(b).ret) })

	last := make(map[int32]int32) // the reader of each write that began last
	var order []int32
	for _, i := range f.readsOf.of(key) {
		r := &f.reads[i]
		if r.from < 0 || !f.txns[r.txn].part {
			continue
		}
		if _, ok := last[r.from]; !ok {
			order = append(order, r.from)
		}
		last[r.from] = r.txn // in the order of calls
		f.beforeLater(key, r, calls)
	}
	for _, w := range order {
		began, latest := f.txns[last[w]].call, int64(math.MinInt64)
		at := sort.Search(len(returns), func(i int) bool { return f.txnOf(returns[i]).ret >= began })
		for at--; at >= 0 && f.txnOf(returns[at]).ret > latest; at-- {
			if x := returns[at]; f.writes[x].txn != f.writes[w].txn {
				f.add(f.writes[x].txn, f.writes[w].txn, still, key)
				latest = max(latest, f.txnOf(x).call)
			}
		}
	}
}

// beforeLater adds that a reader comes before the writes that began after what it read was
// complete.
func (f *facts) beforeLater(key int32, r *read, calls []int32) {
	complete, earliest := f.txnOf(r.from).ret, history.Never
	if complete == history.Never {
		return
	}
	at := sort.Search(len(calls), func(i int) bool { return f.txnOf(calls[i]).call > complete })
	for ; at < len(calls) && f.txnOf(calls[at]).call < earliest; at++ {
		if x := calls[at]; f.writes[x].txn != r.txn {
			f.add(r.txn, f.writes[x].txn, rw|rt, key)
			earliest = min(earliest, f.txnOf(x).ret)
		}
	}
}

// unresolved adds what is known about reads that saw only that a key was missing, or that it was
// there, although several writes may have made it so: the first and the last of these that are
// possible limit the place of the reader among the writes.
func (f *facts) unresolved(key int32) {
	var reads []int32
	for _, i := range f.readsOf.of(key) {
		if r := &f.reads[i]; r.from == open && r.item < 0 && f.txns[r.txn].part {
			reads = append(reads, i)
		}
	}
	if len(reads) == 0 {
		return
	}
	erases, puts := f.hidden(key)
	for _, what := range []int32{absent, something} {
		if what == absent && erases || what == something && puts {
			continue // any of these may have made it so, at a time that is not known
		}
		s := f.newSpans(what)
		for _, i := range reads {
			switch {
			case f.reads[i].item != what:
			case len(s.fits) == 0:
				f.complain(i, NeverWritten, open, "which was never written")
			default:
				f.limit(key, f.reads[i].txn, s)
			}
		}
	}
}

// hidden reports whether there are deletes and other writes of a key whose place is not known.
func (f *facts) hidden(key int32) (erases, puts bool) {
	for _, w := range f.writesOf.of(key) {
		if f.live(w) && (!f.txnOf(w).part || f.writes[w].version == 0) {
			erases = erases || f.writes[w].kind == history.Erase
			puts = puts || f.writes[w].kind != history.Erase
		}
	}
	return erases, puts
}

// spans has the places in the chain of the current key that fit a read. Place -1 is the initial
// state.
type spans struct {
	// fits are the places that fit, ascending.
	fits []int
	// returned and called are the writes of the chain in the order of returns and calls. highest is
	// the highest place among those that returned up to there, lowest the lowest one among those
	// called from there on.
	returned, called []int32
	highest, lowest  []int32
}

func (f *facts) newSpans(what int32) *spans {
	s := &spans{returned: slices.Clone(f.chain), called: slices.Clone(f.chain)}
	if f.fitsInitial(what) {
		s.fits = append(s.fits, -1)
	}
	for place, w := range f.chain {
		if (f.writes[w].kind == history.Erase) == (what == absent) {
			s.fits = append(s.fits, place)
		}
	}
	slices.SortFunc(s.returned, func(a, b int32) int { return cmp.Compare(f.txnOf(a).ret, f.txnOf(b).ret) })
	slices.SortFunc(s.called, func(a, b int32) int { return cmp.Compare(f.txnOf(a).call, f.txnOf(b).call) })
	s.highest, s.lowest = make([]int32, len(f.chain)), make([]int32, len(f.chain))
	high, low := int32(-1), int32(len(f.chain))
	for i := range f.chain {
		high = max(high, f.place[s.returned[i]])
		s.highest[i] = high
		back := len(f.chain) - 1 - i
		low = min(low, f.place[s.called[back]])
		s.lowest[back] = low
	}
	return s
}

// limit adds the facts about one reader.
func (f *facts) limit(key, t int32, s *spans) {
	own, low := len(f.chain), -1
	if w := f.wroteKey(t, key); w >= 0 && f.writes[w].version != 0 {
		own = int(f.place[w])
	}
	high := own
	if at := sort.Search(len(s.returned), func(i int) bool { return f.txnOf(s.returned[i]).ret >= f.txns[t].call }); at > 0 {
		low = int(s.highest[at-1])
	}
	if at := sort.Search(len(s.called), func(i int) bool { return f.txnOf(s.called[i]).call > f.txns[t].ret }); at < len(s.called) {
		high = min(high, int(s.lowest[at]))
	}
	// The first fitting place, and the first one from low on.
	f.from(key, t, s.fits, -1, wr)
	if low >= 0 {
		f.from(key, t, s.fits, low, wr|rt)
	}
	// What follows the last fitting place, and the last one before high.
	f.upTo(key, t, s.fits, own, rw)
	if high < own {
		f.upTo(key, t, s.fits, high, rw|rt)
	}
}

// from adds that a reader came after the first fitting place that is not below low.
func (f *facts) from(key, t int32, fits []int, low int, kind fact) {
	if at, _ := slices.BinarySearch(fits, low); at < len(fits) && fits[at] >= 0 {
		f.add(f.writes[f.chain[fits[at]]].txn, t, kind, key)
	}
}

// upTo adds that a reader came before what follows the last fitting place below high.
func (f *facts) upTo(key, t int32, fits []int, high int, kind fact) {
	if at, _ := slices.BinarySearch(fits, high); at > 0 && fits[at-1]+1 < len(f.chain) {
		f.add(t, f.writes[f.chain[fits[at-1]+1]].txn, kind, key)
	}
}
