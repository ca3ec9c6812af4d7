package testsuite_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/checker/verdict"
	"github.com/holdfastdb/holdfast/internal/testsize"
	"github.com/holdfastdb/holdfast/spec/lang"
	"github.com/holdfastdb/holdfast/testsuite/plan"
	"github.com/holdfastdb/holdfast/testsuite/sim"
	"github.com/holdfastdb/holdfast/testsuite/sim/oracle"
)

var withoutSpecification = sim.Options{Mute: func(name string) bool { return name == oracle.Specification }}

// stepsTaken returns how often each step of the specifications occurred.
func stepsTaken(e *verdict.Evidence) map[string]int64 {
	taken := map[string]int64{}
	for _, c := range e.Counters() {
		if step, ok := oracle.StepOf(c.Name); ok {
			taken[step] = c.Count
		}
	}
	return taken
}

func requireEveryStep(t *testing.T, s *lang.Spec, e *verdict.Evidence) {
	taken := stepsTaken(e)
	for _, step := range s.Steps {
		require.Positive(t, taken[step.Name], "the seeds never took the step %s of %s", step.Name, s.Name)
	}
}

// Goal: the specification checks the runs that there would be without it. Method: the trace hashes
// with and without observers.
func TestTheSpecificationDoesNotChangeARun(t *testing.T) {
	testsize.Require(t, testsize.Full)
	t.Parallel()
	for seed := uint64(1); seed <= 4; seed++ {
		for _, p := range []*plan.Plan{plan.Draw(seed), plan.DrawSharded(seed)} {
			with := sim.Execute(p, sim.Options{})
			without := sim.Execute(p, withoutSpecification)
			require.Equal(t, without.TraceHash, with.TraceHash, "seed %d", seed)
			require.Positive(t, stepsTaken(&with.Verdict.Evidence)["AdvanceCommitIndex"])
			require.Empty(t, stepsTaken(&without.Verdict.Evidence))
		}
	}
}

// BenchmarkSpecification reports how much longer runs take with the oracle than without it. Each
// seed runs both ways, in alternating order, so that the load of the machine affects both alike.
func BenchmarkSpecification(b *testing.B) {
	for _, sharded := range []bool{false, true} {
		b.Run(map[bool]string{false: "plain", true: "sharded"}[sharded], func(b *testing.B) {
			options := [2]sim.Options{withoutSpecification, {}}
			var took [2]time.Duration
			for seed := uint64(1); b.Loop(); seed++ {
				for _, i := range []uint64{seed % 2, 1 - seed%2} {
					p, begin := plan.Swarm(seed, sharded), time.Now()
					sim.Execute(p, options[i])
					took[i] += time.Since(begin)
				}
			}
			b.ReportMetric(100*(took[1].Seconds()/took[0].Seconds()-1), "%slower")
		})
	}
}
