package txn_test

import (
	"math/rand/v2"
	"testing"

	"github.com/holdfastdb/holdfast/checker/history"
	"github.com/holdfastdb/holdfast/checker/internal/checkertest"
	"github.com/holdfastdb/holdfast/checker/linear"
	"github.com/holdfastdb/holdfast/checker/txn"
	"github.com/stretchr/testify/require"
)

// singles returns single operations of all kinds on one key of a correct store.
func singles(rng *rand.Rand, n int) *history.History {
	h := checkertest.Simulate(rng, checkertest.Shape{Operations: n, Clients: 1 + rng.IntN(4), Lossy: 0.1})
	for i := range h.Operations {
		// Leave room for the writes that report no version.
		h.Operations[i].ExpectVersion *= 10
		h.Operations[i].Result.Version *= 10
	}
	return h
}

// Goal: a single operation is a transaction of one. Method: random histories of one key, half of
// them with changed responses, must get the same verdict as from the linearizability checker.
func TestSingleOperationsGetTheSameVerdictAsFromLinear(t *testing.T) {
	refused := 0
	for seed := range uint64(6_000) {
		rng := rand.New(rand.NewPCG(seed, 5))
		h := singles(rng, 2+rng.IntN(7))
		for range 4 * (seed % 2) {
			a, b := &h.Operations[rng.IntN(len(h.Operations))], &h.Operations[rng.IntN(len(h.Operations))]
			if a.Outcome != history.OK || b.Outcome != history.OK || a.Kind != history.Get {
				continue
			}
			if value, found := b.Observed(); found || b.Kind == history.Put {
				a.Result = history.Result{Found: true, Value: value + b.Value, Version: b.Result.Version}
			}
		}
		want := linear.Check(h, linear.Options{})
		got := txn.Check(h, txn.Options{})
		require.Empty(t, got.Undecided, "seed %d", seed)
		require.Equal(t, len(want.Findings) > 0, len(got.Findings) > 0, "seed %d: %+v\n%+v\n%+v", seed, want.Findings, got.Findings, h.Operations)
		if len(got.Findings) > 0 {
			require.Equal(t, got.Strongest(), txn.Classify(t.Context(), h, nil).Strongest(), "seed %d", seed)
		}
		refused += min(1, len(got.Findings))
	}
	require.Greater(t, refused, 100)
}
