package objects

import (
	"cmp"
	"context"
	"slices"

	"github.com/anishathalye/porcupine"

	"github.com/holdfastdb/holdfast/checker/budget"
)

// SearchAlone decides one object with Porcupine, which shares only the sequential model with this
// package. It takes an object with a Put or a Get for a string, and does not support drains.
func SearchAlone(ops []Operation, steps int) (legal, decided bool) {
	m := List
	history := make([]porcupine.Operation, len(ops))
	for i := range ops {
		o := &ops[i]
		history[i] = porcupine.Operation{ClientId: i, Input: o, Call: o.Call, Return: o.Return}
		if o.Action == Put || o.Action == Get {
			m = String
		}
	}
	legal = porcupine.CheckOperations(porcupine.Model{
		Init: func() any { return "" },
		Step: func(state, input, _ any) (bool, any) {
			steps--
			if steps < 0 {
				return false, state // ends the search
			}
			next, fits := apply(m, state.(string), input.(*Operation))
			return fits, next
		},
	}, history)
	return legal, legal || steps >= 0
}

// CheckBySearch decides one object with the general search of this package alone.
func CheckBySearch(ctx context.Context, m Model, ops []Operation, o Options) *Result {
	o.MaxMemory = cmp.Or(o.MaxMemory, DefaultMaxMemory)
	c := &checking{Options: o, model: m, budget: budget.New(ctx, int64(cmp.Or(o.MaxSteps, DefaultMaxSteps)), o.Timeout, o.Progress)}
	all := make([]*Operation, len(ops))
	for i := range ops {
		all[i] = &ops[i]
	}
	slices.SortStableFunc(all, compareCalls)
	r, d := &Result{}, c.search(all)
	r.record(m, "", &d, c.budget.Err())
	return r
}
