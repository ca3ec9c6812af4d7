package linear

import "math/bits"

// wideSlots is a set of steps under way. Each has a slot of its own from its call to its return.
type wideSlots [8]uint64

func allSlots() (w wideSlots) {
	for i := range w {
		w[i] = ^uint64(0)
	}
	return w
}

func (w *wideSlots) has(i int32) bool { return w[i>>6]>>(i&63)&1 == 1 }
func (w *wideSlots) add(i int32)      { w[i>>6] |= 1 << (i & 63) }
func (w *wideSlots) remove(i int32)   { w[i>>6] &^= 1 << (i & 63) }

// first is the lowest member, or none.
func (w *wideSlots) first() int32 {
	for i, word := range w {
		if word != 0 {
			return int32(i<<6 + bits.TrailingZeros64(word))
		}
	}
	return none
}

// configuration is a point of the lazy search.
type configuration struct {
	register
	// at is the next return, an index of classes.returns.
	at int32
	// unused: the value comes from a write of unknown outcome, and nothing has needed it yet.
	unused bool
	// done are the definite steps under way that took effect.
	done wideSlots
	// used counts the free steps that took effect, by kind.
	used []uint32
}

// configurationSize is roughly the memory of one in bytes.
const configurationSize = 192

// bucket is what configurations have in common if one may dominate the other.
type bucket struct {
	value, shown int32
	// changes is a hash of how many steps of each class are done.
	changes uint64
	owes    debt
	unused  bool
}

// add notes a configuration at its instant, unless one that was there dominates it. That one was
// followed, or is on the way to this one. Then too nothing is lost: if an order leads on from here,
// one that is not longer leads on from there, so the shortest one does not come through here.
func (z *lazy) add(c *configuration) bool {
	now := &z.instants[c.at]
	b := bucket{value: c.value, shown: c.shown, owes: c.owes, unused: c.unused}
	for _, change := range now.changes {
		if c.done.has(z.slot[change.step]) {
			x := uint64(change.class+1) * 0x9e3779b97f4a7c15
			b.changes += x ^ x>>29
		}
	}
	list := now.reached[b]
	kept := list[:0]
	for i := range list {
		if z.dominates(&list[i], c, now) {
			return false
		}
	}
	for i := range list {
		if !z.dominates(c, &list[i], now) {
			kept = append(kept, list[i])
		}
	}
	z.memory -= int64(1+len(kept)-len(list)) * int64(configurationSize+4*len(c.used))
	if now.reached == nil {
		now.reached = make(map[bucket][]configuration)
	}
	now.reached[b] = append(kept, *c)
	return true
}

// dominates reports whether all that can follow b can follow a, too, both in one bucket and at one
// instant. Take an order that leads on from b. It leads on from a if
//
//   - the reads in it that a has done are left out, as they change nothing; a needs no other read;
//   - each definite change is replaced by one of its class that a has still to do, the n-th to
//     return by the n-th. It may return no earlier than the one that it replaces, and was called
//     already, so it can stand there;
//   - each step of unknown outcome is replaced by the next one of its kind. It was called no later,
//     as a has used no more of them;
//   - the version is one that a may have: a knows less of it, or the same.
func (z *lazy) dominates(a, b *configuration, now *instant) bool {
	z.budget--
	if a.erased > b.erased || a.spared > b.spared || a.floor > b.floor || a.exact && (!b.exact || a.floor != b.floor) {
		return false
	}
	same := true
	for w := range a.done {
		if b.done[w]&^a.done[w]&now.reading[w] != 0 {
			return false
		}
		same = same && (a.done[w]^b.done[w])&now.changing[w] == 0
	}
	if !covers(a.used, b.used) {
		return false
	}
	if same {
		return true
	}
	z.budget -= int64(len(now.changes) / 8)
	// ahead is how many more of the class a has done than b, of those that return first.
	class, ahead := none, 0
	for _, change := range now.changes {
		if change.class != class {
			if ahead != 0 {
				return false
			}
			class = change.class
		}
		slot := z.slot[change.step]
		if a.done.has(slot) {
			ahead++
		}
		if b.done.has(slot) {
			ahead--
		}
		if ahead < 0 {
			return false
		}
	}
	return ahead == 0
}
