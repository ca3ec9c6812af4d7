package testsuite_test

import (
	"context"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/checker/verdict"
	"github.com/holdfastdb/holdfast/internal/race"
	"github.com/holdfastdb/holdfast/internal/schedule"
	"github.com/holdfastdb/holdfast/internal/testcache"
	"github.com/holdfastdb/holdfast/internal/testsize"
	"github.com/holdfastdb/holdfast/kv/etcd/etcdtest"
	"github.com/holdfastdb/holdfast/testsuite/clients/dialog"
	"github.com/holdfastdb/holdfast/testsuite/inprocess/dialogs"
	"github.com/holdfastdb/holdfast/testsuite/inprocess/job"
	"github.com/holdfastdb/holdfast/testsuite/inprocess/subprocess"
	"github.com/holdfastdb/holdfast/testsuite/plan"
	"github.com/holdfastdb/holdfast/testsuite/sim"
	"github.com/holdfastdb/holdfast/testsuite/sim/summary"
)

// This file has what TestChaosInProcess and TestChaosDialogs share.

// fullInProcessSeeds is the number of seeds at the full size.
const fullInProcessSeeds = 24

// inProcessJobs returns the runs that HOLDFAST_IN_PROCESS selects: a seed, a range like 1-500, or
// the path of a plan. Each is free running, unless it is a plan with a schedule.
func inProcessJobs(t *testing.T) (jobs []subprocess.Job) {
	text := os.Getenv(subprocess.Variable)
	first, last, err := schedule.ParseRange(text)
	switch {
	case text == "" && race.Enabled:
		first, last = 1, testsize.Pick[uint64](2, 4, 4)
	case text == "":
		first, last = 1, testsize.Pick[uint64](4, fullInProcessSeeds, 500)
	case err != nil:
		path := text
		if !filepath.IsAbs(path) {
			path = filepath.Join("..", path) // The user is in the root of the module.
		}
		p, _, err := sim.ReadPlan(path)
		require.NoError(t, err, "%s is %q, but must be like 7 or 1-500, or the path of a plan", subprocess.Variable, text)
		return []subprocess.Job{{Plan: p, Seed: p.Seed, Schedule: p.Schedule}}
	}
	for seed := first; seed <= last; seed++ {
		jobs = append(jobs, subprocess.Job{Seed: seed})
	}
	return jobs
}

// runnerDir has the program that executes jobs with schedules. TestMain removes it.
var runnerDir string

// scheduledRunner builds that program, once for all tests.
var scheduledRunner = sync.OnceValues(func() (_ *subprocess.Runner, err error) {
	ctx := context.Background()
	if err := testcache.DependOn(ctx, subprocess.RunnerPackage); err != nil {
		return nil, err
	}
	if runnerDir, err = os.MkdirTemp("", "holdfast-runner-"); err != nil {
		return nil, err
	}
	return subprocess.Build(ctx, ".", runnerDir)
})

// executeInProcess executes a free-running job in this process, and any other in one of its own.
func executeInProcess(t *testing.T, j subprocess.Job) (*subprocess.Outcome, error) {
	if j.Schedule == 0 {
		return job.Execute(t, j)
	}
	runner, err := scheduledRunner()
	if err != nil {
		return nil, err
	}
	return runner.Run(t.Context(), j)
}

// inProcessRuns sums up the runs of a test.
type inProcessRuns struct {
	evidence verdict.Evidence
	// calls has Outcome.Calls of all runs.
	calls map[string]bool
	// seeds has the rows that describe the runs of each seed.
	seeds map[uint64][]string
}

// runInProcess executes the selected jobs in parallel subtests, and prints a row for each. If at
// least fullInProcessSeeds seeds have passed, it then calls check to see what they have exercised.
func runInProcess(t *testing.T, asDialogs bool, header string, row func(*plan.Plan, *verdict.Verdict) string, check func(*inProcessRuns)) {
	var mu sync.Mutex
	runs := &inProcessRuns{calls: map[string]bool{}, seeds: map[uint64][]string{}}
	outcomes := map[verdict.Outcome]int{}
	t.Cleanup(func() { // after the subtests
		fmt.Fprintln(t.Output(), header)
		for _, seed := range slices.Sorted(maps.Keys(runs.seeds)) {
			fmt.Fprintln(t.Output(), strings.Join(runs.seeds[seed], "\n"))
		}
		fmt.Fprintf(t.Output(), "%d runs passed and %d were inconclusive\n", outcomes[verdict.Pass], outcomes[verdict.Vacuous])
		if !asDialogs {
			fmt.Fprintln(t.Output(), summary.Evidence(&runs.evidence))
		}
		if outcomes[verdict.Vacuous] > outcomes[verdict.Pass]+3 {
			t.Error("most runs tested less than they were meant to")
		}
		if !t.Failed() && len(runs.seeds) >= fullInProcessSeeds {
			check(runs)
		}
	})
	requested, err := schedule.Requested()
	require.NoError(t, err)
	kind := "in-process"
	if asDialogs {
		kind = "dialogs"
	}
	for _, j := range inProcessJobs(t) {
		schedules := requested
		if len(schedules) == 0 {
			schedules = []uint64{j.Schedule}
		}
		t.Run(fmt.Sprintf("seed-%d", j.Seed), func(t *testing.T) {
			t.Parallel()
			j.Dialogs = asDialogs
			j.Dir = failureDir(fmt.Sprint(kind, "-seed-", j.Seed), nil)
			for _, j.Schedule = range schedules {
				r, err := executeInProcess(t, j)
				require.NoError(t, err)
				mu.Lock()
				runs.evidence.Merge(&r.Verdict.Evidence)
				outcomes[r.Verdict.Outcome]++
				mergeCalls(runs.calls, r.Calls)
				runs.seeds[j.Seed] = append(runs.seeds[j.Seed], row(r.Plan, &r.Verdict))
				mu.Unlock()
				reportInProcess(t, j, r)
			}
		})
	}
}

