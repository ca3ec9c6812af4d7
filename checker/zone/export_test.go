package zone

import (
	"context"
	"math"

	"github.com/holdfastdb/holdfast/checker/budget"
	"github.com/holdfastdb/holdfast/checker/history"
)

// Unlimited returns limits that are never exhausted.
func Unlimited() *budget.Budget { return budget.New(context.Background(), math.MaxInt64, 0, nil) }

// CheckWithout checks a history of which only some answers are kept.
func CheckWithout(ops []*history.Operation, keep func(int) bool) Result {
	d := newReduction(ops, history.Never, Unlimited())
	for i := range ops {
		d.kept[i] = d.kept[i] && keep(i)
	}
	return d.check()
}

// Kept are the operations of the set of a history that only the search rejects whose answers
// matter, none if a rule rejects it.
func Kept(ops []*history.Operation) []int {
	j, d := attempt(ops, history.Never, Unlimited())
	if d == nil || j.Answer != Reject || d.minimal(j).Rule != RuleSearch {
		return nil
	}
	return d.answers
}
