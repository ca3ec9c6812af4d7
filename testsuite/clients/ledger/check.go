package ledger

import (
	"math"
	"slices"

	"github.com/holdfastdb/holdfast/checker/verdict"
)

// Oracle is the name under which violations of LEDG-1 to LEDG-4 are reported.
const Oracle = "ledger"

// Check returns the violations of LEDG-1 to LEDG-4, at most one for each read and key, and the
// number of states that it checked.
func (l *Ledger) Check() (violations []*verdict.Violation, checked int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	versions := newVersionTable()
	add := func(v *verdict.Violation) {
		if v != nil {
			violations = append(violations, v)
		}
	}
	for _, key := range l.keys {
		for _, w := range l.writes[key] {
			if w.Effect == Put && w.version != 0 {
				add(versions.add(l.writes[key], &State{key, true, w.Value, w.version}, w.By))
			}
		}
	}
	for i := range l.reads {
		r := &l.reads[i]
		states := l.statesOf(r)
		add(l.checkRead(r, states))
		for j := range states {
			if s := &states[j]; l.writes[s.Key] != nil {
				checked++
				add(versions.add(l.writes[s.Key], s, r.By))
			}
		}
	}
	return violations, checked
}

// checkRead checks LEDG-1, LEDG-3 and LEDG-4.
func (l *Ledger) checkRead(r *Read, states []State) *verdict.Violation {
	// newest is the state that began last, and oldest the one that ended first.
	var newest, oldest *span
	for i := range states {
		s := &states[i]
		writes := l.writes[s.Key]
		if writes == nil {
			continue
		}
		sp := spanOf(writes, s, r.Return)
		switch {
		case s.Found && sp.source == nil && sp.rejected != nil:
			return verdict.Violationf(Oracle, "not-applied", "%s saw %s, but %s was reported as not applied", r.By, s, sp.rejected)
		case s.Found && sp.source == nil:
			return verdict.Violationf(Oracle, "never-written", "%s saw %s, which no client had written", r.By, s)
		case r.Stale:
			continue
		case sp.successor != nil && sp.successor.ret < r.Call.Event:
			return verdict.Violationf(Oracle, "lost-write", "%s saw %s, although %s had been acknowledged before", r.By, s, sp.successor)
		}
		if sp.source != nil && (newest == nil || sp.source.call.Event > newest.source.call.Event) {
			newest = sp
		}
		if sp.successor != nil && (oldest == nil || sp.successor.ret < oldest.successor.ret) {
			oldest = sp
		}
	}
	if r.Atomic && newest != nil && oldest != nil && oldest.successor.ret < newest.source.call.Event {
		return verdict.Violationf(Oracle, "not-atomic", "%s saw %s and %s, but %s was acknowledged before %s began",
			r.By, oldest.state, newest.state, oldest.successor, newest.source)
	}
	return nil
}

// span bounds the time during which a key had a state.
type span struct {
	state *State
	// source is the earliest write that can have produced the value, and rejected a write of the
	// value that was not applied. Both are nil for a missing key.
	source, rejected *Write
	// settled is an event by which every write that can have produced the state had returned.
	settled int64
	// mayHaveExpired is set if the key is missing, and may have expired.
	mayHaveExpired bool
	// successor is the first acknowledged write that certainly came after the state, or nil.
	successor *Write
}

// spanOf returns the span of a state that a client had seen by a certain moment.
func spanOf(writes []*Write, s *State, seen Moment) *span {
	sp, maySum := &span{state: s}, s.Found && isReachable(writes, s.Value)
	for _, w := range writes { // in the order of their calls
		if w.call.Event > seen.Event {
			break
		}
		produces := maySum && w.Effect == Increment || s.Found && w.Effect == Put && w.Value == s.Value
		expired := !s.Found && w.Expires && seen.Time.Sub(w.call.Time) >= w.Lifetime
		switch {
		case w.fate == NotApplied:
			if produces {
				sp.rejected = w
			}
		case produces && sp.source == nil:
			sp.source, sp.settled = w, max(sp.settled, w.ret)
		case produces, expired, !s.Found && w.Effect == Delete:
			sp.settled, sp.mayHaveExpired = max(sp.settled, w.ret), sp.mayHaveExpired || expired
		}
	}
	for _, w := range writes {
		if sp.precedes(w) && (sp.successor == nil || w.ret < sp.successor.ret) {
			sp.successor = w
		}
	}
	return sp
}

// isReachable reports whether a value can be the result of the increments whose sums are not known.
// They must cover its distance from 0 or from a value that was put.
func isReachable(writes []*Write, v Value) bool {
	var reach uint64
	increments := false
	for _, w := range writes {
		if w.Effect == Increment && w.fate != NotApplied {
			reach, increments = reach+min(distance(w.Delta, 0), math.MaxUint64-reach), true
		}
	}
	if !increments {
		return false
	}
	sum, isInteger := v.integer()
	return isInteger && (distance(sum, 0) <= reach || slices.ContainsFunc(writes, func(w *Write) bool {
		base, isInteger := w.Value.integer()
		return isInteger && w.fate != NotApplied && distance(sum, base) <= reach
	}))
}

func distance(a, b int64) uint64 { return uint64(max(a, b)) - uint64(min(a, b)) }

// precedes reports whether a write was acknowledged, and certainly replaced the state or a later
// one.
func (sp *span) precedes(w *Write) bool {
	s := sp.state
	switch {
	case w.fate != Applied:
		return false
	case !s.Found:
		return w.Effect != Delete && w.call.Event > sp.settled && !(w.KeepsTTL && sp.mayHaveExpired)
	case s.Version != 0 && w.version != 0:
		return w.version > s.Version
	}
	return w.Effect != Touch && w.call.Event > sp.settled
}

// versionTable checks LEDG-2.
type versionTable struct {
	values   map[keyVersion]Value
	versions map[keyValue][]uint64
}

type keyVersion struct {
	key     string
	version uint64
}

type keyValue struct {
	key   string
	value Value
}

func newVersionTable() *versionTable {
	return &versionTable{map[keyVersion]Value{}, map[keyValue][]uint64{}}
}

func (t *versionTable) add(writes []*Write, s *State, by string) *verdict.Violation {
	if !s.Found || s.Version == 0 {
		return nil
	}
	at, of := keyVersion{s.Key, s.Version}, keyValue{s.Key, s.Value}
	if other, known := t.values[at]; known {
		if other != s.Value {
			return verdict.Violationf(Oracle, "version-reused", "%s saw %s, but that version also had the value %s", by, s, other)
		}
		return nil
	}
	t.values[at], t.versions[of] = s.Value, append(t.versions[of], s.Version)
	if len(t.versions[of]) == 1 {
		return nil
	}
	possible, maySum := 0, isReachable(writes, s.Value)
	for _, w := range writes {
		if w.fate != NotApplied && (maySum && w.Effect == Increment || w.Effect == Touch || w.Effect == Put && w.Value == s.Value) {
			possible++
		}
	}
	if possible > 0 && len(t.versions[of]) > possible {
		return verdict.Violationf(Oracle, "applied-twice", "%s saw %s; the value had the versions %v, but only %d writes can have stored it",
			by, s, t.versions[of], possible)
	}
	return nil
}
