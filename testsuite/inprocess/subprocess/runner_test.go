package subprocess

import (
	"encoding/json"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/checker/verdict"
	"github.com/holdfastdb/holdfast/testsuite/plan"
	"github.com/holdfastdb/holdfast/testsuite/sim"
)

// endVariable makes the test program act as a runner, and says how that runner ends.
const endVariable = "HOLDFAST_TEST_RUNNER_ENDS"

func TestMain(m *testing.M) {
	end := os.Getenv(endVariable)
	if end == "" {
		os.Exit(m.Run())
	}
	var job Job
	if err := json.NewDecoder(os.Stdin).Decode(&job); err != nil {
		panic(err)
	}
	if end == "before the run" {
		panic("the runner cannot start")
	}
	if err := sim.Replace(OutcomeFile, sim.JSON(&Outcome{Plan: job.Plan})); err != nil {
		panic(err)
	}
	if end == "without a stack" {
		os.Exit(1)
	}
	panic(end)
}

func runnerThatEnds(t *testing.T, end string) *Runner {
	program, err := os.Executable()
	require.NoError(t, err)
	return &Runner{Program: program, Env: []string{endVariable + "=" + end}}
}

func TestAPanicIsAViolationAndKeepsThePlan(t *testing.T) {
	job := Job{Plan: plan.Swarm(7, false), Schedule: 3, Dir: filepath.Join(t.TempDir(), "run")}
	runner := runnerThatEnds(t, "a server is broken")
	outcome, err := runner.Run(t.Context(), job)
	require.NoError(t, err)
	require.False(t, sim.Sound(&outcome.Verdict))
	require.Len(t, outcome.Verdict.Violations, 1)
	crash := outcome.Verdict.Violations[0]
	require.Equal(t, sim.OracleCrash, crash.Oracle)
	require.Contains(t, crash.Message, "panic: a server is broken")

	saved, _, err := sim.ReadPlan(job.Dir)
	require.NoError(t, err)
	require.EqualValues(t, 7, saved.Seed)
	file, err := os.Open(filepath.Join(job.Dir, "verdict.json"))
	require.NoError(t, err)
	defer file.Close()
	savedVerdict, err := verdict.Decode(file)
	require.NoError(t, err)
	require.Equal(t, outcome.Verdict.Outcome, savedVerdict.Outcome)

	require.Equal(t, crash.Fingerprint, runner.Probe(t.Context())(job.Plan).Fingerprint)
}

func TestOtherFailuresOfTheProcessAreNoViolations(t *testing.T) {
	job := Job{Plan: plan.Swarm(7, false), Schedule: 3}
	for _, end := range []string{"before the run", "without a stack", "test timed out"} {
		runner := runnerThatEnds(t, end)
		_, err := runner.Run(t.Context(), job)
		require.ErrorContains(t, err, "the process of an in-process run failed", end)
		require.Zero(t, runner.Probe(t.Context())(job.Plan), end)
	}
}
