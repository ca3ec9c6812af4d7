package linear_test

import (
	"math/rand/v2"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/checker/history"
	"github.com/holdfastdb/holdfast/checker/internal/checkertest"
	"github.com/holdfastdb/holdfast/checker/linear"
	"github.com/holdfastdb/holdfast/internal/race"
	"github.com/holdfastdb/holdfast/internal/testsize"
)

// register makes a linearizable history as Jepsen's tests do: reads, writes and compare-and-sets of
// a few values by some clients, without versions. A part of the outcomes gets lost.
func register(rng *rand.Rand, n, clients, values int, lossy float64) *history.History {
	return checkertest.Simulate(rng, checkertest.Shape{
		Operations: n, Clients: clients, Values: values, Lossy: lossy, Hide: 1, Unversioned: true, Blind: true,
	})
}

// Goal: LIN-1 and LIN-2 for the sweep alone. Method: small histories of two or three values, most
// of them with a changed response, against trying all orders.
func TestSweepAgreesWithTryingAllOrders(t *testing.T) {
	var legal, illegal int
	for seed := range uint64(20_000) {
		rng := rand.New(rand.NewPCG(seed, 3))
		h := register(rng, 2+rng.IntN(6), 1+rng.IntN(5), 2+rng.IntN(2), float64(rng.IntN(3))/3)
		if seed%4 != 0 {
			scramble(rng, h)
			for i := range h.Operations {
				r := &h.Operations[i].Result
				r.Version, r.Found = 0, r.Found && !r.FoundUnknown
			}
		}
		require.NoError(t, h.Validate())
		want := exhaustive(h.Operations)
		got, decided := linear.ByStates(h.Operations)
		require.True(t, decided, "seed %d\n%s", seed, checkertest.Listing(h))
		require.Equal(t, want, got, "seed %d\n%s", seed, checkertest.Listing(h))
		if want {
			legal++
		} else {
			illegal++
		}
	}
	require.Greater(t, legal, 1000)
	require.Greater(t, illegal, 1000)
}

// Goal: if responses report versions, which the sweep ignores, it accepts nothing and refutes only
// histories that are also wrong without versions. Method: small histories with versions, most of
// them changed, against trying all orders.
func TestSweepWithVersionsOnlyRefutes(t *testing.T) {
	var refuted int
	for seed := range uint64(10_000) {
		rng := rand.New(rand.NewPCG(seed, 4))
		h := simulate(seed, 2+rng.IntN(5), 1+rng.IntN(4), 0, float64(rng.IntN(3))/3)
		if seed%4 != 0 {
			scramble(rng, h)
		}
		legal, decided := linear.ByStates(h.Operations)
		if !decided {
			continue
		}
		require.Equal(t, exhaustive(h.Operations), legal, "seed %d\n%s", seed, checkertest.Listing(h))
		if !legal {
			refuted++
		}
	}
	require.Greater(t, refuted, 500)
}

// Goal: long histories of few values are decided, and the operation is the first that does not fit
// (LIN-5). Method: 3,000 operations over five values, with and without lost outcomes; then a value
// that was overwritten is read.
func TestFewValuesAreDecided(t *testing.T) {
	testsize.Require(t, testsize.Full)
	race.SkipSequential(t)
	// Without lost outcomes, the sweep needs less memory than the lazy search can do with.
	for lossy, memory := range map[float64]int64{0: 2 << 20, 0.02: linear.DefaultMaxMemory} {
		h := register(rand.New(rand.NewPCG(7, 7)), 3000, 10, 5, lossy)
		res := linear.Check(h, linear.Options{})
		require.Empty(t, res.Findings)
		require.Empty(t, res.Undecided)
		at := next(h)
		bad := get(at+4, at+5, "first", 0)
		h.Operations = append(h.Operations, put(at, at+1, "first", 0), put(at+2, at+3, "second", 0), bad, get(at+6, at+7, "first", 0))
		res = linear.Check(h, linear.Options{MaxMemory: memory})
		require.Len(t, res.Findings, 1)
		require.Equal(t, bad.ID, res.Findings[0].Operation)
	}
}

// Goal: a register may begin with a value. Method: it is read, expected and missed, each with and
// without the option.
func TestInitialValue(t *testing.T) {
	zero := "0"
	h := &history.History{Operations: []history.Operation{get(1, 2, "0", 0), casValue(3, 4, "0", "3", 0), get(5, 6, "3", 0)}}
	require.Empty(t, linear.Check(h, linear.Options{Initial: &zero}).Findings)
	require.Len(t, linear.Check(h, linear.Options{}).Findings, 1)
	h.Operations = []history.Operation{put(1, 2, "1", 0), get(3, 4, "0", 0)}
	for _, only := range []bool{false, true} {
		res := linear.Check(h, linear.Options{Initial: &zero, PorcupineOnly: only})
		require.Len(t, res.Findings, 1)
		require.Contains(t, res.Findings[0].Message, `the key began with "0"`)
		require.NotContains(t, res.Findings[0].Contradiction, history.OpID(0))
		_, err := res.WriteVisualization(t.TempDir())
		require.NoError(t, err)
	}
}
