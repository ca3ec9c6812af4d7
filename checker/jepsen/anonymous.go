package jepsen

import (
	"slices"

	"github.com/holdfastdb/holdfast/checker/history"
)

// maxAnonymous bounds the open invocations without a :process, with each of which a completion is
// compared.
const maxAnonymous = 1000

// anonymous pairs events that have no :process, by their functions, keys and values. It accepts a
// pairing only if every other possible pairing gives the same real-time order (EDN-6).
type anonymous struct {
	open []invocation
	// free are the lanes that have no open invocation.
	free []uint32
	// epoch counts the runs of invocations that no completion interrupts, and last is the number of
	// the latest invocation.
	epoch, last int64
}

// invocation is an open operation. Those of one epoch began after the same completions.
type invocation struct {
	op    *operation
	epoch int64
}

func (a *anonymous) invoke(f *File, op *operation) error {
	if len(a.open) == maxAnonymous {
		return f.errorf(op.invoked, "more than %d operations without a :process are open: give each client a number of its own", maxAnonymous)
	}
	if op.call != a.last+1 {
		a.epoch++
	}
	a.last, op.lane = op.call, uint32(len(a.open))
	if n := len(a.free); n > 0 {
		op.lane, a.free = a.free[n-1], a.free[:n-1]
	}
	a.open = append(a.open, invocation{op, a.epoch})
	return nil
}

// complete returns the operation that a completion belongs to, or nil if there is none.
func (a *anonymous) complete(f *File, end *operation) (*operation, error) {
	sameFunction := func(op *operation) bool { return !differ(op.function, end.function) && !differ(op.key, end.key) }
	first, rival := a.find(func(op *operation) bool {
		if !sameFunction(op) || end.result == null {
			return false
		}
		return op.argument == end.result || end.outcome == history.OK && resembles(op.argument, end.result, 4)
	})
	if first < 0 {
		// The value is missing, or is an answer or an error that does not identify the invocation.
		first, rival = a.find(sameFunction)
	}
	switch {
	case first < 0:
		return nil, nil
	case rival >= 0:
		return nil, f.errorf(end.completed, "the %s has no :process, and may complete the invocation on %s or the one on %s: give each client a number of its own",
			typeNames[end.outcome], f.where(a.open[first].op.invoked), f.where(a.open[rival].op.invoked))
	}
	op := a.open[first].op
	a.open, a.free = slices.Delete(a.open, first, first+1), append(a.free, op.lane)
	return op, nil
}

var typeNames = map[history.Outcome]string{history.OK: ":ok", history.Failed: ":fail", history.Unknown: ":info"}

// find returns the first open invocation that matches, and another matching one that cannot be
// exchanged for it. Each is -1 if it does not exist.
func (a *anonymous) find(matches func(*operation) bool) (first, rival int) {
	first = -1
	for i, other := range a.open {
		switch {
		case !matches(other.op):
		case first < 0:
			first = i
		case !a.open[first].interchangeable(other):
			return first, i
		}
	}
	return first, -1
}

func (i invocation) interchangeable(other invocation) bool {
	a, b := i.op, other.op
	return i.epoch == other.epoch && a.function == b.function && a.key == b.key && a.argument == b.argument && a.final == b.final
}

// resembles reports whether a result can be an argument with its blanks filled in. A blank is nil
// or the missing value of [:r key]. Vectors are compared item by item, down to the given depth.
func resembles(argument, result form, depth int) bool {
	if argument == null || argument == result {
		return true
	}
	if depth == 0 || !argument.isVector() || !result.isVector() {
		return false
	}
	asked, got := argument.inside(), result.inside()
	for asked != "" && got != "" {
		var a, g form
		a, asked = asked.cut()
		if g, got = got.cut(); !resembles(a, g, depth-1) {
			return false
		}
	}
	return asked == "" && (got == "" || argument == "[]" || isMicroOp(argument))
}
