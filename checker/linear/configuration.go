package linear

import "math/bits"

// wideSlots is a set of pending steps. Each step has its own slot from its call to its return.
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

// first returns the lowest member, or none.
func (w *wideSlots) first() int32 {
	for i, word := range w {
		if word != 0 {
			return int32(i<<6 + bits.TrailingZeros64(word))
		}
	}
	return none
}

// configuration is a state of the lazy search.
type configuration struct {
	register
	// at is the next return, an index of classes.returns.
	at int32
	// unused is set if the value comes from a write of unknown outcome that no step has needed
	// yet.
	unused bool
	// done holds the pending definite steps that have taken effect.
	done wideSlots
	// used counts the free steps that took effect, by kind.
	used []uint32
}

// configurationSize is the approximate size of a configuration in bytes.
const configurationSize = 192

// bucket holds the fields that two configurations must share for one to dominate the other.
type bucket struct {
	value, shown int32
	// changes is a hash of how many steps of each class are done.
	changes uint64
	owes    debt
	unused  bool
}

// add records a configuration at its instant, and returns false instead if a recorded
// configuration dominates it. The dominating configuration has either been explored, or is an
// ancestor of c. Even in the second case no order is lost: if an order continues from c, one that
// is no longer continues from the ancestor, so the shortest order does not pass through c.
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

// dominates reports whether every order that continues from b has a counterpart that continues
// from a. Both must be in the same bucket and at the same instant. An order that continues from b
// is turned into one that continues from a as follows:
//
//   - Reads that a has already done are left out, as they change nothing. a needs no other read.
//   - Each definite change is replaced by a change of the same class that a has not done yet, the
//     n-th to return by the n-th. The replacement must return no earlier than the change that it
//     replaces, and has already been called, so it can take that position.
//   - Each step of unknown outcome is replaced by the next one of its kind. That step was called no
//     later, since a has used no more of them than b.
//   - Every version that is possible in b must be possible in a.
func (z *lazy) dominates(a, b *configuration, now *instant) bool {
	z.budget--
	if a.deleted > b.deleted || a.spared > b.spared || a.floor > b.floor || a.exact && (!b.exact || a.floor != b.floor) {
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
