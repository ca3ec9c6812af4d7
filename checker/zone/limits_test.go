package zone_test

import (
	"math/rand/v2"
	"testing"

	"github.com/holdfastdb/holdfast/checker/budget"
	"github.com/holdfastdb/holdfast/checker/history"
	"github.com/holdfastdb/holdfast/checker/linear"
	"github.com/holdfastdb/holdfast/checker/zone"
	"github.com/stretchr/testify/require"
)

// Goal: ZONE-5. Method: check corrupted histories under growing step limits, which end the check
// in every phase. Each result must be undecided or equal the unlimited result, and porcupine must
// reject the set of a search whose reduction was cut short.
func TestExhaustedLimitsChangeNoResult(t *testing.T) {
	undecided, unreduced := 0, 0
	for seed := range uint64(1500) {
		h := corruptedHistory(rand.New(rand.NewPCG(seed, 11)))
		if h.Validate() != nil {
			continue
		}
		want := zone.Check(pointers(h), history.Never, zone.Unlimited())
		for steps := int64(1); ; steps += 1 + steps/2 {
			limits := budget.New(t.Context(), steps, 0, nil)
			got := zone.Check(pointers(h), history.Never, limits)
			if limits.Err() == nil {
				require.Equal(t, want, got, "seed %d", seed)
				break
			}
			if got.Answer == zone.Undecided {
				undecided++
				continue
			}
			require.Equal(t, want.Answer, got.Answer, "seed %d, %d steps", seed, steps)
			if got.Rule == zone.RuleSearch {
				unreduced++
				part := &history.History{}
				for _, at := range got.Set {
					part.Operations = append(part.Operations, h.Operations[at])
				}
				require.Len(t, linear.Check(part, linear.Options{PorcupineOnly: true}).Findings, 1, "seed %d, %d steps", seed, steps)
			}
		}
	}
	require.Positive(t, undecided)
	require.Positive(t, unreduced)
}
