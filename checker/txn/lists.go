package txn

import "slices"

// resolveList resolves the reads of a key that is a list. The longest list that was read gives the
// order of the elements, and every other list must be a prefix of it.
func (r *resolver) resolveList(key int32) {
	l := &list{read: -1}
	for _, i := range r.readsOf.of(key) {
		it := r.itemOf(i)
		switch {
		case r.reads[i].item == absent:
			r.reads[i].from = initially
		case it != nil && r.txns[r.reads[i].txn].part && len(it.list) > len(l.elements):
			l.read, l.elements = i, it.list
		}
	}
	if l.read < 0 {
		return
	}
	r.fill(key)
	r.appended(l, key)
	r.lists[key], l.ends = l, make([]bool, len(l.elements)+1)
	for _, i := range r.readsOf.of(key) {
		it := r.itemOf(i)
		if it == nil {
			continue
		}
		n := len(it.list)
		if !slices.Equal(it.list, l.elements[:n]) {
			r.reportRead(i, IncompatibleLists, open, "but %s read it as %s: neither list is the beginning of the other",
				r.name(r.reads[l.read].txn), describeItem(r.itemOf(l.read)))
			continue
		}
		if r.weakest == readUncommitted {
			continue // any prefix of the list may be read
		}
		l.ends[n] = true
		if w := l.writes[n-1]; w >= 0 {
			r.reads[i].from = r.listEnd(i, w, it.version)
		}
	}
}

// appended finds the write that appended each element of a list. The write stays open for an
// element that no write explains, or that was appended several times.
func (r *resolver) appended(l *list, key int32) {
	l.writes = slices.Repeat([]int32{open}, len(l.elements))
	var repeated map[string]int32
	for i, e := range l.elements {
		switch o := r.byValue[e]; {
		case o.n == 0:
			r.neverWritten(l.read, e)
		case o.n > 1:
			if repeated == nil {
				repeated = map[string]int32{}
			}
			repeated[e]++
			if repeated[e] == o.n+1 {
				r.reportRead(l.read, Duplicate, o.first, "but %s was appended only %d times", quote(e), o.n)
			}
		case r.writes[o.first].listed:
			r.reportRead(l.read, Duplicate, o.first, "but %s appended %s once", r.name(r.writes[o.first].txn), quote(e))
		default:
			l.writes[i], r.writes[o.first].listed = o.first, true
		}
	}
	for _, w := range r.writesOf.of(key) {
		x := &r.writes[w]
		x.listed = x.listed || repeated[x.value] > 0
	}
	r.checkAppendOrder(l, key)
}

// checkAppendOrder reports a transaction whose elements are not in the list in the order in which
// it appended them.
func (r *resolver) checkAppendOrder(l *list, key int32) {
	if !slices.ContainsFunc(r.writesOf.of(key), func(w int32) bool { return r.writes[w].next >= 0 }) {
		return
	}
	index := make(map[int32]int, len(l.writes))
	for i, w := range l.writes {
		index[w] = i
	}
	for _, w := range r.writesOf.of(key) {
		x := &r.writes[w]
		if x.next < 0 {
			continue
		}
		if second, ok := index[x.next]; ok && (!x.listed || index[w] > second) {
			r.reportRead(l.read, IncompatibleLists, w, "but %s appended %s before %s", r.name(x.txn), quote(x.value), quote(r.writes[x.next].value))
		}
	}
}

// listEnd returns the last append that a read of a list saw, which must be its transaction's last
// append to that key.
func (r *resolver) listEnd(i, w int32, version uint64) int32 {
	if r.writes[w].txn == r.reads[i].txn {
		r.reportRead(i, Internal, w, "but appended %s only later", quote(r.writes[w].value))
		return open
	}
	if last := r.final(w); last != w {
		r.reportRead(i, G1b, w, "but %s went on to append %s", r.name(r.writes[w].txn), quote(r.writes[last].value))
		return open
	}
	switch reported := r.writes[w].version; {
	case version == 0, version == reported:
	case reported == 0:
		r.writes[w].version = version
	default:
		r.reportRead(i, WrongVersion, w, "but %s had appended %s", r.name(r.writes[w].txn), describeWrite(&r.writes[w]))
	}
	return w
}
