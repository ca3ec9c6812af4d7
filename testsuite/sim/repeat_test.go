package sim

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/checker/verdict"
	"github.com/holdfastdb/holdfast/internal/testsize"
	"github.com/holdfastdb/holdfast/testsuite/plan"
)

// executeRecorded executes a plan, and also returns the faults that began.
func executeRecorded(t *testing.T, p *plan.Plan) (r *Result, began []FaultBegan) {
	t.Helper()
	require.NoError(t, p.Validate())
	r = Execute(p, Options{FaultBegan: func(f FaultBegan) { began = append(began, f) }})
	return r, began
}

// Goal: a fault that missed is repeated before healing if the plan has overtime, and only then
// (RUN-6). Method: a pause of a node that is down.
func TestAFaultThatMissedIsRepeated(t *testing.T) {
	ms := time.Millisecond
	p := quiet(plan.Fault{})
	p.HealAt = 3 * time.Second
	p.Faults = []plan.Fault{
		{At: 300 * ms, For: 100 * ms, Kind: plan.Kill, Targets: []int{2}},
		{At: 310 * ms, For: 10 * ms, Kind: plan.Kill, Targets: []int{2}},
		{At: 311 * ms, For: ms, Kind: plan.Pause, Targets: []int{2}},
	}
	r, began := executeRecorded(t, p)
	require.Equal(t, verdict.Vacuous, outcomeOfFaults(&r.Verdict))
	require.Len(t, began, 3)

	p.Overtime = 5 * time.Second
	r, began = executeRecorded(t, p)
	require.Equal(t, verdict.Pass, outcomeOfFaults(&r.Verdict), "%v", r.Verdict.Reasons)
	require.Len(t, began, 4, "the second kill missed too, but its kind had an effect")
	require.Equal(t, plan.Pause, began[3].Fault.Kind)
	require.Equal(t, p.HealAt, r.HealedAt)
}

// Goal: each kind of fault takes effect in overtime if it is planned too late to have one, and a
// kind that does nothing still makes the run inconclusive, within the overtime (RUN-3, RUN-6).
// Method: the fault of each kind begins just before healing; as it is, and as a no-op.
func TestOvertimeHelpsOnlyFaultsThatWork(t *testing.T) {
	testsize.Require(t, testsize.Full)
	for _, kind := range plan.Kinds() {
		t.Run(kind.Name, func(t *testing.T) {
			p := suited(kind)
			p.Faults[0].At, p.Overtime = p.HealAt-time.Microsecond, 10*time.Second
			r, _ := executeRecorded(t, p)
			require.Equal(t, verdict.Pass, outcomeOfFaults(&r.Verdict), "%v", r.Verdict.Reasons)
			require.Less(t, r.HealedAt, p.HealAt+p.Overtime)

			p.Overtime = 1500 * time.Millisecond
			idle := execute(p, Options{}, sabotage{kinds: map[plan.FaultKind]bool{kind: true}}, nil)
			require.Equal(t, verdict.Vacuous, outcomeOfFaults(&idle.Verdict), "%v", idle.Verdict.Reasons)
			require.InDelta(t, p.HealAt+p.Overtime, idle.HealedAt, float64(p.Settings.ElectionTimeout))
		})
	}
}

// Goal: a change that the planned faults never let begin is done in overtime, and meets one of
// those faults on its way. Method: a node is added during a blackout that lasts until healing.
func TestAChangeInOvertimeIsInterrupted(t *testing.T) {
	p := suited(plan.AddNode)
	p.Faults = append([]plan.Fault{{At: 200 * time.Millisecond, For: p.HealAt, Kind: plan.Blackout}}, p.Faults...)
	r, _ := executeRecorded(t, p)
	require.Equal(t, verdict.Vacuous, outcomeOfFaults(&r.Verdict))

	p.Overtime = 10 * time.Second
	r, began := executeRecorded(t, p)
	require.Equal(t, verdict.Pass, outcomeOfFaults(&r.Verdict), "%v", r.Verdict.Reasons)
	require.EqualValues(t, 1, r.Verdict.Evidence.Count(plan.AddNode.Counter()))
	require.EqualValues(t, 2, r.Verdict.Evidence.Count(plan.Blackout.Counter()))
	require.Greater(t, began[len(began)-1].At, p.HealAt)
}

// Goal: overtime prepares what a change needs. Method: a forced drain, which needs a feature level,
// while one node was rolled back to the old program.
func TestOvertimeFinishesAnUpgradeForAChange(t *testing.T) {
	ms := time.Millisecond
	p := suited(plan.Retire)
	p.Upgrade = &plan.Upgrade{At: []time.Duration{ms, ms, ms}, RaiseAt: time.Second, Back: 2, BackAt: 2 * ms}
	r, _ := executeRecorded(t, p)
	require.Equal(t, verdict.Vacuous, outcomeOfFaults(&r.Verdict))

	p.Overtime = 8 * time.Second
	r, _ = executeRecorded(t, p)
	require.Equal(t, verdict.Pass, outcomeOfFaults(&r.Verdict), "%v", r.Verdict.Reasons)
}

// Goal: a change of nodes is applied to a node that the cluster knows. Method: a new weight for a
// spare node that never joins.
func TestAChangeOfNodesAvoidsSparesThatNeverJoin(t *testing.T) {
	p := suited(plan.Reweight)
	p.Faults[0].Targets, p.Overtime = []int{4}, time.Second
	r, began := executeRecorded(t, p)
	require.Equal(t, verdict.Pass, outcomeOfFaults(&r.Verdict), "%v", r.Verdict.Reasons)
	require.Equal(t, 1, began[0].Target)
}

// Goal: a hunt does not demand effects of faults that only a restored cluster has, which may be of
// the other kind. Method: the results of a sharded run and of an unsharded restored cluster, in
// which a promotion missed.
func TestARestoredClusterAddsNoIdleCounters(t *testing.T) {
	first, second := &Result{Verdict: verdict.Verdict{Outcome: verdict.Pass}}, &Result{Verdict: verdict.Verdict{Outcome: verdict.Vacuous}}
	first.Verdict.Evidence.Add(plan.Drain.Counter(), 0)
	second.Verdict.Evidence.Add(plan.Promote.Counter(), 0)
	second.Verdict.Evidence.Add(plan.Kill.Counter(), 2)
	require.ElementsMatch(t,
		[]verdict.Counter{{Name: plan.Drain.Counter()}, {Name: plan.Kill.Counter(), Count: 2}, {Name: "backups restored", Count: 1}},
		first.then(second).Verdict.Evidence.Counters())
}
