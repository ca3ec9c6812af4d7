package keyspaces_test

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/checker/verdict"
	"github.com/holdfastdb/holdfast/internal/testsize"
	"github.com/holdfastdb/holdfast/testsuite/plan"
	"github.com/holdfastdb/holdfast/testsuite/sim"
)

func TestRunsReachTheRareStatesOfLeasesRangesAndWatches(t *testing.T) {
	testsize.Require(t, testsize.Full)
	missing := []string{
		"commands executed", "reads checked", "leases expired", "ranges restarted", "watch events checked", "watch fragments",
		"watches resumed", "watches compacted", "queries of lagging watches", "progress notifications checked",
		"replicas audited", "automatic compactions", "writes beyond the quota", "alarms cleared", "upgrades with a history",
	}
	for seed := uint64(1); len(missing) > 0; seed++ {
		require.Less(t, seed, uint64(100), "no run had %q", missing)
		v := sim.Execute(plan.DrawWith("keyspaces", seed, seed%2 == 0), sim.Options{}).Verdict
		require.Contains(t, []verdict.Outcome{verdict.Pass, verdict.Vacuous}, v.Outcome, "seed %d: %v", seed, v.Reasons)
		missing = slices.DeleteFunc(missing, func(counter string) bool { return v.Evidence.Count("keyspace "+counter) > 0 })
	}
}
