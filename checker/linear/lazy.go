package linear

import (
	"cmp"
	"math"
	"slices"

	"github.com/holdfastdb/holdfast/checker/budget"
	"github.com/holdfastdb/holdfast/checker/history"
)

// Where many outcomes on one key are unknown and many operations overlap, neither the zones nor
// porcupine may come to an end. The lazy search tries the same steps as porcupine, but goes through
// the returns in their order, and lets a step take effect only on the way to the one that returns
// (just-in-time linearization, see sweep.go). Every linear order can be cut into such ways: the
// part up to the step that returns first, then up to the one that returns next, and so on. So
// nothing is lost, and all that matters of the past is which of the steps under way are done, and
// the state of the register.
//
// What follows keeps the search small. Each rule says why it loses no order. "Now" is before the
// next return; a step can take effect now if it was called before that.
//
//   - Reads first. A read that agrees with the register takes effect now: in an order in which it
//     comes later it can be moved to here, as it changes nothing (settle).
//   - Dead ends. If only one step writes a value, all that see it come between this step and the
//     next change. So there is no next change before all of them are called, and if a
//     compare-and-set replaced the value, it is the next change (settle, heir).
//   - Equal steps. Of definite steps that do the same the one that returns first comes first: in an
//     order in which it comes later the two can be exchanged, as both are called and the other may
//     wait longer. Of those of unknown outcome, which may wait forever, the one that was called
//     first comes first (classes.go, expand).
//   - Useless writes. A write of unknown outcome takes effect only right before a step that sees it
//     or needs it. If the next change is none, the order without this write is one too: that change
//     gives the same state, and the versions have only more room (try).
//   - Dominance. Of two configurations of which one can do whatever the other can, only the first
//     is followed (configuration.go).
//
// A compare-and-set of unknown outcome whose condition does not hold has no effect, so it is not
// tried there, but remains for later.
//
// If the responses report their places in the log, these are tried first. Nothing is concluded from
// them.
type lazy struct {
	classes
	instants []instant
	// called is how many of the calls are in the instants.
	called int
	vacant wideSlots
	slot   []int32 // by step
	// steps and memory are what is left of the bounds.
	budget, memory int64
	// endless: there are enough of each step that need not take effect. That allows too much, so it
	// can only refute.
	endless bool
}

// lazily decides the problem. It gives up when a bound is hit, or, with full, if too many steps are
// under way at once.
func (c *checking) lazily(p *problem) (result answer, full bool) {
	o := c.Options
	all := p.classify()
	for _, way := range []struct {
		budget  int64
		endless bool
	}{
		{budget: min(o.MaxSteps, 1<<18)},    // finds an order, mostly, if there is one
		{budget: o.MaxSteps, endless: true}, // refutes, mostly, if there is none
		{budget: o.MaxSteps},
	} {
		if way.endless && len(all.free)+len(all.erasers)+len(all.spares) == 0 {
			continue
		}
		z := &lazy{classes: all, vacant: allSlots(), budget: way.budget, memory: o.MaxMemory, endless: way.endless}
		z.slot = make([]int32, len(z.steps))
		result, full = z.run(c.limits)
		if full || result != undecided && !(way.endless && result == legal) {
			return result, full
		}
		c.bound = boundOf(z.budget)
		if o.MaxSteps -= way.budget - z.budget; o.MaxSteps <= 0 {
			c.bound = budget.ErrSteps
			break
		}
		if c.stopped() {
			break
		}
	}
	return undecided, false
}

func (z *lazy) run(limits *budget.Budget) (result answer, full bool) {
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

// plenty keeps the register from ending the search by itself.
const plenty = math.MaxInt32

// settle lets all reads take effect that agree with the register, and continues to the next return
// of a step that is not done. It is not alive at a dead end, and not ok if too many steps are under
// way.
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
			// A read that reports the version of a value that others write too may mean another
			// one.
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

// outlook reports whether the value can still have been replaced, once all that agrees is done. A
// value that nothing to come can see is as good as any other.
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
			return v.writers > 1 // else it reports another version
		}
	}
	if !v.expected && v.last < now.limit {
		c.value = z.blank
	}
	return true
}

// expand puts what can come next on the stack; what is to be tried first comes last.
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
	}{{z.spares, c.spared}, {z.erasers, c.erased}} {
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

// candidates are the definite changes that may come next, the first one of each class; the most
// promising last.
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
	promise := func(i int32) uint64 {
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
		return cmp.Or(cmp.Compare(promise(b), promise(a)), cmp.Compare(z.steps[b].ret, z.steps[a].ret), cmp.Compare(b, a))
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
		next.floor = 0 // no answer can disagree
	}
	if z.endless {
		next.erased, next.spared = 0, 0
	}
	if s.role == definite {
		next.done.add(z.slot[i])
	}
	return append(stack, next)
}

// needsValue reports whether a step that can take effect might not have without the last write.
func (s *step) needsValue() bool {
	switch s.op.Kind {
	case history.Put, history.PutIfAbsent:
		return !s.changes()
	case history.Erase:
		return s.role == definite && s.op.Result.Found
	}
	return true
}
