package testsuite_test

import (
	"fmt"
	"os"
	"sync"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/testsuite/schedule"
	"github.com/holdfastdb/holdfast/testsuite/subprocess"
)

// Goal: a run with a schedule repeats exactly (SCHED-1). Method: seeds are executed twice at the
// same time, with frequent and with rare collections. Another schedule must change the hash.
func TestSchedulesRepeatInProcessRuns(t *testing.T) {
	schedules, err := schedule.Requested()
	require.NoError(t, err)
	if len(schedules) == 0 {
		t.Skipf("set %s=1, as `make check` does, to test schedules", schedule.Variable)
	}
	t.Parallel()
	runner, err := newInProcessEngine(t).runner()
	require.NoError(t, err)
	hash := func(t *testing.T, seed, number uint64, gcPercent int) uint64 {
		configured := subprocess.Runner{Program: runner.Program, Env: []string{fmt.Sprint("GOGC=", gcPercent)}}
		r, err := configured.Run(t.Context(), subprocess.Job{Seed: seed, Schedule: number})
		if !assert.NoError(t, err) {
			return 0
		}
		return r.Hash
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
