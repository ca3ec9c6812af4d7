package load_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/testsuite/plan"
	"github.com/holdfastdb/holdfast/testsuite/sim"
	"github.com/holdfastdb/holdfast/testsuite/sim/workload/load"
)

// Goal: drawn trials are valid, and the shrinker cannot make one end before it is judged.
func TestDrawnTrialsAreValidUntilTheyAreCutShort(t *testing.T) {
	for seed := range uint64(500) {
		p := load.Draw(seed, seed%2 == 0)
		require.NoError(t, p.Validate(), "seed %d", seed)
		require.NoError(t, p.Fair(), "seed %d", seed)
		p.HealAt -= time.Second
		require.ErrorContains(t, p.Validate(), "heal_at", "seed %d", seed)
	}
}

// shortTrial returns a plan whose burst is empty.
func shortTrial(t *testing.T, calls string, sharded bool, costs plan.Costs) *plan.Plan {
	p := load.Draw(1, sharded)
	p.Costs = costs
	p.Operations = p.Operations[:1]
	p.HealAt = 19 * time.Second
	load.Workload.Set(p, []load.Trial{{Calls: calls, ValueBytes: 1000, Clients: 1, Percent: 50, Timeout: time.Second, Disturbance: "burst"}})
	require.NoError(t, p.Validate())
	return p
}

// Goal: each cost limits the capacity, and a trial measures that capacity. Method: costs that allow
// 50 calls per second, half of which are offered during the three judged seconds.
func TestTrialsMeasureTheCapacityThatCostsLeave(t *testing.T) {
	for calls, costs := range map[string]plan.Costs{
		"puts":            {LinkBytesPerSecond: 50_000},
		"keyspace-puts":   {DiskBytesPerSecond: 50_000},
		"lists":           {Record: 50 * time.Microsecond},
		"keyspace-ranges": {Record: 50 * time.Microsecond},
	} {
		v := sim.Execute(shortTrial(t, calls, false, costs), sim.Options{}).Verdict
		require.Empty(t, v.Reasons, calls)
		require.InEpsilon(t, 75, v.Evidence.Count("load calls judged"), 0.2, calls)
	}
}

// Goal: no job is charged for the records that an oracle reads. Method: compare the trace hashes
// with and without oracles.
func TestOraclesCostNothing(t *testing.T) {
	for calls, cost := range map[string]time.Duration{"transactions": 5 * time.Millisecond, "lists": 100 * time.Microsecond} {
		p := shortTrial(t, calls, true, plan.Costs{Record: cost})
		muted := sim.Execute(p, sim.Options{Mute: func(string) bool { return true }})
		require.Equal(t, muted.TraceHash, sim.Execute(p, sim.Options{}).TraceHash, calls)
	}
}
