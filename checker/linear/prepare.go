package linear

import (
	"math"
	"slices"

	"github.com/holdfastdb/holdfast/checker/budget"
	"github.com/holdfastdb/holdfast/checker/history"
)

// values numbers the values of one key, from 1.
type values struct {
	ids   map[string]int32
	texts []string // by id - 1
}

func (v *values) id(text string) int32 {
	if id, ok := v.ids[text]; ok {
		return id
	}
	if v.ids == nil {
		v.ids = make(map[string]int32)
	}
	v.texts = append(v.texts, text)
	id := int32(len(v.texts))
	v.ids[text] = id
	return id
}

// problem is the input of the search for one key.
type problem struct {
	steps    []step
	names    values
	definite int32
}

// sighting is what the responses reveal about a value.
type sighting struct {
	writers int
	// seen is set if a response shows the value. ret is the earliest return of such a response.
	seen bool
	ret  int64
	// version is the version that a response reports for the value, or 0.
	version uint64
	// wanted is set if the value is expected by a compare-and-set that may have taken effect and
	// been seen.
	wanted bool
}

// visible reports whether a write of the value may have been seen.
func (a *sighting) visible() bool { return a != nil && (a.seen || a.wanted) }

// prepare builds the problem for the operations of one key, which are in call order, up to the
// horizon: later calls are left out, and later returns are treated as unknown outcomes. A prefix
// of a linearizable history is linearizable. prepare returns nil if the limits are exhausted.
func prepare(ops []*history.Operation, horizon int64, limits *budget.Budget) *problem {
	if !limits.Spend(int64(len(ops))) {
		return nil
	}
	p := &problem{}
	all := p.admit(ops, horizon)
	sightings := sight(all)
	infer(all, sightings, limits)
	want(all, sightings, limits)
	if limits.Err() != nil {
		return nil
	}
	depends := newDependents(all, sightings)
	var last int64
	for i := range all {
		s := &all[i]
		last = max(last, s.call)
		if s.role == definite {
			last = max(last, s.ret)
		}
	}
	var deleters, spares int32
	for _, s := range all {
		if s.role == free {
			s.ret = last + 1
			switch {
			case s.op.Kind == history.Erase:
				s.role, s.ordinal, deleters = deleter, deleters, deleters+1
			case sightings[s.value].visible() || depends.blind > s.call:
			case depends.deletion > s.call && (s.op.Kind == history.Put || s.op.Kind == history.PutIfAbsent):
				s.role, s.ordinal, spares = spare, spares, spares+1
			default:
				continue // nothing can depend on it
			}
		}
		if s.role == definite {
			p.definite++
		}
		p.steps = append(p.steps, s)
	}
	p.rank()
	return p
}

// rank counts for each definite step how many others report lower versions.
func (p *problem) rank() {
	var reported []uint64
	for i := range p.steps {
		if s := &p.steps[i]; s.role == definite && s.version != 0 {
			reported = append(reported, s.version)
		}
	}
	slices.Sort(reported)
	for i := range p.steps {
		below, _ := slices.BinarySearch(reported, p.steps[i].version)
		p.steps[i].below = int32(below)
	}
}

// infer makes an open write definite if its unique value was seen: it took effect before the first
// response that shows the value. If the write is a compare-and-set, its expected value counts as
// seen too, so infer repeats until nothing changes.
func infer(all []step, sightings map[int32]*sighting, limits *budget.Budget) {
	for again := true; again && limits.Spend(int64(len(all))); {
		again = false
		for i := range all {
			s := &all[i]
			about := sightings[s.value]
			if s.role != free || about == nil || !about.seen || about.writers != 1 {
				continue
			}
			// Place the inferred return between the response's return and the preceding event. If
			// that return is itself inferred, use the same position, so that a chain of inferences
			// never reaches the preceding event.
			ret := (about.ret - 1) | 1
			if ret <= s.call {
				continue
			}
			s.role, s.ret, s.version = definite, ret, about.version
			if s.expect != 0 {
				sightings[s.expect].note(s.ret, 0)
			}
			again = true
		}
	}
}

// want marks the values expected by open compare-and-sets whose effect may have been seen. Such
// compare-and-sets remain open only if values are not unique.
func want(all []step, sightings map[int32]*sighting, limits *budget.Budget) {
	for again := true; again && limits.Spend(int64(len(all))); {
		again = false
		for i := range all {
			s := &all[i]
			if s.role == free && s.expect != 0 && sightings[s.value].visible() && !sightings[s.expect].wanted {
				sightings[s.expect].wanted, again = true, true
			}
		}
	}
}

// admit turns operations into steps and leaves out those that cannot matter.
func (p *problem) admit(ops []*history.Operation, horizon int64) []step {
	all := make([]step, 0, len(ops))
	for _, op := range ops {
		open := op.Outcome == history.Unknown || op.Return > horizon
		if op.Call > horizon || op.Outcome == history.Failed || op.Stale || (open && op.Kind == history.Get) {
			continue
		}
		s := step{op: op, open: open, call: 2 * op.Call, ret: math.MaxInt64}
		if open {
			s.role = free
		}
		if op.Kind.CarriesValue() && !refused(op) {
			s.value = p.names.id(op.Value)
		}
		if op.Kind == history.CASValue {
			s.expect = p.names.id(op.ExpectValue)
		}
		if !open {
			s.ret, s.version = 2*op.Return, op.Result.Version
			if seen, ok := op.Observed(); ok {
				s.seen = p.names.id(seen)
			}
		}
		all = append(all, s)
	}
	return all
}

// sight collects what the responses reveal about each value.
func sight(all []step) map[int32]*sighting {
	sightings := make(map[int32]*sighting)
	about := func(id int32) *sighting {
		if sightings[id] == nil {
			sightings[id] = &sighting{}
		}
		return sightings[id]
	}
	for i := range all {
		s := &all[i]
		if s.value != 0 {
			about(s.value).writers++
		}
		if s.expect != 0 {
			if expected := about(s.expect); !s.open && s.op.Result.Swapped {
				expected.note(s.ret, 0)
			}
		}
		if s.seen != 0 {
			about(s.seen).note(s.ret, s.version)
		}
	}
	return sightings
}

func (a *sighting) note(ret int64, version uint64) {
	if !a.seen || ret < a.ret {
		a.ret = ret
	}
	a.seen = true
	if a.version == 0 {
		a.version = version
	}
}

// dependents knows the last returns of operations that may have depended on a write without showing
// its value.
type dependents struct {
	// deletion is the last return of a delete that found the key.
	deletion int64
	// blind is the last return of a compare-and-set that expects a version which no response
	// explains.
	blind int64
}

func newDependents(all []step, sightings map[int32]*sighting) dependents {
	known := make(map[uint64]bool)
	for i := range all {
		if s := &all[i]; s.version != 0 {
			known[s.version] = true
		}
	}
	var d dependents
	for i := range all {
		s := &all[i]
		if s.role != definite && !sightings[s.value].visible() {
			continue
		}
		switch {
		case s.op.Kind == history.Erase && s.op.Result.Found:
			d.deletion = max(d.deletion, s.ret)
		case s.op.Kind == history.CASVersion && (s.open || s.op.Result.Swapped) && !known[s.op.ExpectVersion]:
			d.blind = max(d.blind, s.ret)
		}
	}
	return d
}
