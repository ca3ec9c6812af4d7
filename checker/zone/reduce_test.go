package zone_test

import (
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/holdfastdb/holdfast/checker/history"
	"github.com/holdfastdb/holdfast/checker/internal/checkertest"
	"github.com/holdfastdb/holdfast/checker/linear"
	"github.com/holdfastdb/holdfast/checker/zone"
	"github.com/stretchr/testify/require"
)

// Goal: ZONE-2 for a reduced history: forgetting responses never creates a contradiction. Method:
// keep a random subset of the responses of valid histories with many unknown outcomes.
func TestForgettingResponsesContradictsNothing(t *testing.T) {
	accepted := 0
	for seed := range histories(t) / 4 {
		rng := rand.New(rand.NewPCG(seed, 9))
		of := drawShape(rng)
		of.Operations *= 2
		h := checkertest.Simulate(rng, of)
		share := rng.Float64()
		j := zone.CheckWithout(pointers(h), func(int) bool { return rng.Float64() < share })
		require.NotEqual(t, zone.Reject, j.Answer, "seed %d: %s %v\n%s", seed, j.Rule, j.Set, checkertest.Listing(h))
		if j.Answer == zone.Accept {
			accepted++
		}
	}
	require.Positive(t, accepted)
}

// Goal: the set of a rejected history contradicts itself, and none of its responses can be
// forgotten. Method: take histories that only the search rejects. Porcupine must reject the set
// alone, and the zones must not reject the history with one response fewer.
func TestSetOfASearchIsMinimal(t *testing.T) {
	searched := 0
	for seed := range histories(t) / 2 {
		h := corruptedHistory(rand.New(rand.NewPCG(seed, 10)))
		if h.Validate() != nil {
			continue
		}
		j := zone.Check(pointers(h), history.Never, zone.Unlimited())
		if j.Rule != zone.RuleSearch {
			continue
		}
		searched++
		part := &history.History{}
		for _, at := range j.Set {
			part.Operations = append(part.Operations, h.Operations[at])
		}
		res := linear.Check(part, linear.Options{PorcupineOnly: true})
		require.Len(t, res.Findings, 1, "seed %d: %v\n%s", seed, j.Set, checkertest.Listing(h))
		matter := zone.Kept(pointers(h))
		for _, left := range matter {
			require.Contains(t, j.Set, left)
			less := zone.CheckWithout(pointers(h), func(i int) bool { return i != left && slices.Contains(matter, i) })
			require.NotEqual(t, zone.Reject, less.Answer, "seed %d: %d of %v\n%s", seed, left, j.Set, checkertest.Listing(h))
		}
	}
	require.Positive(t, searched)
}

// corruptedHistory returns a small history with unique values in which some responses were
// changed. The result may be invalid.
func corruptedHistory(rng *rand.Rand) *history.History {
	of := drawShape(rng)
	of.Operations, of.Repeat = 4+rng.IntN(16), 0
	h := checkertest.Simulate(rng, of)
	corrupt(rng, h)
	return h
}
