package txn

import (
	"cmp"
	"math"
	"slices"
	"sort"

	"github.com/holdfastdb/holdfast/checker/history"
)

// byTime adds facts about writes without versions that hold if the level respects real time. A
// reader precedes all writes that began after the write that it read had completed. A write that
// had completed before the reader began precedes the write that it read. Only the nearest writes
// need an edge, since real time orders the others, so the number of edges is bounded by the number
// of overlapping transactions.
func (f *facts) byTime(key int32) {
	calls := slices.Concat(f.chain, f.rest)
	slices.Sort(calls) // write indexes are in call order
	returns := slices.DeleteFunc(slices.Clone(calls), func(w int32) bool { return f.txnOf(w).ret == history.Never })
	slices.SortFunc(returns, func(a, b int32) int { return cmp.Compare(f.txnOf(a).ret, f.txnOf(b).ret) })

	last := make(map[int32]int32) // for each write, the reader that began last
	var order []int32
	for _, i := range f.readsOf.of(key) {
		r := &f.reads[i]
		if r.from < 0 || !f.txns[r.txn].part {
			continue
		}
		if _, ok := last[r.from]; !ok {
			order = append(order, r.from)
		}
		last[r.from] = r.txn // reads are in call order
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

// beforeLater adds that a reader precedes the writes that began after the write that it read had
// completed.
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

// unresolved adds facts about reads that saw only whether a key existed, which several writes
// could explain. The first and the last of these writes bound the reader's position among the
// writes.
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
	deletes, puts := f.hidden(key)
	for _, what := range []int32{absent, something} {
		if what == absent && deletes || what == something && puts {
			continue // a write of unknown position could explain the read
		}
		s := f.newSpans(what)
		for _, i := range reads {
			switch {
			case f.reads[i].item != what:
			case len(s.fits) == 0:
				f.reportRead(i, NeverWritten, open, "which was never written")
			default:
				f.limit(key, f.reads[i].txn, s)
			}
		}
	}
}

// hidden reports whether a key has deletes, and whether it has other writes, whose position in the
// chain is not known.
func (f *facts) hidden(key int32) (deletes, puts bool) {
	for _, w := range f.writesOf.of(key) {
		if f.live(w) && (!f.txnOf(w).part || f.writes[w].version == 0) {
			deletes = deletes || f.writes[w].kind == history.Erase
			puts = puts || f.writes[w].kind != history.Erase
		}
	}
	return deletes, puts
}

// spans holds the positions in the current key's chain that could explain a read. Position -1 is
// the initial state.
type spans struct {
	// fits are those positions, in ascending order.
	fits []int
	// returned and called are the writes of the chain, sorted by return and by call. highest[i] is
	// the highest position in returned[:i+1], and lowest[i] is the lowest position in called[i:].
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
	// The reader follows the first fitting position and, by real time, the first one at or after
	// low.
	f.from(key, t, s.fits, -1, wr)
	if low >= 0 {
		f.from(key, t, s.fits, low, wr|rt)
	}
	// It precedes the write after the last fitting position and, by real time, the write after the
	// last one below high.
	f.upTo(key, t, s.fits, own, rw)
	if high < own {
		f.upTo(key, t, s.fits, high, rw|rt)
	}
}

// from adds that a reader follows the first fitting position at or after low.
func (f *facts) from(key, t int32, fits []int, low int, kind fact) {
	if at, _ := slices.BinarySearch(fits, low); at < len(fits) && fits[at] >= 0 {
		f.add(f.writes[f.chain[fits[at]]].txn, t, kind, key)
	}
}

// upTo adds that a reader precedes the write after the last fitting position below high.
func (f *facts) upTo(key, t int32, fits []int, high int, kind fact) {
	if at, _ := slices.BinarySearch(fits, high); at > 0 && fits[at-1]+1 < len(f.chain) {
		f.add(t, f.writes[f.chain[fits[at-1]+1]].txn, kind, key)
	}
}
