package objects

import (
	"fmt"
	"slices"
)

// search decides an object by looking for an order of its operations, within the budget.
func (c *checking) search(ops []*Operation) decision {
	ops = relevant(ops)
	s := newSearcher(c.model, ops, c.budget, searchLimits{steps: Never, memory: c.MaxMemory})
	switch legal, err := s.run(); {
	case err != nil:
		c.budget.Stop(err)
		return decision{undecided: true}
	case !legal:
		return c.explainSearch(ops, s.unexplained())
	}
	return decision{}
}

// relevant leaves out the operations with an unknown outcome that no order needs:
//
//   - Reads change nothing.
//   - A value that no answer mentions need not be added to a set, a queue or a list. If a valid
//     order adds it, the order stays valid without that operation and without the unknown
//     operation, if any, that takes the value out again.
//   - A value need not be removed from a set unless an answered operation inserts or mentions it.
//
// Appends to a string are kept, because a get does not list the values that it consists of.
func relevant(ops []*Operation) []*Operation {
	seen, text := map[string]bool{}, false
	for _, o := range ops {
		if !o.answered() {
			seen[o.Value] = false
		}
	}
	if len(seen) == 0 {
		return slices.Clone(ops)
	}
	see := func(value string) {
		if _, wanted := seen[value]; wanted {
			seen[value] = true
		}
	}
	for _, o := range ops {
		if !o.answered() {
			continue
		}
		text = text || o.Action == Get
		if o.Action == Dequeue || o.Action == Contains || o.Action == Insert {
			see(o.Value)
		}
		for _, v := range o.Values {
			see(v)
		}
	}
	return slices.DeleteFunc(slices.Clone(ops), func(o *Operation) bool {
		if o.answered() {
			return false
		}
		switch o.Action {
		case Count, Contains, Members, Read, Get:
			return true
		case Insert, Remove, Enqueue, Append:
			return !text && !seen[o.Value]
		}
		return false
	})
}

const (
	// searchMaxCore is the largest number of operations that a finding of the search lists.
	searchMaxCore = 24
	// minimizeSteps bounds all searches that minimize one finding, and minimizeAttemptSteps each of
	// them. Preparing a search costs minimizeSetupSteps for each operation.
	minimizeSteps        = 4_000_000
	minimizeAttemptSteps = 100_000
	minimizeSetupSteps   = 8
)

// explainSearch describes a violation that the search found. stuck is the first operation whose
// return no order gets past.
func (c *checking) explainSearch(ops []*Operation, stuck *Operation) decision {
	if core := c.contradiction(ops, stuck); len(core) <= searchMaxCore {
		return violation(NoOrder, core...)
	}
	// Prefer the operations that ran at the same time as stuck, and then the latest earlier ones.
	core := []*Operation{stuck}
	for _, concurrent := range []bool{true, false} {
		for _, o := range slices.Backward(ops) {
			if len(core) < searchMaxCore && o != stuck && !stuck.before(o) && concurrent == (o.answered() && !o.before(stuck)) {
				core = append(core, o)
			}
		}
	}
	return violation(fmt.Sprintf("the history has no valid order up to %s; only the nearest operations are shown", stuck), core...)
}

// contradiction returns answered operations that contradict each other even if all others may have
// taken effect at any time after their call, or not at all. It forgets the answers of as many
// operations as its steps allow, in ever smaller groups.
func (c *checking) contradiction(ops []*Operation, stuck *Operation) []*Operation {
	forget := func(o *Operation) *Operation {
		unknown := *o
		unknown.Return = Never
		return &unknown
	}
	// Answers to calls after stuck do not matter. Neither do calls after all remaining answers.
	var weaker []*Operation
	var core []int
	horizon := stuck.Return
	for i, o := range ops {
		if o.Call > horizon {
			break
		}
		if stuck.before(o) {
			o = forget(o)
		} else if o.answered() {
			core, horizon = append(core, i), max(horizon, o.Return)
		}
		weaker = append(weaker, o)
	}
	left, setup := int64(minimizeSteps), int64(minimizeSetupSteps*len(weaker))
	stillViolated := func(group []int) bool {
		for _, i := range group {
			weaker[i] = forget(ops[i])
		}
		s := newSearcher(c.model, relevant(weaker), c.budget, searchLimits{steps: minimizeAttemptSteps + setup, memory: c.MaxMemory})
		legal, err := s.run()
		left -= s.steps
		if err == nil && !legal {
			return true
		}
		for _, i := range group {
			weaker[i] = ops[i]
		}
		return false
	}
	for size := (len(core) + 1) / 2; size > 0; size /= 2 {
		var kept []int
		for group := range slices.Chunk(core, size) {
			left -= setup
			if left < 0 || c.budget.Err() != nil || !c.budget.Spend(setup) || !stillViolated(group) {
				kept = append(kept, group...)
			}
		}
		core = kept
	}
	out := make([]*Operation, len(core))
	for i, index := range core {
		out[i] = ops[index]
	}
	return out
}
