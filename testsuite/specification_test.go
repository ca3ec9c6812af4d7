package testsuite_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/checker/verdict"
	"github.com/holdfastdb/holdfast/spec/lang"
	"github.com/holdfastdb/holdfast/testsuite/oracle"
	"github.com/holdfastdb/holdfast/testsuite/plan"
	"github.com/holdfastdb/holdfast/testsuite/run"
)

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
	t.Parallel()
	for seed := uint64(1); seed <= 4; seed++ {
		for _, p := range []*plan.Plan{plan.Draw(seed), plan.DrawSharded(seed)} {
			with := run.Execute(p, run.Options{})
			without := run.Execute(p, run.Options{Mute: func(name string) bool { return name == oracle.Specification }})
			require.Equal(t, without.TraceHash, with.TraceHash, "seed %d", seed)
			require.Positive(t, stepsTaken(&with.Verdict.Evidence)["AdvanceCommitIndex"])
			require.Empty(t, stepsTaken(&without.Verdict.Evidence))
		}
	}
}
