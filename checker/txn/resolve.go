package txn

import (
	"cmp"
	"slices"

	"github.com/holdfastdb/holdfast/checker/history"
)

// groups holds indexes grouped by key: those of key k are items[starts[k]:starts[k+1]].
type groups struct {
	starts, items []int32
}

func group(keys, n int, key func(i int) int32) groups {
	g := groups{starts: make([]int32, keys+1), items: make([]int32, n)}
	for i := range n {
		g.starts[key(i)+1]++
	}
	for k := range keys {
		g.starts[k+1] += g.starts[k]
	}
	next := slices.Clone(g.starts)
	for i := range n {
		k := key(i)
		g.items[next[k]] = int32(i)
		next[k]++
	}
	return g
}

func (g *groups) of(key int32) []int32 { return g.items[g.starts[key]:g.starts[key+1]] }

// resolver finds the write that each read saw.
type resolver struct {
	*problem
	readsOf, writesOf groups
	// lists holds the longest list that was read from each key, or nil if no element was read.
	lists []*list
	// mixed are keys that have both lists and other values.
	mixed map[int32]bool
	// byVersion holds the writes of the current key that report versions, in version order.
	byVersion []int32
	// byValue is filled when it is first needed for the current key.
	byValue map[string]origin
	filled  bool
}

// origin summarizes the writes of one value to one key that may have taken effect: the first of
// them, and their number.
type origin struct {
	first, n int32
	// The same for only those writes that report no version.
	firstUnversioned, unversioned int32
}

// list is the longest list that was read from a key.
type list struct {
	read     int32
	elements []string
	// writes holds the write that appended each element, or open if it is not known.
	writes []int32
	// ends reports for each length whether a read returned a list of that length.
	ends []bool
}

func newResolver(p *problem) *resolver {
	return &resolver{
		problem:  p,
		readsOf:  group(len(p.keys), len(p.reads), func(i int) int32 { return p.reads[i].key }),
		writesOf: group(len(p.keys), len(p.writes), func(i int) int32 { return p.writes[i].key }),
		lists:    make([]*list, len(p.keys)), mixed: make(map[int32]bool), byValue: make(map[string]origin),
	}
}

func resolve(p *problem) *resolver {
	r := newResolver(p)
	for key := range int32(len(p.keys)) {
		r.resolveKey(key)
	}
	r.spread()
	return r
}

func (r *resolver) resolveKey(key int32) {
	appends, others := r.kinds(key)
	r.filled = false
	r.byVersion = r.byVersion[:0]
	for _, w := range r.writesOf.of(key) {
		if r.live(w) && r.writes[w].version != 0 {
			r.byVersion = append(r.byVersion, w)
		}
	}
	slices.SortFunc(r.byVersion, func(a, b int32) int { return cmp.Compare(r.writes[a].version, r.writes[b].version) })
	switch {
	case appends && others:
		r.mixed[key] = true
	case appends:
		r.resolveList(key)
	default:
		// A read may report the version of a write that reported none itself.
		for _, i := range r.readsOf.of(key) {
			if it := r.itemOf(i); it != nil && it.version != 0 {
				r.reads[i].from = r.origin(i, it)
			}
		}
		for _, i := range r.readsOf.of(key) {
			if it := r.itemOf(i); it != nil && it.version == 0 {
				r.reads[i].from = r.origin(i, it)
			}
		}
	}
}

// live reports whether a write may have taken effect.
func (r *resolver) live(w int32) bool {
	return r.txns[r.writes[w].txn].outcome != history.Failed
}

func (r *resolver) itemOf(read int32) *item {
	if i := r.reads[read].item; i >= 0 {
		return &r.items[i]
	}
	return nil
}

// kinds reports whether a key has appended elements or lists, and whether it has other values.
func (r *resolver) kinds(key int32) (appends, others bool) {
	for _, w := range r.writesOf.of(key) {
		if r.writes[w].kind == history.Append {
			appends = true
		} else {
			others = true
		}
	}
	for _, i := range r.readsOf.of(key) {
		if it := r.itemOf(i); it != nil {
			appends = appends || len(it.list) > 0
			others = others || len(it.list) == 0
		}
	}
	return appends, others
}

// fill collects the writes of the current key by value.
func (r *resolver) fill(key int32) {
	if r.filled {
		return
	}
	r.filled = true
	clear(r.byValue)
	for _, w := range r.writesOf.of(key) {
		if !r.live(w) || r.writes[w].kind == history.Erase {
			continue
		}
		o, known := r.byValue[r.writes[w].value]
		if !known {
			o.first = w
		}
		o.n++
		if r.writes[w].version == 0 {
			if o.unversioned == 0 {
				o.firstUnversioned = w
			}
			o.unversioned++
		}
		r.byValue[r.writes[w].value] = o
	}
}

