package linear

import (
	"context"

	"github.com/holdfastdb/holdfast/checker/history"
)

// Pointers returns the operations as the checkers take them.
func Pointers(ops []history.Operation) []*history.Operation {
	list := make([]*history.Operation, len(ops))
	for i := range ops {
		list[i] = &ops[i]
	}
	return list
}

// ByStates gives the tests of this directory the sweep alone: whether it decides, and how.
func ByStates(ops []history.Operation) (legal, decided bool) {
	result, _ := newChecking(context.Background(), Options{}.withDefaults()).byStates(Pointers(ops), history.Never)
	return result == 0, result != undecided
}

// Witnessed gives the tests of this directory the witness path alone, without the search that Check
// falls back on.
func Witnessed(ops []history.Operation) bool {
	return witnessed(Pointers(ops))
}

// Lazily gives the tests of this directory the lazy search alone.
func Lazily(ops []history.Operation) (legal, decided bool) {
	c := newChecking(context.Background(), Options{}.withDefaults())
	result, _ := c.lazily(prepare(Pointers(ops), history.Never, c.limits))
	return result == 0, result != undecided
}
