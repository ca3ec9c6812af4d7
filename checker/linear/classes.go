package linear

import (
	"cmp"
	"math"
	"slices"

	"github.com/holdfastdb/holdfast/checker/history"
)

// classes are the steps of a problem, with what the lazy search must know of them at once.
type classes struct {
	steps []step
	// returns and calls are the definite steps in the order of these.
	returns, calls []int32
	// class numbers the definite steps by what they do. closed is the class of a write that is
	// called after all that see its value, deadline the first return of these and itself.
	class, closed []int32
	deadline      []int64
	// free are the steps that need not take effect, by what they do; erasers and spares too. Each
	// list is in the order of calls.
	free            [][]int32
	erasers, spares []int32
	values          []sightings // by id
	// blank is the id of all values that nothing sees.
	blank int32
	// replaced has the compare-and-sets that replaced a version.
	replaced map[uint64]int32
	// versioned: some step reports or expects a version.
	versioned bool
}

// sightings are the steps that see or replace a value.
type sightings struct {
	// writers counts those that write it, writer is the last of them.
	writers, writer int32
	// last is the last call of those that see it, first their first return.
	last, first int64
	version     uint64
	// expected: a compare-and-set may replace it. heir is the one that did, if it has one writer.
	expected bool
	heir     int32
}

// effect is all that register.apply looks at, so steps of equal effects do the same.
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

// inherit finds what replaced which value or version, and the versions of writes that other
// operations report. Values that nothing sees become one.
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

// number sorts the steps into classes. A write of a value that only it writes, and that only reads
// see, does the same as one that nothing sees, once these are called: they take effect right after
// it, and leave a value that nothing to come can see. Together they must come before the first of
// them returns.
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
		case eraser:
			z.erasers = append(z.erasers, at)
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

// instant is the time before a return.
type instant struct {
	// limit is the return, due the step.
	limit int64
	due   int32
	// reads and changes are the definite steps under way.
	reads   []int32
	changes []change // by class and deadline
	// changing are the slots of the changes. reading are those of the reads, but for reads of
	// values that only one step writes: these are done if that is.
	reading, changing wideSlots
	reached           map[bucket][]configuration
}

type change struct{ step, class int32 }

// instant gives the time before a return, nil if there are too many steps under way.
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
