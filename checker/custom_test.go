package checker

import (
	"testing"

	"github.com/anishathalye/porcupine"
	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/checker/budget"
	"github.com/holdfastdb/holdfast/checker/history"
)

// Goal: the search for a custom model stops at its memory limit, but is charged only for the states
// that it keeps (GOTEST-4). Method: n writes without a response and an impossible read make
// Porcupine visit all 2^n subsets, most of them several times. The limit leaves room for 2^10.
func TestCustomSearchIsBoundedInMemory(t *testing.T) {
	model := &porcupine.Model{
		Init: func() any { return 0 },
		Step: func(state, input, _ any) (bool, any) { return input == "write", state },
	}
	for writes, want := range map[int64]error{10: nil, 40: budget.ErrMemory} {
		ops := []porcupine.Operation{{Input: "read", Call: 100, Return: 101}}
		for i := range writes {
			ops = append(ops, porcupine.Operation{Input: "write", Call: i, Return: history.Never})
		}
		s := (&check{}).newCustomSearch(t.Context(), model, len(ops))
		s.memory = maxCustomMemory - s.entryBytes<<10
		require.False(t, s.run(ops))
		require.Equal(t, want, s.budget.Err())
	}
}
