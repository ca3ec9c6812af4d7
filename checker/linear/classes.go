package linear

import (
	"cmp"
	"math"
	"slices"

	"github.com/holdfastdb/holdfast/checker/history"
)

// classes holds the steps of a problem, with the facts that the lazy search precomputes about
// them.
type classes struct {
	steps []step
	// returns and calls list the definite steps, sorted by return and by call.
	returns, calls []int32
	// class numbers the definite steps by their effect. closed is the class that a write has once
	// all readers of its value have been called, and deadline is the earliest return among the
	// write and those readers.
	class, closed []int32
	deadline      []int64
	// free holds the steps that need not take effect, grouped by effect. deleters and spares hold
	// the steps with those roles. Each list is in call order.
	free             [][]int32
	deleters, spares []int32
	values           []sightings // by id
	// blank is the id shared by all values that no step sees.
	blank int32
	// replaced maps a version to the compare-and-set that replaced it.
	replaced map[uint64]int32
	// versioned: some step reports or expects a version.
	versioned bool
}

// sightings summarizes the steps that write, see or replace a value.
type sightings struct {
	// writers counts the steps that write the value, and writer is the last of them.
	writers, writer int32
	// last is the latest call of a step that sees the value, and first is the earliest return.
	last, first int64
	version     uint64
	// expected is set if a compare-and-set may replace the value. If the value has a single
	// writer, heir is the compare-and-set that did replace it.
	expected bool
	heir     int32
}

// effect holds every field that register.apply reads, so steps with equal effects are equivalent.
type effect struct {
	kind                         history.Kind
	role                         role
	open, swapped, found, either bool
	value, expect, seen, below   int32
	version, expected            uint64
}

func (s *step) effect() effect {
	e := effect{
		kind: s.op.Kind, role: s.role, open: s.open, value: s.value, expect: s.expect, seen: s.seen,
		below: s.below, version: s.version, expected: s.op.ExpectVersion,
	}
	if r := &s.op.Result; !s.open {
		e.swapped, e.found, e.either = r.Swapped, r.Found, r.FoundUnknown
	}
	return e
}

// changes reports whether the step may change the register.
func (s *step) changes() bool { return s.open || s.op.Wrote() || s.op.Result.FoundUnknown }

func (p *problem) classify() classes {
	q := problem{steps: slices.Clone(p.steps)}
	z := classes{steps: q.steps, blank: int32(len(p.names.texts) + 1), replaced: make(map[uint64]int32)}
	z.sight()
	z.inherit()
	q.rank()
	z.number()
	byReturn := func(a, b int32) int {
		return cmp.Or(cmp.Compare(z.steps[a].ret, z.steps[b].ret), cmp.Compare(a, b))
	}
	slices.SortFunc(z.returns, byReturn)
	return z
}

func (z *classes) sight() {
	z.values = make([]sightings, z.blank+1)
	for i := range z.values {
		z.values[i] = sightings{writer: none, heir: none, first: math.MaxInt64}
	}
	for i := range z.steps {
		s := &z.steps[i]
		if s.value != 0 {
			v := &z.values[s.value]
			v.writers, v.writer = v.writers+1, int32(i)
		}
		if s.expect != 0 && s.changes() {
			z.values[s.expect].expected = true
		}
		if s.seen != 0 {
			v := &z.values[s.seen]
			v.last, v.first, v.version = max(v.last, s.call), min(v.first, s.ret), max(v.version, s.version)
		}
	}
}

// inherit finds the compare-and-set that replaced each value or version, and gives writes the
// versions that their readers report. It merges all values that no step sees into blank.
func (z *classes) inherit() {
	for i := range z.steps {
		s := &z.steps[i]
		if s.role == definite && s.changes() {
			if v := &z.values[s.value]; v.writers == 1 && s.version == 0 {
				s.version = v.version
			}
			if v := &z.values[s.expect]; v.writers == 1 {
				v.heir, v.last = int32(i), max(v.last, s.call)
			}
			if s.op.ExpectVersion != 0 {
				z.replaced[s.op.ExpectVersion] = int32(i)
			}
		}
		z.versioned = z.versioned || s.version != 0 || s.op.ExpectVersion != 0
	}
	for i := range z.steps {
		if s := &z.steps[i]; s.value != 0 && z.values[s.value].last == 0 && !z.values[s.value].expected {
			s.value = z.blank
		}
	}
}

