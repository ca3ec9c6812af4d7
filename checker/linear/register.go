package linear

import "github.com/holdfastdb/holdfast/checker/history"

// register is the state of one key. It is a comparable value: porcupine compares states with ==.
type register struct {
	// floor is a lower bound of the version of the last write.
	floor uint64
	// value is the id of the value, 0 if the key is absent.
	value int32
	// remaining is the number of definite steps still to come. Nothing can be observed after the
	// last one, so any steps left then count as never having taken effect.
	remaining int32
	// shown is the number of definite steps so far whose response reports a version.
	shown int32
	// deleted and spared count the deleters and spares that have been used.
	deleted, spared int32
	// owes is the condition for the next step.
	owes debt
	// exact says that floor is the version of the value; otherwise that version is not known yet
	// and at least floor.
	exact bool
}

// debt is the condition that the next step must meet to justify the open step before it.
type debt uint8

const (
	owesNothing debt = iota
	// owesAbsence: the next step must need the key to be absent.
	owesAbsence
	// owesDeletion: the next step must be a delete that found the key.
	owesDeletion
)

// role is how the search may use a step.
type role uint8

const (
	// definite: the step took effect between its call and its return.
	definite role = iota
	// free: the step is open, and may take effect at any time after its call.
	free
	// deleter: an open delete. It matters only to the next step that needs the key to be absent,
	// so it is applied directly before such a step or not at all. All deleters are equivalent, so
	// they are used in call order.
	deleter
	// spare: an open write whose value was never seen. It matters only if a delete found a key
	// that would otherwise be absent, so it is applied directly before such a delete or not at
	// all. Spares are also used in call order.
	spare
)

// step is an operation in the search, with ids instead of values.
type step struct {
	op   *history.Operation
	role role
	// ordinal numbers the deleters, and separately the spares, from 0.
	ordinal int32
	// open: the outcome is unknown. An open step is definite if its value was seen.
	open bool
	// value, expect and seen are the ids of the value that the step writes, that a CASValue
	// expects, and that the step read. Each is 0 if there is no such value.
	value, expect, seen int32
	// version is the version in the response, or 0 if it is not known.
	version uint64
	// below counts the definite steps whose responses report lower versions. These must come
	// before: along any order the reported versions never decrease.
	below int32
	// call and ret are twice the event numbers, so that an inferred return finds room between two
	// events.
	call, ret int64
}

// pays reports whether a step satisfies a debt.
func (d debt) pays(s *step) bool {
	switch d {
	case owesAbsence:
		if s.op.Kind == history.PutIfAbsent && (s.open || s.op.Result.Swapped) {
			return s.role == definite || s.role == free
		}
		return s.role == definite && !s.open && !s.op.Wrote() && !s.op.Result.Found && !s.op.Result.FoundUnknown
	case owesDeletion:
		return s.role == definite && s.op.Kind == history.Erase && s.op.Result.Found
	}
	return true
}

// apply reports whether the step can take effect in this state, and returns the next state. If an
// open step never takes effect, it comes after all definite ones.
func (r register) apply(s *step) (register, bool) {
	if r.remaining == 0 {
		return r, true
	}
	if !r.owes.pays(s) {
		return r, false
	}
	r.owes = owesNothing
	switch s.role {
	case deleter:
		if r.value == 0 || r.deleted != s.ordinal {
			return r, false
		}
		r.deleted, r.owes = r.deleted+1, owesAbsence
		return r.write(0, 0)
	case spare:
		if r.value != 0 || r.spared != s.ordinal {
			return r, false
		}
		r.spared, r.owes = r.spared+1, owesDeletion
		return r.write(s.value, 0)
	case definite:
		r.remaining--
		if s.version != 0 {
			if r.shown < s.below {
				return r, false
			}
			r.shown++
		}
	}
	switch s.op.Kind {
	case history.Get:
		return r.observe(s)
	case history.Put:
		return r.write(s.value, s.version)
	case history.Erase:
		switch {
		case s.op.Result.FoundUnknown && r.value == 0:
			return r, true
		case s.op.Result.FoundUnknown:
			return r.write(0, 0)
		case !s.op.Result.Found:
			return r, r.value == 0
		}
		if r.value == 0 {
			return r, false
		}
		return r.write(0, s.version)
	}
	return r.conditional(s)
}

// conditional is apply for the conditional writes.
func (r register) conditional(s *step) (register, bool) {
	if s.open || s.op.Result.Swapped {
		matched, holds := r.match(s)
		if !holds {
			return r, false
		}
		return matched.write(s.value, s.version)
	}
	after, ok := r.observe(s)
	return after, ok && after.refuses(s)
}

// match reports whether the condition can hold, and returns the state refined by that assumption.
func (r register) match(s *step) (register, bool) {
	switch s.op.Kind {
	case history.PutIfAbsent:
		return r, r.value == 0
	case history.CASValue:
		return r, r.value == s.expect
	}
	return r.versioned(s.op.ExpectVersion)
}

// refuses reports whether the condition can fail.
func (r register) refuses(s *step) bool {
	switch s.op.Kind {
	case history.PutIfAbsent:
		return r.value != 0
	case history.CASValue:
		return r.value != s.expect
	}
	// The response reports the actual version, so floor is exact.
	return r.value == 0 || r.floor != s.op.ExpectVersion
}

// observe applies a read, whose response must match this state.
func (r register) observe(s *step) (register, bool) {
	if !s.op.Result.Found {
		return r, r.value == 0
	}
	if r.value != s.seen {
		return r, false
	}
	if s.version == 0 {
		return r, true
	}
	return r.versioned(s.version)
}

// versioned reports whether the key can have this version.
func (r register) versioned(version uint64) (register, bool) {
	if r.value == 0 || version < r.floor || (r.exact && version != r.floor) {
		return r, false
	}
	r.floor, r.exact = version, true
	return r, true
}

// write sets the value, 0 for an absent key. An unknown version is at least one more than the last.
func (r register) write(value int32, version uint64) (register, bool) {
	switch {
	case version == 0:
		r.floor, r.exact = r.floor+1, false
	case version <= r.floor:
		return r, false
	default:
		r.floor, r.exact = version, value != 0
	}
	r.value = value
	return r, true
}
