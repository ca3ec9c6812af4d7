package zone

import (
	"context"
	"math"

	"github.com/holdfastdb/holdfast/checker/budget"
	"github.com/holdfastdb/holdfast/checker/history"
)

// Unlimited returns limits that are never exhausted.
func Unlimited() *budget.Budget { return budget.New(context.Background(), math.MaxInt64, 0, nil) }

// CheckWithout checks a history in which only some responses are kept.
func CheckWithout(ops []*history.Operation, keep func(int) bool) Result {
	d := newReduction(ops, history.Never, Unlimited())
	for i := range ops {
		d.kept[i] = d.kept[i] && keep(i)
	}
	return d.check()
}

// Kept returns the operations whose responses remain after reducing a history that only the search
// rejects. It returns none if a rule rejects the history.
func Kept(ops []*history.Operation) []int {
	j, d := attempt(ops, history.Never, Unlimited())
	if d == nil || j.Answer != Reject || d.minimal(j).Rule != RuleSearch {
		return nil
	}
	return d.responses
}
