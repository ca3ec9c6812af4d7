package sweep

import "github.com/holdfastdb/holdfast/checker/budget"

// InStages is like Counter or Set, but with stages of the given length.
func InStages(set bool, ops []Op, b *budget.Budget, stage int32) Result {
	return decide(&problem{kind: kindOf(set), ops: ops}, &limits{b, 1 << 30, stage})
}

// WindowIsImpossible reports whether the window from the read anchor to the time end is refuted.
func WindowIsImpossible(set bool, ops []Op, anchor int, end int64, b *budget.Budget) bool {
	return newWindow(&problem{kind: kindOf(set), ops: ops}, anchor, end).impossible(1<<30, &limits{b, 1 << 30, stageLength})
}

// ReplayCounter checks an order of the operations on a counter.
func ReplayCounter(ops []Op, order ...int32) bool {
	return (&search{problem: &problem{kind: counterKind, ops: ops}, order: order}).replay()
}

func kindOf(set bool) *kind {
	if set {
		return setKind
	}
	return counterKind
}
