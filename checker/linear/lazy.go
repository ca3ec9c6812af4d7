package linear

import (
	"cmp"
	"math"
	"slices"

	"github.com/holdfastdb/holdfast/checker/budget"
	"github.com/holdfastdb/holdfast/checker/history"
)

// lazy is the state of the lazy search. If many outcomes on one key are unknown and many
// operations overlap, neither the zones nor porcupine may finish. The lazy search tries the same
// steps as porcupine, but processes the returns in order, and lets a step take effect only on the
// way to the step that returns next (just-in-time linearization, see sweep.go). Every linear order
// can be split into such segments: up to the step that returns first, then up to the step that
// returns next, and so on. So no order is lost, and the past matters only through the state of the
// register and the set of pending steps that have taken effect.
//
// The following rules keep the search small, and each explains why it loses no order. "Now" is the
// instant before the next return. A step can take effect now if it was called before that return.
//
//   - Reads first. A read that agrees with the register takes effect now. It changes nothing, so an
//     order in which it comes later remains valid if the read is moved here (settle).
//   - Dead ends. If a value has a single writer, all its readers come between that writer and the
//     next change. So no change can follow until all the readers have been called, and if a
//     compare-and-set replaced the value, it is the next change (settle, heir).
//   - Equivalent steps. Among equivalent definite steps, the one that returns first goes first. If
//     it comes later in an order, the two steps can be swapped, since both have been called and the
//     other can wait longer. Among equivalent steps of unknown outcome, which can wait forever, the
//     one that was called first goes first (classes.go, expand).
//   - Useless writes. A write of unknown outcome takes effect only directly before a step that sees
//     or needs it. If the next change does neither, the order remains valid without the write: that
//     change produces the same state, and the versions are only less constrained (try).
//   - Dominance. If one configuration can do everything that another can, only the first is
//     explored (configuration.go).
//
// A compare-and-set of unknown outcome whose condition does not hold has no effect, so it is not
// tried there, but remains for later.
//
// If the responses report log positions, that order is tried first. The positions are only hints.
type lazy struct {
	classes
	instants []instant
	// called is the number of calls that the instants cover so far.
	called int
	vacant wideSlots
	slot   []int32 // by step
	// budget and memory are the steps and bytes that the search may still use.
	budget, memory int64
	// endless assumes an unlimited supply of each step that need not take effect. That allows too
	// many orders, so such a search can only refute.
	endless bool
}

// lazily decides the problem with the lazy search. It gives up when it hits a bound, or when too
// many steps are pending at once, in which case full is true.
func (c *checking) lazily(p *problem) (result decision, full bool) {
	o := c.Options
	all := p.classify()
	for _, way := range []struct {
		budget  int64
		endless bool
	}{
		{budget: min(o.MaxSteps, 1<<18)},    // usually finds an order if there is one
		{budget: o.MaxSteps, endless: true}, // usually refutes if there is none
		{budget: o.MaxSteps},
	} {
		if way.endless && len(all.free)+len(all.deleters)+len(all.spares) == 0 {
			continue
		}
		z := &lazy{classes: all, vacant: allSlots(), budget: way.budget, memory: o.MaxMemory, endless: way.endless}
		z.slot = make([]int32, len(z.steps))
		result, full = z.run(c.limits)
		if full || result != undecided && !(way.endless && result == legal) {
			return result, full
		}
		c.bound = boundOf(z.budget)
		o.MaxSteps -= way.budget - z.budget
		if o.MaxSteps <= 0 {
			c.bound = budget.ErrSteps
			break
		}
		if c.stopped() {
			break
		}
	}
	return undecided, false
}

func (z *lazy) run(limits *budget.Budget) (result decision, full bool) {
	stack := []configuration{{register: register{remaining: plenty}}}
	for charged := z.budget; len(stack) > 0; {
		c := stack[len(stack)-1]
		stack = stack[:len(stack)-1]
		alive, ok := z.settle(&c)
		running := limits.Spend(1 + charged - z.budget)
		charged = z.budget
		switch {
		case !ok:
			return undecided, true
		case z.budget < 0, z.memory < int64(len(stack))*configurationSize, !running:
			return undecided, false
		case !alive:
		case int(c.at) == len(z.returns):
			return legal, false
		case z.add(&c):
			stack = z.expand(stack, &c)
		}
	}
	return illegal, false
}

// plenty is a value for register.remaining that never counts down to 0.
const plenty = math.MaxInt32

