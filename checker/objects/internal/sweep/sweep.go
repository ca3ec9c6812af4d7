package sweep

import (
	"math"

	"github.com/holdfastdb/holdfast/checker/budget"
)

// Never is the Return of an update whose outcome is unknown.
const Never int64 = math.MaxInt64

// All is the Element of a read that returns the whole object: a counter, or all members of a set.
const All int32 = -1

// Op is an operation on a counter or on a set. Reads must have returned.
type Op struct {
	Call, Return int64
	// Number is the amount that an update adds to a counter, or the value that a read returned.
	Number int64
	// Members is the result of a read of All elements, sorted and without duplicates.
	Members []int32
	// Element is the element of a set that is updated or read. Elements are numbered from 0.
	Element int32
	// Present distinguishes an insert from a removal, and is the result of a read of one element.
	Present bool
	Read    bool
	// optional marks an update that takes effect before it returns, or not at all.
	optional bool
}

// Result is the outcome of a search.
type Result struct {
	// Decided is false if the search stopped early. The budget has the reason.
	Decided bool
	// Core is nil unless the history is not linearizable. It holds the indexes of the operations
	// that cannot be explained together or, if these are too many, of those nearest to the problem.
	Core []int
}

// Counter decides the history of a counter that starts at 0. The operations must be sorted by Call,
// no amount may be 0, and the magnitudes of all amounts must add up to at most math.MaxInt64.
// Reads must lie between the sum of the negative amounts and the sum of the positive amounts.
func Counter(ops []Op, b *budget.Budget, maxMemory int64) Result {
	return decide(&problem{kind: counterKind, ops: ops}, &limits{b, maxMemory, stageLength})
}

// Set decides the history of a set that starts empty. The operations must be sorted by Call.
func Set(ops []Op, b *budget.Budget, maxMemory int64) Result {
	return decide(&problem{kind: setKind, ops: ops}, &limits{b, maxMemory, stageLength})
}

// kind is a type of object.
type kind struct {
	newModel func(p *problem) model
	// replay reports whether each read gets its result when the operations run in the given order.
	replay func(ops []Op, order []int32) bool
	// hasElements is set for sets. Their cores name updates as well as reads.
	hasElements bool
}

// problem is a history, or a window of one.
type problem struct {
	kind *kind
	ops  []Op
	// start is a read that gives the initial value of the object.
	start Op
}

// limits bound a search.
type limits struct {
	budget *budget.Budget
	memory int64
	// stage is the number of operations by which a stage advances.
	stage int32
}

// replay checks the committed order against real time and against the sequential object. If the
// order names an update twice, the later place counts.
func (s *search) replay() bool {
	place := make([]int32, len(s.ops))
	for at, i := range s.order {
		place[i] = int32(at + 1)
	}
	order := s.order[:0]
	now := int64(math.MinInt64)
	for at, i := range s.order {
		if place[i] != int32(at+1) {
			continue
		}
		now = max(now, s.ops[i].Call)
		if now > s.ops[i].Return {
			return false
		}
		order = append(order, i)
	}
	for i := range s.ops {
		if place[i] == 0 && s.ops[i].Return != Never {
			return false
		}
	}
	return s.kind.replay(s.ops, order)
}
