package ranges_test

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/checker/history"
	"github.com/holdfastdb/holdfast/checker/verdict"
	"github.com/holdfastdb/holdfast/kv/client/core"
	"github.com/holdfastdb/holdfast/testsuite/plan"
	"github.com/holdfastdb/holdfast/testsuite/sim"
	"github.com/holdfastdb/holdfast/testsuite/sim/workload/ranges"
)

func TestDrawnPlansAreValidAndFair(t *testing.T) {
	for seed := range uint64(100) {
		p := plan.DrawWith("ranges", seed, seed%2 == 0)
		require.NoError(t, p.Validate(), "seed %d", seed)
		require.NoError(t, p.Fair(), "seed %d", seed)
	}
}

func TestInvalidCallsAreRejected(t *testing.T) {
	list, put := ranges.Step{Op: ranges.List, Prefix: "r/"}, ranges.Step{Op: ranges.Put, Key: "r/a"}
	for want, c := range map[string]ranges.Call{
		"1 to 32 steps":       {},
		"only a transaction":  {Steps: []ranges.Step{list, put}, Value: "v"},
		"twice":               {Steps: []ranges.Step{put, put}, Value: "v"},
		"is empty":            {Steps: []ranges.Step{put}},
		"needs a prefix":      {Steps: []ranges.Step{{Op: ranges.List, From: "r/"}}},
		"not be after":        {Steps: []ranges.Step{{Op: ranges.List, From: "r/b", To: "r/a"}}},
		`unknown op "append"`: {Steps: []ranges.Step{{Op: "append"}}},
	} {
		p := plan.Draw(1)
		c.Client = 1
		ranges.Workload.Set(p, []ranges.Call{c})
		require.ErrorContains(t, p.Validate(), want)
	}
}

// A limited list is a read of the keys up to its last one, present or not, except for the keys that
// the attempt has written itself.
func TestAListIsRecordedAsReadsOfTheKeysThatItShows(t *testing.T) {
	c := ranges.Call{Txn: true, Value: "v", Steps: []ranges.Step{{Op: ranges.Delete, Key: "a"}, {Op: ranges.List, From: "a", To: "z", Limit: 1}}}
	others := ranges.Call{Steps: []ranges.Step{{Key: "b"}, {Key: "c"}, {Key: "d"}}}
	a := ranges.NewMemory([]ranges.Call{c, others}).Attempt(&c, 1)
	a.Item(0)
	only := func(key string) *core.Result {
		return &core.Result{Pairs: []core.Pair{{Key: []byte(key), Value: []byte("x"), Version: 7}}, Count: 1, More: true}
	}
	_, wrong := a.Listed(&c.Steps[1], only("a"))
	require.Contains(t, wrong, "own write")
	_, wrong = a.Listed(&c.Steps[1], only("c"))
	require.Empty(t, wrong)
	require.Equal(t, []history.TxnOp{
		{Kind: history.Get, Key: "b"},
		{Kind: history.Get, Key: "c", Found: true, Value: "x", Version: 7},
		{Kind: history.Erase, Key: "a", FoundUnknown: true},
	}, a.Succeeded(nil, nil))
}

func TestRunsCommitValidateAndRetryRangeTransactions(t *testing.T) {
	missing := []string{"lists checked", "range transactions committed", "range transactions validated", "range transactions retried"}
	for seed := uint64(1); len(missing) > 0; seed++ {
		require.Less(t, seed, uint64(30), "no run had %v", missing)
		v := sim.Execute(plan.DrawWith("ranges", seed, true), sim.Options{}).Verdict
		require.Contains(t, []verdict.Outcome{verdict.Pass, verdict.Vacuous}, v.Outcome, "seed %d: %v", seed, v.Reasons)
		missing = slices.DeleteFunc(missing, func(counter string) bool { return v.Evidence.Count(counter) > 0 })
	}
}
