package bit

import (
	"cmp"
	"math"
	"slices"

	"github.com/holdfastdb/holdfast/checker/budget"
)

// Never is the Return of a write whose outcome is unknown.
const Never int64 = math.MaxInt64

// Op is a read or a write of the bit, which is false at first.
type Op struct {
	Call, Return int64
	Write, Value bool
}

// Checker holds memory that is reused from one history to the next. The zero value is ready for
// use.
type Checker struct {
	states, next []state
	byReturn     []int
	// truncated is set if states were dropped to keep their number small.
	truncated bool
}

// state is one way in which the history so far may have happened.
type state struct {
	value bool
	// due is the time by which the bit must change, because an operation in progress has not seen
	// its value yet. It is Never if there is no such operation.
	due int64
	// writes holds the writes in progress that have not been used: of false, and of true.
	writes [2]writes
	// shared is set while the state uses the arrays of another state.
	shared bool
}

type writes struct {
	// returns is sorted, and omits the writes with an unknown outcome.
	returns []int64
	unknown int
}

func (s *state) writesOf(value bool) *writes {
	if value {
		return &s.writes[1]
	}
	return &s.writes[0]
}

// quickWidth is the number of states that the first pass over a history keeps.
const quickWidth = 8

// Check returns the index of the first operation that no order explains, or -1 if the history is
// linearizable. The operations must be sorted by Call. If the budget ends, decided is false.
func (c *Checker) Check(ops []Op, b *budget.Budget) (failed int, decided bool) {
	c.byReturn = c.byReturn[:0]
	for i := range ops {
		if ops[i].Return != Never {
			c.byReturn = append(c.byReturn, i)
		}
	}
	slices.SortFunc(c.byReturn, func(i, j int) int { return cmp.Compare(ops[i].Return, ops[j].Return) })
	for width := quickWidth; ; width *= 8 {
		if failed, decided = c.pass(ops, width, b); !decided || failed < 0 || !c.truncated {
			return failed, decided
		}
	}
}

// pass follows the history with at most width states.
func (c *Checker) pass(ops []Op, width int, b *budget.Budget) (failed int, decided bool) {
	c.states, c.truncated = append(c.states[:0], state{due: Never}), false
	called := 0
	for k, i := range c.byReturn {
		now := ops[i].Return
		for ; called < len(ops) && ops[called].Call <= now; called++ {
			for s := range c.states {
				c.states[s].call(&ops[called])
			}
		}
		overdue := c.states[0]
		c.next = c.next[:0]
		for _, s := range c.states {
			c.settle(s, now)
		}
		if len(c.next) == 0 {
			// Several operations may return at this time.
			return c.byReturn[k+slices.IndexFunc(c.byReturn[k:], func(j int) bool { return ops[j].Value != overdue.value })], true
		}
		size := len(overdue.writes[0].returns) + len(overdue.writes[1].returns)
		if !b.Spend(int64(len(c.next) * len(c.next) * (8 + size) / 256)) {
			return -1, false
		}
		c.states, c.next = c.next, c.states
		c.prepare(width)
	}
	return -1, true
}

// prepare keeps the states that have the most writes left, and gives each of them its own arrays.
func (c *Checker) prepare(width int) {
	if len(c.states) > width {
		slices.SortStableFunc(c.states, func(a, b state) int {
			return b.writes[0].unknown + b.writes[1].unknown - a.writes[0].unknown - a.writes[1].unknown
		})
		c.states, c.truncated = c.states[:width], true
	}
	for k := range c.states {
		if s := &c.states[k]; s.shared {
			s.writes[0].returns, s.writes[1].returns, s.shared = slices.Clone(s.writes[0].returns), slices.Clone(s.writes[1].returns), false
		}
	}
}

func (s *state) call(o *Op) {
	if o.Value != s.value {
		s.due = min(s.due, o.Return)
	}
	switch w := s.writesOf(o.Value); {
	case !o.Write:
	case o.Return == Never:
		w.unknown++
	default:
		at, _ := slices.BinarySearch(w.returns, o.Return)
		w.returns = slices.Insert(w.returns, at, o.Return)
	}
}

// flip changes the bit with the write that returns first. It returns false if there is no write.
func (s *state) flip() bool {
	switch w := s.writesOf(!s.value); {
	case len(w.returns) > 0:
		w.returns = w.returns[1:]
	case w.unknown > 0:
		w.unknown--
	default:
		return false
	}
	s.value, s.due = !s.value, Never
	return true
}

// settle keeps the states that s can turn into when the operations that end now have returned.
func (c *Checker) settle(s state, now int64) {
	if s.due <= now && !s.flip() {
		return
	}
	// A write that is about to return can change the bit, or restore it after a change that is due.
	if s.writesOf(!s.value).ends(now) || s.writesOf(s.value).ends(now) && s.due != Never {
		if flipped := s; flipped.flip() {
			flipped.shared = true
			c.settle(flipped, now)
		}
	}
	for k := range s.writes {
		for w := &s.writes[k]; w.ends(now); {
			w.returns = w.returns[1:]
		}
	}
	for k := range c.next {
		if c.next[k].imitates(&s) {
			return
		}
	}
	c.next = append(slices.DeleteFunc(c.next, func(other state) bool { return s.imitates(&other) }), s)
}

func (w *writes) ends(now int64) bool { return len(w.returns) > 0 && w.returns[0] <= now }

// imitates reports whether s can explain every future that the other state can explain.
func (s state) imitates(other *state) bool {
	if (s.value != other.value || s.due < other.due) && !s.flip() || s.value != other.value && !s.flip() {
		return false
	}
	return s.writes[0].covers(&other.writes[0]) && s.writes[1].covers(&other.writes[1])
}

// covers reports whether w has, for each of the other writes, a write that returns no earlier.
func (w *writes) covers(other *writes) bool {
	spare := w.unknown - other.unknown
	if spare < 0 || spare+len(w.returns) < len(other.returns) {
		return false
	}
	needed := other.returns[:max(0, len(other.returns)-spare)]
	for k, time := range w.returns[len(w.returns)-len(needed):] {
		if time < needed[k] {
			return false
		}
	}
	return true
}

// maxExplained is the length up to which Explain minimizes a history.
const maxExplained = 100

// Explain returns the indexes of a few operations that show why the operation failed cannot be
// explained. For a short history, they contradict each other even if the outcomes of all other
// operations are unknown. For a long one, they are the last operation of the opposite value before
// it, and the last writes of its own value.
func (c *Checker) Explain(ops []Op, failed int, b *budget.Budget) (core []int) {
	if len(ops) > maxExplained {
		return surroundings(ops, failed)
	}
	weaker := slices.Clone(ops)
	for i := range weaker {
		if ops[i].Return == Never {
			continue
		}
		weaker[i].Return = Never
		if still, decided := c.Check(weaker, b); still < 0 || !decided {
			weaker[i], core = ops[i], append(core, i)
		}
	}
	return core
}

func surroundings(ops []Op, failed int) []int {
	core, f := []int{failed}, &ops[failed]
	for i := failed - 1; i >= 0; i-- {
		if o := &ops[i]; o.Return < f.Call && o.Value != f.Value {
			core = append(core, i)
			break
		}
	}
	for i := len(ops) - 1; i >= 0 && len(core) < 5; i-- {
		if o := &ops[i]; o.Write && o.Value == f.Value && o.Call <= f.Return {
			core = append(core, i)
		}
	}
	return core
}