// number sorts the steps into classes. Consider a write of a unique value that only reads see.
// Once all these reads have been called, the write is equivalent to a write that is never seen:
// the reads take effect directly after it, and no later step can see the value. The write and its
// reads must all take effect before the first of them returns.
func (z *classes) number() {
	z.class, z.closed, z.deadline = make([]int32, len(z.steps)), make([]int32, len(z.steps)), make([]int64, len(z.steps))
	numbers := make(map[effect]int32)
	class := func(e effect) int32 {
		n, known := numbers[e]
		if !known {
			n = int32(len(numbers))
			numbers[e] = n
		}
		return n
	}
	kinds := make(map[effect]int)
	for i := range z.steps {
		s, at := &z.steps[i], int32(i)
		switch s.role {
		case deleter:
			z.deleters = append(z.deleters, at)
		case spare:
			z.spares = append(z.spares, at)
		case free:
			e := s.effect()
			kind, known := kinds[e]
			if !known {
				kind = len(z.free)
				kinds[e], z.free = kind, append(z.free, nil)
			}
			z.free[kind] = append(z.free[kind], at)
		case definite:
			z.returns, z.calls = append(z.returns, at), append(z.calls, at)
			e := s.effect()
			z.class[i] = class(e)
			z.closed[i], z.deadline[i] = z.class[i], s.ret
			if v := &z.values[s.value]; s.changes() && v.writers == 1 && !v.expected {
				e.value, e.open = z.blank, false
				z.closed[i], z.deadline[i] = class(e), min(s.ret, v.first)
			}
		}
	}
}

// instant is the point in time just before a return.
type instant struct {
	// limit is the time of the return, and due is the step that returns.
	limit int64
	due   int32
	// reads and changes are the pending definite steps.
	reads   []int32
	changes []change // by class and deadline
	// changing holds the slots of the changes. reading holds the slots of the reads, except for
	// reads of values with a single writer, which are done whenever that writer is.
	reading, changing wideSlots
	reached           map[bucket][]configuration
}

type change struct{ step, class int32 }

// instant returns the instant before a return, or nil if too many steps are pending.
func (z *lazy) instant(at int32) *instant {
	for int(at) >= len(z.instants) {
		now := instant{due: z.returns[len(z.instants)]}
		now.limit = z.steps[now.due].ret
		if n := len(z.instants); n > 0 {
			before := &z.instants[n-1]
			z.vacant.add(z.slot[before.due])
			now.reads = slices.DeleteFunc(slices.Clone(before.reads), func(i int32) bool { return i == before.due })
			now.changes = slices.DeleteFunc(slices.Clone(before.changes), func(c change) bool { return c.step == before.due })
		}
		for ; z.called < len(z.calls) && z.steps[z.calls[z.called]].call < now.limit; z.called++ {
			i := z.calls[z.called]
			if z.slot[i] = z.vacant.first(); z.slot[i] == none {
				return nil
			}
			z.vacant.remove(z.slot[i])
			z.begin(&now, i)
		}
		for _, i := range now.reads {
			if z.values[z.steps[i].seen].writers != 1 {
				now.reading.add(z.slot[i])
			}
		}
		for _, c := range now.changes {
			now.changing.add(z.slot[c.step])
		}
		z.memory -= int64(256 + 4*len(now.reads) + 8*len(now.changes))
		z.instants = append(z.instants, now)
	}
	return &z.instants[at]
}

// begin adds a step that was called.
func (z *lazy) begin(now *instant, i int32) {
	if z.steps[i].changes() {
		z.insert(now, i)
		return
	}
	now.reads = append(now.reads, i)
	v := &z.values[z.steps[i].seen]
	if v.writers != 1 || v.last != z.steps[i].call {
		return
	}
	// This was the last read of the value, so the class of its write changes.
	if at := slices.IndexFunc(now.changes, func(c change) bool { return c.step == v.writer }); at >= 0 {
		now.changes = slices.Delete(now.changes, at, at+1)
		z.insert(now, v.writer)
	}
}

func (z *lazy) insert(now *instant, i int32) {
	c := change{step: i, class: z.class[i]}
	if z.values[z.steps[i].value].last < now.limit {
		c.class = z.closed[i]
	}
	at, _ := slices.BinarySearchFunc(now.changes, c, func(a, b change) int {
		return cmp.Or(cmp.Compare(a.class, b.class), cmp.Compare(z.deadline[a.step], z.deadline[b.step]), cmp.Compare(a.step, b.step))
	})
	now.changes = slices.Insert(now.changes, at, c)
}