// reportInProcess prints the output of a run. If the run has failed, it also prints what is needed
// to look at it, and ends the test.
func reportInProcess(t *testing.T, j subprocess.Job, r *subprocess.Outcome) {
	fmt.Fprint(t.Output(), r.Output)
	shrink := holdfast + " sim shrink --time 10m "
	commands := []string{"search for a schedule that repeats it: " + j.Command(), "shrink the run that this finds: " + shrink + "DIRECTORY"}
	if j.Schedule != 0 {
		fmt.Fprintf(t.Output(), "schedule %d, hash %016x\n", j.Schedule, r.Hash)
		commands = []string{"repeat: " + j.Command(), "shrink: " + shrink + j.Dir}
	}
	name := "The in-process run of seed "
	if j.Dialogs {
		name = "The run of the dialogs of seed "
		commands = commands[:1] // Dialogs have no workloads or faults to remove.
	}
	if !sim.Sound(&r.Verdict) {
		failRun(t, fmt.Sprint(name, j.Seed), &r.Verdict, j.Dir, commands...)
		t.FailNow()
	}
}

// requireCounted fails for each of the counters that no run has raised. Like all checks of
// inProcessRuns it runs in a cleanup, where FailNow would suppress the report of the test.
func (r *inProcessRuns) requireCounted(t *testing.T, counters []string) {
	for _, counter := range counters {
		assert.Positive(t, r.evidence.Count(counter), "no run has counted %q", counter)
	}
}

// hasFirstSeeds reports whether the runs include those of the full size.
func (r *inProcessRuns) hasFirstSeeds() bool {
	for seed := range uint64(fullInProcessSeeds) {
		if r.seeds[seed+1] == nil {
			return false
		}
	}
	return true
}

// exercised has the calls of each test that has run the seeds of the full size, by its name.
var exercised sync.Map

// requireAllCallsExercised fails for each gRPC method, Redis command and call of etcd's API that
// has succeeded in no run of either test. The test that finishes last checks that.
func (r *inProcessRuns) requireAllCallsExercised(t *testing.T) {
	exercised.Store(t.Name(), r.calls)
	succeeded := map[string]bool{}
	for name, method := range dialogs.GRPCMethods() {
		succeeded[name] = method.Parent().Name() == "Peer" // Only nodes may call Peer.
	}
	for _, m := range []etcdtest.Method{
		etcdtest.Range, etcdtest.Put, etcdtest.DeleteRange, etcdtest.Txn, etcdtest.Compact, etcdtest.Watch, etcdtest.Snapshot,
		etcdtest.Grant, etcdtest.Revoke, etcdtest.KeepAlive, etcdtest.TimeToLive, etcdtest.Leases, etcdtest.RangeStream,
		etcdtest.MemberList, etcdtest.Status, etcdtest.Alarm, etcdtest.Defragment, etcdtest.AuthStatus, etcdtest.Authenticate,
		etcdtest.Lock, etcdtest.Unlock, etcdtest.Campaign, etcdtest.Proclaim, etcdtest.Leader, etcdtest.Observe, etcdtest.Resign,
	} {
		succeeded["etcd "+m.Name] = false
	}
	for _, test := range []string{"TestChaosInProcess", "TestChaosDialogs"} {
		calls, finished := exercised.Load(test)
		if !finished {
			t.Logf("Whether all calls were exercised is checked only if %s finishes these seeds too.", test)
			return
		}
		mergeCalls(succeeded, calls.(map[string]bool))
	}
	assert.Empty(t, slices.DeleteFunc(neverOccurred(succeeded), dialog.IsOccasion), "no run has exercised these calls: add them to a workload or a dialog")
}

func mergeCalls(into, from map[string]bool) {
	for name, occurred := range from {
		into[name] = into[name] || occurred
	}
}

func neverOccurred(calls map[string]bool) []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(calls)), func(name string) bool { return calls[name] })
}