// settle applies all reads that agree with the register, and advances to the next return of a step
// that has not taken effect. alive is false at a dead end, and ok is false if too many steps are
// pending.
func (z *lazy) settle(c *configuration) (alive, ok bool) {
	for again := true; again; {
		if int(c.at) == len(z.returns) {
			return true, true
		}
		now := z.instant(c.at)
		if now == nil {
			return false, false
		}
		if slot := z.slot[now.due]; c.done.has(slot) {
			c.done.remove(slot)
			c.at++
			continue
		}
		again = false
		for _, i := range now.reads {
			if c.done.has(z.slot[i]) {
				continue
			}
			z.budget--
			// If several steps write the value, a read that reports a version may have seen
			// another of these writes.
			after, agrees := c.apply(&z.steps[i])
			if agrees && (after.exact == c.exact || z.values[c.value].writers == 1) {
				after.remaining = plenty
				c.register, c.unused, again = after, false, true
				c.done.add(z.slot[i])
			}
		}
	}
	return z.outlook(c), true
}

// outlook reports whether the current value may be replaced, now that all matching reads have
// taken effect. If no later step can see the value, outlook replaces it with blank.
func (z *lazy) outlook(c *configuration) bool {
	if c.value == 0 || c.value == z.blank {
		return true
	}
	now, v := &z.instants[c.at], &z.values[c.value]
	if v.writers == 1 && v.last > now.limit {
		return false
	}
	for _, i := range now.reads {
		if z.steps[i].seen == c.value && !c.done.has(z.slot[i]) {
			return v.writers > 1 // with a single writer, the read reports a wrong version
		}
	}
	if !v.expected && v.last < now.limit {
		c.value = z.blank
	}
	return true
}

// expand pushes the successors of c onto the stack, with the most promising on top.
func (z *lazy) expand(stack []configuration, c *configuration) []configuration {
	now := &z.instants[c.at]
	if heir := z.heir(c); heir != none {
		if z.steps[heir].call < now.limit {
			stack = z.try(stack, c, heir)
		}
		return stack
	}
	for _, unplaced := range []struct {
		list []int32
		used int32
	}{{z.spares, c.spared}, {z.deleters, c.deleted}} {
		if next := unplaced.used; int(next) < len(unplaced.list) && z.steps[unplaced.list[next]].call < now.limit {
			stack = z.try(stack, c, unplaced.list[next])
		}
	}
	for kind, list := range z.free {
		used := 0
		if kind < len(c.used) {
			used = int(c.used[kind])
		}
		if used == len(list) || z.steps[list[used]].call > now.limit {
			continue
		}
		before := len(stack)
		if stack = z.try(stack, c, list[used]); len(stack) > before && !z.endless {
			stack[before].used = use(c.used, kind, uint32(len(list)))
		}
	}
	for _, i := range now.reads {
		if !c.done.has(z.slot[i]) {
			stack = z.try(stack, c, i)
		}
	}
	for _, i := range z.candidates(c, now) {
		stack = z.try(stack, c, i)
	}
	return stack
}

const none int32 = -1

// heir is the compare-and-set that must be the next change, if there is one.
func (z *lazy) heir(c *configuration) int32 {
	if c.owes != owesNothing || c.value == 0 {
		return none
	}
	if c.exact {
		if i, ok := z.replaced[c.floor]; ok {
			return i
		}
	}
	return z.values[c.value].heir
}

// candidates returns the definite changes that may come next, only the first of each class. The
// most promising change is last.
func (z *lazy) candidates(c *configuration, now *instant) []int32 {
	var list []int32
	class := none
	for _, change := range now.changes {
		if change.class == class || c.done.has(z.slot[change.step]) {
			continue
		}
		class = change.class
		if s := &z.steps[change.step]; s.version == 0 || c.shown >= s.below {
			list = append(list, change.step)
		}
	}
	priority := func(i int32) uint64 {
		s := &z.steps[i]
		switch {
		case s.version != 0:
			return s.version
		case !s.open && s.op.Result.Index != 0:
			return s.op.Result.Index
		case i == now.due:
			return 0
		}
		return math.MaxUint64
	}
	slices.SortFunc(list, func(a, b int32) int {
		return cmp.Or(cmp.Compare(priority(b), priority(a)), cmp.Compare(z.steps[b].ret, z.steps[a].ret), cmp.Compare(b, a))
	})
	return list
}

// try puts the configuration after a step on the stack, if the step can take effect.
func (z *lazy) try(stack []configuration, c *configuration, i int32) []configuration {
	z.budget--
	s := &z.steps[i]
	after, ok := c.apply(s)
	if !ok || c.unused && !s.needsValue() {
		return stack
	}
	next := *c
	next.register, next.unused = after, s.role == free
	next.remaining = plenty
	if !z.versioned {
		next.floor = 0 // no response can disagree
	}
	if z.endless {
		next.deleted, next.spared = 0, 0
	}
	if s.role == definite {
		next.done.add(z.slot[i])
	}
	return append(stack, next)
}

// needsValue reports whether the step, which can take effect, may depend on the last write to do
// so.
func (s *step) needsValue() bool {
	switch s.op.Kind {
	case history.Put, history.PutIfAbsent:
		return !s.changes()
	case history.Erase:
		return s.role == definite && s.op.Result.Found
	}
	return true
}
