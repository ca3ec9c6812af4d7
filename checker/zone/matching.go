package zone

import (
	"cmp"
	"slices"

	"github.com/holdfastdb/holdfast/checker/history"
)

// matching assigns the deletes of a plan to slots.
type matching struct {
	*search
	plan *plan
	// free are the slots in which a delete may take effect, forced are the free slots in which one
	// must, and absent are the slots in which the key is absent without a further delete.
	free, forced, absent marks
	windows              []window
	deletions, misses    []*window // sorted by from and by to, respectively
	// at holds the delete in each slot. kept are the slots whose delete is needed there.
	at   []*window
	kept marks
}

// run completes the plan. A plan is only a guess, so run may stop early when the caller's limits
// are exhausted.
func (m *matching) run() {
	n := len(m.plan.position)
	m.at, m.kept = make([]*window, n+1), newMarks(n)
	for i := range m.windows {
		w := &m.windows[i]
		switch {
		case w.from > w.to:
		case w.deletes:
			m.deletions = append(m.deletions, w)
		default:
			m.misses = append(m.misses, w)
		}
	}
	m.late()
	for slot := range int32(n + 1) {
		if !m.forced.has(slot) {
			continue
		}
		if !m.limits.Spend(1) {
			return
		}
		if m.at[slot] == nil {
			m.move(slot, slot, history.Never)
		}
		m.kept.set(slot)
		m.plan.deletes.set(slot)
	}
	slices.SortFunc(m.misses, func(a, b *window) int { return cmp.Or(cmp.Compare(a.to, b.to), cmp.Compare(a.item, b.item)) })
	for _, w := range m.misses {
		if !m.limits.Spend(1 + int64(w.to-w.from)) {
			return
		}
		m.stab(w)
	}
}

// late assigns each delete to the latest possible slot.
func (m *matching) late() {
	slices.SortFunc(m.deletions, func(a, b *window) int { return cmp.Or(cmp.Compare(a.from, b.from), cmp.Compare(a.item, b.item)) })
	left := slices.Clone(m.free)
	for i := range left {
		left[i] |= m.forced[i]
	}
	for i := len(m.deletions) - 1; i >= 0; i-- {
		w := m.deletions[i]
		slot := left.last(w.from, w.to)
		if slot == none {
			if w.from == w.to {
				m.plan.twice.set(w.to)
			}
			continue
		}
		left.clear(slot)
		m.put(w, slot)
	}
}

func (m *matching) put(w *window, slot int32) {
	if w.slot != none {
		m.at[w.slot] = nil
		m.plan.deletes.clear(w.slot)
	}
	w.slot = slot
	m.at[slot] = w
	m.plan.deletes.set(slot)
}

// move moves a delete into a range of slots, and reports whether it found one. The delete must not
// be needed elsewhere, and must have been called before the given event. Among the candidates,
// move picks the one whose window ends first.
func (m *matching) move(from, to int32, before int64) bool {
	const most = 256 // the maximum number of deletes to consider
	high, _ := slices.BinarySearchFunc(m.deletions, to+1, func(w *window, slot int32) int { return cmp.Compare(w.from, slot) })
	var best *window
	var where int32
	for i := high - 1; i >= max(0, high-most); i-- {
		w := m.deletions[i]
		if w.to < from || best != nil && w.to >= best.to || w.slot != none && m.kept.has(w.slot) || m.items[w.item].op.Call >= before {
			continue
		}
		for slot := min(to, w.to); slot >= max(from, w.from); slot-- {
			if (m.free.has(slot) || m.forced.has(slot)) && m.at[slot] == nil {
				best, where = w, slot
				break
			}
		}
	}
	if best == nil {
		return false
	}
	m.put(best, where)
	return true
}

// stab tries to make the key absent somewhere in a window.
func (m *matching) stab(w *window) {
	if m.absent.last(w.from, w.to) != none {
		return
	}
	ret := m.items[w.item].ret
	for slot := w.to; slot >= w.from; slot-- {
		if e := m.at[slot]; m.plan.deletes.has(slot) && (e == nil || m.items[e.item].op.Call < ret) {
			m.kept.set(slot)
			return
		}
	}
	if m.move(w.from, w.to, ret) {
		m.kept.set(m.plan.deletes.last(w.from, w.to))
		return
	}
	if slot := m.free.last(w.from, w.to); slot != none {
		m.plan.deletes.set(slot)
		m.kept.set(slot)
	}
}
