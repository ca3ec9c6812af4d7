package crosscheck

import (
	"maps"
	"slices"

	"github.com/anishathalye/porcupine"

	"github.com/holdfastdb/holdfast/checker/history"
)

// Result has the keys of a history by Porcupine's verdict. Each list is sorted.
type Result struct {
	Accepted, Rejected, Undecided []string
	// Contended counts the operations on keys with several writes, and Decided those of them whose
	// key has a verdict. A key with a single write is trivial to decide.
	Contended, Decided int
}

// The budget of a key (CROSS-2).
const (
	maxSteps  = 100_000
	maxMemory = 64 << 20
	// In each step Porcupine may remember one state, which takes this much and a bit per operation.
	bytesPerState = 200
)

// Check judges the operations of a valid history, one key after the other.
func Check(ops []history.Operation) Result {
	byKey := map[string][]*history.Operation{}
	for i := range ops {
		if op := &ops[i]; matters(op) {
			byKey[op.Key] = append(byKey[op.Key], op)
		}
	}
	var res Result
	for _, key := range slices.Sorted(maps.Keys(byKey)) {
		ofKey := byKey[key]
		result := judge(ofKey)
		if contended(ofKey) {
			res.Contended += len(ofKey)
			if result != porcupine.Unknown {
				res.Decided += len(ofKey)
			}
		}
		switch result {
		case porcupine.Ok:
			res.Accepted = append(res.Accepted, key)
		case porcupine.Illegal:
			res.Rejected = append(res.Rejected, key)
		default:
			res.Undecided = append(res.Undecided, key)
		}
	}
	return res
}

// judge returns the verdict on the operations of one key.
func judge(ops []*history.Operation) porcupine.CheckResult {
	steps := min(maxSteps, maxMemory/(bytesPerState+len(ops)/8))
	if result := search(ops, steps); result != porcupine.Unknown {
		return result
	}
	for _, withErases := range []bool{false, true} {
		if search(relax(ops, withErases), steps) == porcupine.Illegal {
			return porcupine.Illegal
		}
	}
	return porcupine.Unknown
}

// contended reports whether more than one of the operations on a key is a write.
func contended(ops []*history.Operation) bool {
	writes := 0
	for _, op := range ops {
		if op.Kind != history.Get {
			writes++
		}
	}
	return writes > 1
}

// matters reports whether an operation may have changed its key, or has shown its current state.
func matters(op *history.Operation) bool {
	if op.Kind == history.Get {
		return op.Outcome == history.OK && !op.Stale
	}
	return op.Outcome != history.Failed
}

// end is an operation that follows all responses, and also the state that it leaves. Porcupine
// must place every operation, so a write that never took effect is placed after the end (CROSS-1).
type end struct{}

// search runs Porcupine on the operations of one key, for at most a number of steps.
func search(ops []*history.Operation, steps int) porcupine.CheckResult {
	calls := []porcupine.Operation{{Input: end{}, Call: history.Never - 1, Return: history.Never - 1}}
	for _, op := range ops {
		calls = append(calls, porcupine.Operation{Input: op, Call: op.Call, Return: op.Return})
	}
	pruner := newPruner(ops)
	model := porcupine.Model{
		Init: func() any { return position{} },
		Step: func(state, input, _ any) (bool, any) {
			// Porcupine's only bound is a timeout. But once every step is refused, it backs out of
			// its search without remembering another state.
			steps--
			if steps < 0 {
				return false, state
			}
			if state == (end{}) || input == (end{}) {
				return true, end{}
			}
			next, ok := pruner.step(state.(position), input.(*history.Operation))
			if !ok {
				return false, state
			}
			return true, next
		},
	}
	switch {
	case porcupine.CheckOperations(model, calls):
		return porcupine.Ok
	case steps < 0:
		return porcupine.Unknown
	default:
		return porcupine.Illegal
	}
}
