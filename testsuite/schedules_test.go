package testsuite_test

import (
	"fmt"
	"os"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/checker/history"
	"github.com/holdfastdb/holdfast/checker/verdict"
	"github.com/holdfastdb/holdfast/internal/schedule"
	"github.com/holdfastdb/holdfast/testsuite/inprocess/subprocess"
	"github.com/holdfastdb/holdfast/testsuite/plan"
	"github.com/holdfastdb/holdfast/testsuite/search/shrink"
	"github.com/holdfastdb/holdfast/testsuite/sim"
)

// Goal: a run with a schedule repeats exactly (SCHED-1). Method: seeds are executed twice at the
// same time, with frequent and with rare collections. Another schedule must change the hash.
func TestSchedulesRepeatInProcessRuns(t *testing.T) {
	schedules := requireSchedules(t)
	runner, err := scheduledRunner()
	require.NoError(t, err)
	hash := func(t *testing.T, seed, number uint64, gcPercent int) (sum uint64) {
		configured := subprocess.Runner{Program: runner.Program, Env: []string{fmt.Sprint("GOGC=", gcPercent)}}
		for _, dialogs := range []bool{false, true} {
			r, err := configured.Run(t.Context(), subprocess.Job{Seed: seed, Dialogs: dialogs, Schedule: number})
			if assert.NoError(t, err) {
				sum += r.Hash
			}
		}
		return sum
	}
	jobs := []subprocess.Job{{Seed: 1}, {Seed: 31006}} // The second seed has TLS.
	if os.Getenv(subprocess.Variable) != "" {
		jobs = inProcessJobs(t)
	}
	for i, job := range jobs {
		t.Run(fmt.Sprintf("seed-%d", job.Seed), func(t *testing.T) {
			var first uint64
			var other sync.WaitGroup
			other.Go(func() { first = hash(t, job.Seed, schedules[0], 100) })
			second := hash(t, job.Seed, schedules[0], 400)
			other.Wait()
			require.Equal(t, first, second, "the run has a source of randomness that the schedule does not control")
			t.Logf("hash %016x", first)
			if i == 0 {
				require.NotEqual(t, first, hash(t, job.Seed, schedules[0]+1, 400))
			}
		})
	}
}

// Goal: a failing run is saved with its schedule, fails again from the saved plan, and shrinks.
// Method: the disk is so slow that no client finishes.
func TestAFailingInProcessRunRepeatsAndShrinks(t *testing.T) {
	schedules := requireSchedules(t)
	runner, err := scheduledRunner()
	require.NoError(t, err)
	p := &plan.Plan{Version: plan.Version, Seed: 1, Nodes: 1, Clients: 1, Settings: plan.ServerSettings(), HealAt: time.Second, Disk: plan.Disk{FsyncBase: 5 * time.Second}}
	for i := range 8 {
		p.Operations = append(p.Operations, plan.Operation{Client: 1, Kind: history.Put, Key: "k", Value: fmt.Sprint("v", i)})
	}
	job := subprocess.Job{Plan: p, Schedule: schedules[0], Dir: t.TempDir()}
	failed, err := runner.Run(t.Context(), job)
	require.NoError(t, err)
	require.Equal(t, verdict.Stalled, failed.Verdict.Outcome, failed.Verdict.Reasons)

	saved, _, err := sim.ReadPlan(job.Dir)
	require.NoError(t, err)
	probe := runner.Probe(t.Context())
	require.Equal(t, failed.Hash, probe(saved).TraceHash)
	report, err := shrink.Minimize(saved, shrink.Options{Probe: probe, Runs: 4, Workers: 1})
	require.NoError(t, err)
	require.Less(t, report.After.Operations, report.Before.Operations)
	require.Equal(t, job.Schedule, report.Plan.Schedule)
}

// requireSchedules skips a test unless schedules were asked for, and otherwise makes it parallel.
func requireSchedules(t *testing.T) []uint64 {
	schedules, err := schedule.Requested()
	require.NoError(t, err)
	if len(schedules) == 0 {
		t.Skipf("set %s=1, as `make check` does, to test schedules", schedule.Variable)
	}
	t.Parallel()
	return schedules
}
