package sim

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/checker/history"
	"github.com/holdfastdb/holdfast/checker/verdict"
	"github.com/holdfastdb/holdfast/testsuite/plan"
	"github.com/holdfastdb/holdfast/testsuite/sim/workload"
	"github.com/holdfastdb/holdfast/testsuite/sim/workload/canaries"
)

// Goal: RUN-7, a write counts only if a fault lies between its response and a read that saw it.
// Method: a write that returns at 10, a read that begins at 30, and one change at a time.
func TestWritesCountIfAFaultPrecedesTheirRead(t *testing.T) {
	for name, c := range map[string]struct {
		fault  Period
		change func(write, read *history.Operation)
		want   int64
	}{
		"between":          {Period{15, 20}, nil, 1},
		"around both":      {Period{0, 40}, nil, 1},
		"before the write": {Period{0, 10}, nil, 0},
		"after the read":   {Period{30, 40}, nil, 0},
		"not acknowledged": {Period{15, 20}, func(write, _ *history.Operation) { write.Outcome = history.Unknown }, 0},
		"overwritten":      {Period{15, 20}, func(_, read *history.Operation) { read.Result.Value = "other" }, 0},
		"another key":      {Period{15, 20}, func(_, read *history.Operation) { read.Key = "other" }, 0},
		"a stale read":     {Period{15, 20}, func(_, read *history.Operation) { read.Stale = true }, 0},
		"a failed read":    {Period{15, 20}, func(_, read *history.Operation) { read.Outcome = history.Failed }, 0},
	} {
		ops := []history.Operation{
			{Input: history.Input{Kind: history.Put, Key: "k", Value: "v"}, Call: 1, Return: 2, ReturnTime: 10, Outcome: history.OK},
			{Input: history.Input{Kind: history.Get, Key: "k"}, Call: 3, Return: 4, CallTime: 30, Outcome: history.OK, Result: history.Result{Found: true, Value: "v"}},
		}
		if c.change != nil {
			c.change(&ops[0], &ops[1])
		}
		var found verdict.Case
		RequireReadBack(&found, ops, []Period{c.fault})
		require.Equal(t, c.want, found.Evidence.Count(CounterReadBack), name)
	}
}

// Goal: RUN-7, a run with nothing to lose is inconclusive, and canaries give it something. Method:
// a blackout from the start until healing, without and with the stage Last.
func TestARunWithNothingToLoseIsInconclusive(t *testing.T) {
	p := quiet(plan.Fault{At: time.Millisecond, For: time.Second, Kind: plan.Blackout})
	p.HealAt, p.Settings.OperationTimeout = 500*time.Millisecond, 100*time.Millisecond
	p.DropAfter(p.HealAt / 2)
	v := Execute(p, Options{}).Verdict
	require.Equal(t, verdict.Vacuous, v.Outcome)
	require.Len(t, v.Reasons, 1)
	require.Contains(t, v.Reasons[0], "could not have noticed a lost write")
	require.EqualValues(t, len(p.Operations), v.Evidence.Count(workload.CounterNeverSent))

	v = Execute(p.Finish(), Options{}).Verdict
	require.Equal(t, verdict.Pass, v.Outcome, v.Reasons)
	require.Greater(t, v.Evidence.Count(CounterReadBack), int64(canaries.Workload.Len(p)/2))
}

// Goal: the last write of a key is read before the final operations overwrite it. Method: a plan
// with one put and no read.
func TestTheFinalAuditReadsBeforeItWrites(t *testing.T) {
	p := quiet(plan.Fault{At: 900 * time.Millisecond, For: 50 * time.Millisecond, Kind: plan.Blackout})
	p.Operations = p.Operations[:1]
	v := Execute(p, Options{}).Verdict
	require.EqualValues(t, 1, v.Evidence.Count(CounterReadBack), v.Reasons)
}

// Goal: a lull suspends the loss of messages, and only for its time. Method: a network that loses
// everything.
func TestALullSuspendsLosses(t *testing.T) {
	p := quiet(plan.Fault{})
	p.Network.Loss, p.HealAt, p.Settings.OperationTimeout = 1, 5*time.Second, 5*time.Second
	p.Lulls = []plan.Lull{{At: time.Second, For: 3 * time.Second}}
	p.Operations = append(p.Operations, plan.Operation{At: 4100 * time.Millisecond, Client: 1, Kind: history.Put, Key: "k", Value: "late"})
	inLull := 0
	for _, op := range mustPass(t, p, Options{}).History.Operations {
		if at := time.Duration(op.ReturnTime); op.Outcome == history.OK && at < p.HealAt {
			require.True(t, p.InLull(at), at)
			inLull++
		}
	}
	require.Positive(t, inLull)
}