// origin returns the write that a read saw, initially, or open if that cannot be determined.
func (r *resolver) origin(i int32, it *item) int32 {
	key := r.reads[i].key
	if it.version != 0 {
		at, ok := slices.BinarySearchFunc(r.byVersion, it.version, func(w int32, v uint64) int { return cmp.Compare(r.writes[w].version, v) })
		if ok {
			w := r.writeOf(r.byVersion[at], it)
			if last := r.final(w); r.writes[last].version == 0 && r.writes[last].kind == history.Put && r.writes[last].value == it.value {
				r.learn(last, it.version) // the transaction reported the version only for an earlier write
				w = last
			}
			if r.fits(w, it) {
				return r.seen(i, w)
			}
			r.reportRead(i, WrongVersion, w, "but %s had written %s", r.name(r.writes[w].txn), describeWrite(&r.writes[w]))
			return open
		}
	}
	if it.anything {
		return open
	}
	r.fill(key)
	o := r.byValue[it.value]
	switch initial := r.fitsInitial(r.reads[i].item); {
	case initial && o.n == 0 && it.version == 0:
		return initially
	case initial:
		return open
	case it.version == 0 && o.n == 1:
		return r.seen(i, o.first)
	case it.version != 0 && o.unversioned == 1:
		w := o.firstUnversioned
		r.learn(w, it.version)
		return r.seen(i, w)
	case it.version == 0 && o.n > 1, o.unversioned > 1:
		return open
	case o.n > 0:
		r.reportRead(i, WrongVersion, o.first, "but %s had written %s", r.name(r.writes[o.first].txn), describeWrite(&r.writes[o.first]))
		return open
	}
	r.neverWritten(i, it.value)
	return open
}

// writeOf returns the last write in w's transaction that matches an item, since all writes of a
// transaction may share a version. If none matches, it returns w.
func (r *resolver) writeOf(w int32, it *item) int32 {
	for x := r.final(w); x >= r.txns[r.writes[w].txn].writes; x-- {
		if r.writes[x].key == r.writes[w].key && r.fits(x, it) {
			return x
		}
	}
	return w
}

// fits reports whether a write has an item's version and value.
func (r *resolver) fits(w int32, it *item) bool {
	x := &r.writes[w]
	return x.kind == history.Put && x.version == it.version && (it.anything || x.value == it.value)
}

// learn notes the version of a write that a read has reported.
func (r *resolver) learn(w int32, version uint64) {
	r.writes[w].version = version
	at, _ := slices.BinarySearchFunc(r.byVersion, version, func(w int32, v uint64) int { return cmp.Compare(r.writes[w].version, v) })
	r.byVersion = slices.Insert(r.byVersion, at, w)
	if r.filled {
		o := r.byValue[r.writes[w].value]
		o.unversioned--
		r.byValue[r.writes[w].value] = o
	}
}

// seen returns the write that a read saw, which must be its transaction's last write of the key.
func (r *resolver) seen(i, w int32) int32 {
	if r.writes[w].txn == r.reads[i].txn {
		r.reportRead(i, Internal, w, "which it wrote only later")
		return open
	}
	if r.writes[w].next < 0 {
		return w
	}
	if last := r.final(w); r.writes[last].kind != history.Put || r.writes[last].value != r.writes[w].value {
		r.reportRead(i, G1b, w, "which %s overwrote before it ended", r.name(r.writes[w].txn))
	}
	return open
}

// neverWritten reports a read of a value that no live write has written.
func (r *resolver) neverWritten(i int32, value string) {
	key := r.reads[i].key
	if r.full(r.weakest) {
		return // the search below is slow
	}
	for _, w := range r.writesOf.of(key) {
		if r.writes[w].kind != history.Erase && r.writes[w].value == value {
			r.reportRead(i, G1a, w, "which only %s wrote, and that failed", r.name(r.writes[w].txn))
			return
		}
	}
	r.reportRead(i, NeverWritten, open, "which was never written")
}

// spread marks a transaction of unknown outcome as committed if any of its writes was seen
// (SER-4).
func (r *resolver) spread() {
	var work []int32
	see := func(t int32) {
		for i := r.txns[t].reads; i < r.readsEnd(t); i++ {
			if w := r.reads[i].from; w >= 0 && !r.txns[r.writes[w].txn].part {
				r.txns[r.writes[w].txn].part = true
				work = append(work, r.writes[w].txn)
			}
		}
	}
	for _, l := range r.lists {
		if l == nil {
			continue
		}
		for _, w := range l.writes {
			if w >= 0 && !r.txns[r.writes[w].txn].part {
				r.txns[r.writes[w].txn].part = true
				work = append(work, r.writes[w].txn)
			}
		}
	}
	for t := range int32(len(r.txns)) {
		if r.txns[t].outcome == history.OK {
			see(t)
		}
	}
	for len(work) > 0 {
		t := work[len(work)-1]
		work = work[:len(work)-1]
		see(t)
	}
}
