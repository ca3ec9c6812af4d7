package objects

import (
	"maps"
	"slices"

	"github.com/anishathalye/porcupine"

	"github.com/holdfastdb/holdfast/checker/budget"
)

// search decides an object by looking for an order of its operations, within the budget.
func (c *checking) search(ops []*Operation) decision {
	for _, part := range parts(relevant(ops)) {
		legal, decided := searchOrder(c.model, part, c.budget)
		if !decided {
			return decision{undecided: true}
		}
		if !legal {
			return violation(NoOrder, c.contradiction(part)...)
		}
	}
	return decision{}
}

// stepBytes is how much state costs as much as another step.
const stepBytes = 256

// searchOrder has porcupine look for an order of the operations on one object; decided is false if that
// takes more steps.
func searchOrder(m Model, ops []*Operation, b *budget.Budget) (legal, decided bool) {
	model := porcupine.Model{
		Init: func() any { return "" },
		Step: func(state, input, _ any) (bool, any) {
			if !b.Spend(int64(1 + len(state.(string))/stepBytes)) {
				return false, state // ends the search
			}
			next, fits := apply(m, state.(string), input.(*Operation))
			return fits, next
		},
		Equal: func(a, b any) bool { return a == b },
	}
	history := make([]porcupine.Operation, len(ops))
	for i, o := range ops {
		history[i] = porcupine.Operation{ClientId: i, Input: o, Call: o.Call, Return: o.Return}
	}
	legal = porcupine.CheckOperations(model, history)
	return legal, legal || b.Err() == nil
}

// relevant leaves out operations without an answer that nobody can have noticed.
func relevant(ops []*Operation) []*Operation {
	seen := map[string]bool{}
	for _, o := range ops {
		if !o.answered() {
			continue
		}
		if o.Action == Dequeue || o.Action == Contains || o.Action == Insert {
			seen[o.Value] = true
		}
		for _, v := range o.Values {
			seen[v] = true
		}
	}
	return slices.DeleteFunc(slices.Clone(ops), func(o *Operation) bool {
		if o.answered() {
			return false
		}
		switch o.Action {
		case Count, Contains, Members, Read:
			return true
		case Insert:
			return !seen[o.Value]
		}
		return false
	})
}

// parts divides operations that do not see each other: those on different values of a set whose
// members are never read at once.
func parts(ops []*Operation) [][]*Operation {
	byValue := map[string][]*Operation{}
	for _, o := range ops {
		if o.Action != Insert && o.Action != Remove && o.Action != Contains {
			return [][]*Operation{ops}
		}
		byValue[o.Value] = append(byValue[o.Value], o)
	}
	var out [][]*Operation
	for _, v := range slices.Sorted(maps.Keys(byValue)) {
		out = append(out, byValue[v])
	}
	return out
}

// contradiction returns few of the operations that contradict each other even if all others may
// have taken effect at any time after their call, or not at all: it gives up the answers of as many
// as possible, in ever smaller groups.
func (c *checking) contradiction(ops []*Operation) []*Operation {
	relaxed := map[*Operation]bool{}
	core := func() (out []*Operation) {
		for _, o := range ops {
			if o.answered() && !relaxed[o] {
				out = append(out, o)
			}
		}
		return out
	}
	still := func() bool {
		weaker := make([]*Operation, len(ops))
		for i, o := range ops {
			if relaxed[o] {
				unanswered := *o
				unanswered.Return, o = Never, &unanswered
			}
			weaker[i] = o
		}
		legal, decided := searchOrder(c.model, relevant(weaker), c.budget)
		return decided && !legal
	}
	for size := (len(core()) + 1) / 2; size > 0; size /= 2 {
		for group := range slices.Chunk(core(), size) {
			for _, o := range group {
				relaxed[o] = true
			}
			if !still() {
				for _, o := range group {
					delete(relaxed, o)
				}
			}
		}
	}
	return core()
}
