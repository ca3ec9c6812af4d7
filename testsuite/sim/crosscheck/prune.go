package crosscheck

import (
	"slices"

	"github.com/holdfastdb/holdfast/checker/history"
)

// pruner refuses steps that the model allows, but that lead nowhere (CROSS-4). Without it,
// Porcupine tries all subsets of the overlapping operations before it takes back a wrong step, and
// decides few of the keys that were busy during an outage.
type pruner struct {
	// versions are those that responses have reported, in ascending order.
	versions []uint64
	// readers has the operations that saw a value, in the order of their calls. It omits values that
	// have several writes.
	readers map[string][]*history.Operation
}

// position is a state of the model, with what the pruner must know of the steps that led there.
type position struct {
	register
	// unread counts the responses that saw the current value, and are still to be placed.
	unread int
	// guessing is set if the last steps had unknown outcomes, and before is the state before them.
	guessing bool
	before   register
}

func newPruner(ops []*history.Operation) *pruner {
	p := &pruner{readers: map[string][]*history.Operation{}}
	writes := map[string]int{}
	for _, op := range ops {
		p.versions = append(p.versions, op.Result.Version)
		if value, saw := op.Observed(); saw {
			p.readers[value] = append(p.readers[value], op)
		} else if op.Kind.CarriesValue() {
			writes[op.Value]++
		}
	}
	slices.Sort(p.versions)
	for value, n := range writes {
		if n > 1 {
			delete(p.readers, value)
		}
	}
	return p
}

// step executes an operation in the model, and reports whether the search should continue there.
func (p *pruner) step(from position, op *history.Operation) (position, bool) {
	next, ok := from.step(op)
	if !ok || p.skipsVersion(from.version, next.version) || from.guessedInVain(op, next) {
		return from, false
	}
	to := position{register: next, unread: from.unread}
	replaced := next.present != from.present || next.value != from.value
	_, saw := op.Observed()
	switch {
	case replaced && from.unread > 0:
		return from, false // The value cannot come back for its other readers.
	case replaced && next.present:
		to.unread = len(p.readers[next.value])
	case saw && from.unread > 0:
		// Nothing comes between the readers of a value, so the order of their calls is as good as any.
		readers := p.readers[from.value]
		if op != readers[len(readers)-from.unread] {
			return from, false
		}
		to.unread--
	}
	if op.Outcome == history.Unknown {
		to.guessing = true
		to.before = from.register
		if from.guessing {
			to.before = from.before
		}
	}
	return to, true
}

// skipsVersion reports whether a response has a version between two others. Versions only grow, so
// that response could not be placed any more.
func (p *pruner) skipsVersion(from, to uint64) bool {
	i, _ := slices.BinarySearch(p.versions, from+1)
	return i < len(p.versions) && p.versions[i] < to
}

// guessedInVain reports whether an operation leads to a state that it also reaches without the
// unknown writes just before it. The search finds that order too, in which they can still follow.
func (p position) guessedInVain(op *history.Operation, next register) bool {
	if !p.guessing {
		return false
	}
	without, ok := p.before.step(op)
	if !ok || without.present != next.present || without.value != next.value {
		return false
	}
	versionIsOpen := !without.shown || !without.present
	return without == next || (versionIsOpen && without.version <= next.version)
}
