package sim

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/checker/verdict"
	"github.com/holdfastdb/holdfast/testsuite/plan"
	"github.com/holdfastdb/holdfast/testsuite/sim/cluster"
)

// Goal: each quirk has its effect alone, deterministically, until healing, and a correct cluster
// survives it (CLU-3). Method: a quiet plan with each of them, and with none.
func TestEachQuirkTakesEffectAlone(t *testing.T) {
	for quirk, set := range map[cluster.Quirk]func(*plan.Quirks){
		cluster.SpareTick:    func(q *plan.Quirks) { q.SpareTick = 0.2 },
		cluster.LateTick:     func(q *plan.Quirks) { q.LateTick = 0.2 },
		cluster.LateDone:     func(q *plan.Quirks) { q.LateDone = 0.05 },
		cluster.FullQueue:    func(q *plan.Quirks) { q.FullQueue = 0.02 },
		cluster.Crowd:        func(q *plan.Quirks) { q.Crowd, q.LoopBusy = 8, 2*time.Millisecond },
		cluster.Refusal:      func(q *plan.Quirks) { q.Refusal = 1 },
		cluster.FalseRefusal: func(q *plan.Quirks) { q.FalseRefusal = 0.1 },
	} {
		p := quiet(plan.Fault{Kind: plan.Pause, Targets: []int{1}, At: 300 * time.Millisecond, For: 100 * time.Millisecond})
		if quirk == cluster.Refusal {
			p.Faults[0].Kind = plan.Kill
		}
		without := Execute(p, Options{})
		set(&p.Quirks)
		require.NoError(t, p.Validate())
		r := Execute(p, Options{})
		require.Equal(t, verdict.Pass, outcomeOfFaults(&r.Verdict), "%s: %v", quirk, r.Verdict.Reasons)
		for _, other := range cluster.AllQuirks() {
			name := other.Counter()
			require.Zero(t, without.Verdict.Evidence.Count(name), "%s", other)
			require.Equal(t, other == quirk, r.Verdict.Evidence.Count(name) > 0, "%s counts for %s", quirk, other)
		}
		require.NotEqual(t, without.TraceHash, r.TraceHash)
		require.Equal(t, r.TraceHash, Execute(p, Options{}).TraceHash, "%s", quirk)
	}
}
