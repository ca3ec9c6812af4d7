package all_test

import (
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/testsuite/plan"
)

// Goal: gaps make no plan milder. Method: drawn plans before and after Finish.
func TestGapsKeepEveryFaultAndTheTimeOutsideLulls(t *testing.T) {
	for seed := range uint64(200) {
		before := plan.Unfinished(seed, seed%2 == 0)
		before.SortFaults()
		after := before.Clone().Finish()
		require.NoError(t, after.Validate(), "seed %d", seed)
		require.NoError(t, after.Fair(), "seed %d", seed)
		require.Len(t, after.Faults, len(before.Faults))
		for i, f := range before.Faults {
			moved := after.Faults[i]
			require.GreaterOrEqual(t, moved.For, f.For)
			require.GreaterOrEqual(t, after.HealAt-moved.At, before.HealAt-f.At)
			f.At, f.For = moved.At, moved.For
			require.Equal(t, f, moved)
		}
		hostile := after.HealAt
		for _, l := range after.Lulls {
			hostile -= l.For
		}
		require.GreaterOrEqual(t, hostile, before.HealAt, "seed %d", seed)
	}
}

func TestAGapWaitsForTheEarlierFaults(t *testing.T) {
	const s = time.Second
	p := &plan.Plan{
		HealAt:     4 * s,
		Operations: []plan.Operation{{At: s}, {At: 3 * s}},
		Faults: []plan.Fault{
			{At: 0, For: 3 * s, Kind: plan.ClockDrift}, {At: s, For: 2 * s, Kind: plan.Kill}, {At: 2 * s, For: s, Kind: plan.Pause},
		},
	}
	want := slices.Clone(p.Faults)
	want[0].For = 9 * s
	want[2].At = 8 * s
	require.Equal(t, 8*s, p.LeaveGap(2, 5*s))
	require.Equal(t, want, p.Faults)
	require.Equal(t, []plan.Operation{{At: s}, {At: 9 * s}}, p.Operations)
	require.Equal(t, 10*s, p.HealAt)

	require.Equal(t, 8*s, p.LeaveGap(2, 5*s), "the gap is there already")
}
