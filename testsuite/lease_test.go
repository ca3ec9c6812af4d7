package testsuite_test

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/checker/verdict"
	"github.com/holdfastdb/holdfast/netsim"
	"github.com/holdfastdb/holdfast/testsuite/plan"
	"github.com/holdfastdb/holdfast/testsuite/sim"
	"github.com/holdfastdb/holdfast/testsuite/sim/oracle"
)

// leasePlan reads one of the two plans about leases: the leader's clock runs at half the speed of
// true time, those of the others at one and a half; then the leader is cut off from the others, not
// from the clients.
func leasePlan(t *testing.T, name string) *plan.Plan {
	p, _, err := sim.ReadPlan("testdata/lease/" + name)
	require.NoError(t, err)
	return p
}

// Goal: leases are safe while no clock drifts more than they allow for. Method: a drift just at the
// bound; ten runs.
func TestDriftAtTheBoundLeavesLeasesSafe(t *testing.T) {
	p := leasePlan(t, "drift-within-the-bound.json")
	require.Equal(t, netsim.MaxDrift, p.Settings.MaxClockDrift)
	for p.Seed = 1; p.Seed <= 10; p.Seed++ {
		r := sim.Execute(p, sim.Options{})
		require.Equal(t, verdict.Pass, r.Verdict.Outcome, "seed %d: %v", p.Seed, r.Verdict.Reasons)
		require.Positive(t, r.Verdict.Evidence.Count("lease reads served"))
		require.Positive(t, r.Verdict.Evidence.Count("leaders deposed"))
	}
}

// Goal: beyond the bound a lease may fail, and the testbed detects it
// (docs/reference/guarantees.md). Method: the same plan for nodes that allow for a drift of 0.1 %:
// the old leader returns an overwritten value.
func TestDriftBeyondTheBoundShowsAStaleRead(t *testing.T) {
	p, within := leasePlan(t, "drift-beyond-the-bound.json"), leasePlan(t, "drift-within-the-bound.json")
	require.Less(t, p.Settings.MaxClockDrift, netsim.MaxDrift)
	for p.Seed = 1; p.Seed <= 10; p.Seed++ {
		earlier := []string{oracle.ReadIndex, oracle.Leadership, oracle.Specification}
		r := sim.Execute(p, sim.Options{Mute: func(name string) bool { return slices.Contains(earlier, name) }})
		require.Equal(t, verdict.Violated, r.Verdict.Outcome, "seed %d: %v", p.Seed, r.Verdict.Reasons)
		for _, v := range r.Verdict.Violations {
			require.Equal(t, "linearizability", v.Oracle)
			require.Contains(t, v.Message, "get")
		}
	}
	within.Settings.MaxClockDrift, within.Seed = p.Settings.MaxClockDrift, p.Seed
	require.Equal(t, within, p, "the plans differ in nothing else")
}

// Goal: the assumption under which lease reads are proved is checked in each run. Method: the plan
// whose drift is beyond the bound, with the specification as the only oracle that may end the run.
func TestDriftBeyondTheBoundBreaksTheAssumptionOfTheProof(t *testing.T) {
	r := sim.Execute(leasePlan(t, "drift-beyond-the-bound.json"), sim.Options{Mute: func(name string) bool { return name != oracle.Specification }})
	require.NotEmpty(t, r.Verdict.Violations)
	require.Equal(t, "specification/GrantLeaseRead/lease-valid", r.Verdict.Violations[0].Fingerprint)
}
