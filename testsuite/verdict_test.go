package testsuite_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/checker/history"
	"github.com/holdfastdb/holdfast/checker/verdict"
	"github.com/holdfastdb/holdfast/testsuite/plan"
	"github.com/holdfastdb/holdfast/testsuite/sim"
	"github.com/holdfastdb/holdfast/testsuite/sim/bench"
)

// basePlan returns a plan without faults and with an operation every 50 ms for a second.
func basePlan() *plan.Plan {
	p := bench.Steady(1)
	p.Nodes, p.Clients, p.HealAt = 3, 2, time.Second
	p.Operations, p.Faults = nil, nil
	for at := time.Duration(0); at < p.HealAt; at += 50 * time.Millisecond {
		p.Operations = append(p.Operations, plan.Operation{At: at, Client: 1, Kind: history.Put, Key: "k", Value: at.String()})
	}
	return p
}

// shardingOf returns the settings of a cluster with partitions.
func shardingOf(partitions int, keyTags bool) *plan.Sharding {
	return &plan.Sharding{
		Partitions: partitions, KeyTags: keyTags, Replicas: 3, ReportEvery: 100 * time.Millisecond, DeadAfter: time.Minute, MaxMoves: 1,
		ExpectFor: 800 * time.Millisecond,
	}
}

// steadyPuts returns a plan without faults, in which two clients write 20 keys for 10 seconds.
func steadyPuts(every time.Duration) *plan.Plan {
	p := basePlan()
	p.Operations, p.HealAt = nil, 10*time.Second
	for i := range int(p.HealAt / every) {
		p.Operations = append(p.Operations, plan.Operation{
			At: time.Duration(i) * every, Client: 1 + i%2, Kind: history.Put, Key: fmt.Sprint("k", i%20), Value: fmt.Sprint(i),
		})
	}
	return p
}

// mustPass executes a plan, which must be valid and must pass.
func mustPass(t *testing.T, p *plan.Plan) *sim.Result {
	t.Helper()
	require.NoError(t, p.Validate())
	r := sim.Execute(p, sim.Options{})
	require.Equal(t, verdict.Pass, r.Verdict.Outcome, "%v", r.Verdict.Reasons)
	return r
}

// Goal: a fault-free run passes, so that the tests below fail for their own reasons.
func TestFaultFreeRunPasses(t *testing.T) {
	mustPass(t, basePlan())
}

// Goal: a run in which nothing happened is inconclusive (RUN-3). Method: no operations.
func TestRunWithoutOperationsIsVacuous(t *testing.T) {
	p := basePlan()
	p.Operations = nil
	require.NoError(t, p.Validate())
	require.Equal(t, verdict.Vacuous, sim.Execute(p, sim.Options{}).Verdict.Outcome)
}

// Goal: operations that do not succeed after healing are a liveness violation. Method: the request
// that opens the session is lost before healing, and the client has a timeout of a day.
func TestClientThatWaitsForeverIsStalled(t *testing.T) {
	p := basePlan()
	p.Settings.AttemptTimeout = 24 * time.Hour
	p.Settings.OperationTimeout = 500 * time.Millisecond
	p.Network.Loss = 0.9
	r := sim.Execute(p, sim.Options{})
	require.Equal(t, verdict.Stalled, r.Verdict.Outcome, "%v", r.Verdict.Reasons)
}
