package mixed_test

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/checker/verdict"
	"github.com/holdfastdb/holdfast/testsuite/plan"
	"github.com/holdfastdb/holdfast/testsuite/sim"
	"github.com/holdfastdb/holdfast/testsuite/sim/workload/mixed"
)

func TestPlansAreValidAndUseEveryOperation(t *testing.T) {
	const seeds = 60
	used, plans := map[string]bool{}, 0
	for seed := range uint64(seeds) {
		p := plan.Swarm(seed, seed%2 == 0)
		require.NoError(t, p.Validate(), "seed %d", seed)
		require.NoError(t, p.Fair(), "seed %d", seed)
		if mixed.Workload.In(p) {
			plans++
		}
		for _, c := range mixed.Workload.Of(p) {
			used[c.Op], used[c.Read] = true, true
			for _, s := range c.Steps {
				used[s.Op], used[s.If] = true, true
			}
		}
	}
	require.InDelta(t, seeds/2, plans, seeds/5)
	for _, name := range []string{
		mixed.Single, mixed.Batch, mixed.MultiGet, mixed.MultiPut, mixed.Txn, mixed.Request, mixed.Scan, mixed.Snapshot, mixed.Watch,
		mixed.Follower, mixed.Stale, mixed.IfAbsent, mixed.IfVersion, mixed.IfValue, mixed.Get, mixed.GetTTL, mixed.Put, mixed.Delete,
		mixed.Increment, mixed.Expire, mixed.GrantLease, mixed.RenewLease, mixed.RevokeLease,
	} {
		require.True(t, used[name], name)
	}
}

func TestCallsThatCannotBeCheckedAreInvalid(t *testing.T) {
	put := mixed.Step{Op: mixed.Put, Key: "m/a", Value: "1"}
	for want, c := range map[string]mixed.Call{
		"unknown op":         {Op: "append"},
		"must have 1 to 1":   {Op: mixed.Single},
		"reads first":        {Op: mixed.Txn, Steps: []mixed.Step{put, {Op: mixed.Get, Key: "m/b"}}},
		"unique value":       {Op: mixed.Txn, Steps: []mixed.Step{{Op: mixed.Delete, Key: "m/a"}}},
		"the same key":       {Op: mixed.Request, Steps: []mixed.Step{put, {Op: mixed.Get, Key: "m/b"}}},
		"only a request can": {Op: mixed.Single, Steps: []mixed.Step{{Op: mixed.Delete, Key: "m/a", If: mixed.IfValue}}},
		"guarded by a lock":  {Op: mixed.Single, Steps: []mixed.Step{put}, Lock: "l"},
		"stale reads":        {Op: mixed.Txn, Steps: []mixed.Step{put}, Read: mixed.Stale},
	} {
		p := plan.Draw(1)
		c.Client = 1
		mixed.Workload.Set(p, []mixed.Call{c})
		require.ErrorContains(t, p.Validate(), want)
	}
}

func TestTheModelChecksResponsesEventsAndExpiries(t *testing.T) {
	missing := []string{"model responses checked", "model watch events checked", "model keys expired"}
	for seed := uint64(1); len(missing) > 0; seed++ {
		require.Less(t, seed, uint64(30), "no run had %v", missing)
		v := sim.Execute(plan.DrawWith("mixed", seed, true), sim.Options{}).Verdict
		require.Contains(t, []verdict.Outcome{verdict.Pass, verdict.Vacuous}, v.Outcome, "seed %d: %v", seed, v.Reasons)
		missing = slices.DeleteFunc(missing, func(counter string) bool { return v.Evidence.Count(counter) > 0 })
	}
}
