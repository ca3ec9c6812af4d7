package testsuite_test

import (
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
	"github.com/holdfastdb/holdfast/testsuite/inprocess"
	"github.com/holdfastdb/holdfast/testsuite/inprocess/subprocess"
	"github.com/holdfastdb/holdfast/testsuite/plan"
	"github.com/holdfastdb/holdfast/testsuite/sim"
	"github.com/holdfastdb/holdfast/testsuite/sim/summary"
)

// fullInProcessSeeds is the number of seeds at the full size.
const fullInProcessSeeds = 24

// scenes are the counters of situations that the runs draw on purpose. Each occurs in several of
// any fullInProcessSeeds seeds.
var scenes = []string{
	"Store calls repeated on another node", "Store watch responses", "responses predicted in dialogs under faults",
	"Store leases renewed", "Store leases revoked", "transactions with several keys of a Store lease",
	"keys and locks of ended Store leases looked for", "keys of closed leases looked for", "attacks on the records of leases and locks",
	"repeated calls of Lock that kept their token", "places in a queue compared after a repeated Lock", "calls of Lock that gave up",
	"TTLs compared after a restore", "locks of a backup acquired after its restore", "Store leases ended after a restore",
	"held locks acquired after a recovery", "watches ended by a node that was cut off", "interrupted writes with an unknown outcome",
	"model responses checked", "model keys expired", "TTLs compared after a rejected transaction",
	"concurrent etcd ranges checked", "etcd leases expired", "etcd renewals behind another on their stream",
	"etcd ranges of several pages that a write overtook", "etcd writes that were applied without a response",
	"waiting calls predicted in dialogs", "calls in bursts of dialogs", "commands that a fault has stopped",
	"calls that lost their permissions in dialogs", "arbitrary requests served to restricted users",
	"damaged backups checked by commands", "clusters restored by commands", "clusters updated by commands",
}

// checks are the counters of activities that give up at an error, since faults may explain it. If
// one of them always gave up, it would find nothing. Each occurs in several of the first seeds.
var checks = []string{
	"calls rightly allowed", "calls rightly denied", "keys checked for read permission",
	"permissions withdrawn while a call relied on them", "lists of users restored", "CAs replaced",
	"invalid requests rejected",
	"increments confirmed by a node that was stopped", "metrics checked", "statuses checked", "nodes that released all memory",
	"nodes whose settings were checked", "data directories verified", "recoveries checked", "clusters recovered",
	"writes that had to survive a recovery", plan.CounterTriggered, "etcd responses checked", "etcd watches checked",
	"clusters at the highest feature level", "upgrades confirmed", "calls abandoned on open connections",
	"calls while permissions changed", "changes of health seen", "connections broken at a random byte",
	"connections that were slow to open", "connections timed out", "leaders seen", "log entries compared",
	"nodes that were ready after healing", "unsynced sectors and names lost",
	"etcd requests beyond the default limits",
	"etcd ranges that failed halfway", "etcd calls denied", "etcd watches that survived an outage",
	"interrupted etcd writes with an unknown outcome", "restored keys of keyspaces compared with the model",
	"keyspaces checked after a recovery", "shares of keyspaces filled", "range deletes that failed halfway",
	"etcd watches created during an outage", "applied writes that a stop interrupted",
	"keys of etcd snapshots checked", "etcd snapshots imported and exported",
	"quotas reached and left", "mistyped keyspaces refused",
	"logins of tenants", "calls of tenants allowed", "calls of tenants denied",
	"repeated calls of Lock that were canceled", "writes beside one full disk checked", "digests compared", "scrubs completed",
	"holders of etcd locks checked", "etcd locks acquired beside an abandoned call",
}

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

// inProcessEngine executes free-running jobs in this process, and the others in processes of their
// own. It builds the program for those only if there is such a job.
type inProcessEngine struct {
	runner func() (*subprocess.Runner, error)
}

func newInProcessEngine(t *testing.T) inProcessEngine {
	return inProcessEngine{runner: sync.OnceValues(func() (*subprocess.Runner, error) {
		if err := testcache.DependOn(t.Context(), subprocess.RunnerPackage); err != nil {
			return nil, err
		}
		return subprocess.Build(t.Context(), ".", t.TempDir())
	})}
}

func (e inProcessEngine) execute(t *testing.T, job subprocess.Job) (*subprocess.Outcome, error) {
	if job.Schedule == 0 {
		return inprocess.ExecuteJob(t, job)
	}
	runner, err := e.runner()
	if err != nil {
		return nil, err
	}
	return runner.Run(t.Context(), job)
}

// Goal: real servers and clients, with gRPC, Redis and Pebble, keep their guarantees under random
// faults. Method: a range of seeds, each in a bubble of virtual time.
func TestChaosInProcess(t *testing.T) {
	introduce()
	t.Parallel()
	announce(t, "Running real servers and clients in one process, in virtual time.")
	var (
		mu       sync.Mutex
		evidence verdict.Evidence
		outcomes = map[verdict.Outcome]int{}
		seeds    = map[uint64]map[string]bool{}
		rows     = map[uint64][]string{}
		part     = subprocess.Part(os.Getenv(subprocess.PartVariable))
	)
	require.Contains(t, []subprocess.Part{"", subprocess.OnlyChaos, subprocess.OnlyDialogs}, part, subprocess.PartVariable)
	t.Cleanup(func() { // after the subtests
		fmt.Fprintln(t.Output(), summary.Header())
		for _, seed := range slices.Sorted(maps.Keys(rows)) {
			fmt.Fprintln(t.Output(), strings.Join(rows[seed], "\n"))
		}
		fmt.Fprintf(t.Output(), "%d runs passed and %d were inconclusive\n%s\n", outcomes[verdict.Pass], outcomes[verdict.Vacuous], summary.Evidence(&evidence))
		if outcomes[verdict.Vacuous] > outcomes[verdict.Pass]+3 {
			t.Error("most runs tested less than they were meant to")
		}
		if t.Failed() || len(seeds) < fullInProcessSeeds {
			return
		}
		if part != subprocess.OnlyChaos {
			requireAllConditionsMet(t, seeds)
		}
		if part != "" {
			return
		}
		for _, counter := range scenes {
			assert.Positive(t, evidence.Count(counter), "no run has counted %q", counter)
		}
		if hasFullSeeds(seeds) {
			for _, counter := range checks {
				assert.Positive(t, evidence.Count(counter), "no run has counted %q", counter)
			}
			requireAllCallsExercised(t, seeds)
		}
	})
	requested, err := schedule.Requested()
	require.NoError(t, err)
	engine := newInProcessEngine(t)
	for _, job := range inProcessJobs(t) {
		schedules := requested
		if len(schedules) == 0 {
			schedules = []uint64{job.Schedule}
		}
		t.Run(fmt.Sprintf("seed-%d", job.Seed), func(t *testing.T) {
			t.Parallel()
			job.Part = part
			job.Dir = failureDir(fmt.Sprint("in-process-seed-", job.Seed), nil)
			for _, job.Schedule = range schedules {
				r, err := engine.execute(t, job)
				require.NoError(t, err)
				mu.Lock()
				evidence.Merge(&r.Verdict.Evidence)
				outcomes[r.Verdict.Outcome]++
				seeds[job.Seed] = r.Calls
				rows[job.Seed] = append(rows[job.Seed], recordRun(r.Plan, &r.Verdict))
				mu.Unlock()
				reportInProcess(t, job, r)
			}
		})
	}
}

// reportInProcess prints the output of a run. If the run has failed, it also prints what is needed
// to look at it, and ends the test.
func reportInProcess(t *testing.T, job subprocess.Job, r *subprocess.Outcome) {
	fmt.Fprint(t.Output(), r.Output)
	shrink := holdfast + " sim shrink --time 10m "
	commands := []string{"search for a schedule that repeats it: " + job.Command(), "shrink the run that this finds: " + shrink + "DIRECTORY"}
	if job.Schedule != 0 {
		fmt.Fprintf(t.Output(), "schedule %d, hash %016x\n", job.Schedule, r.Hash)
		commands = []string{"repeat: " + job.Command(), "shrink: " + shrink + job.Dir}
	}
	if !sim.Sound(&r.Verdict) {
		failRun(t, fmt.Sprint("The in-process run of seed ", job.Seed), &r.Verdict, job.Dir, commands...)
		t.FailNow()
	}
}

func hasFullSeeds(seeds map[uint64]map[string]bool) bool {
	for seed := range uint64(fullInProcessSeeds) {
		if seeds[seed+1] == nil {
			return false
		}
	}
	return true
}

// requireAllCallsExercised fails for each gRPC method, Redis command and call of etcd's API that
// has succeeded in none of the runs. seeds has Result.Calls for each seed.
func requireAllCallsExercised(t *testing.T, seeds map[uint64]map[string]bool) {
	succeeded := map[string]bool{}
	for name, method := range inprocess.GRPCMethods() {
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
	// This runs in a cleanup, where FailNow would suppress the report of the test.
	assert.Empty(t, slices.DeleteFunc(neverOccurred(succeeded, seeds), dialog.IsOccasion), "no run has exercised these calls: add them to a workload or a dialog")
}

// requireAllConditionsMet fails for each field that no dialog has sent or received, and for each
// method that no dialog has called under some condition (DIALOG-3).
func requireAllConditionsMet(t *testing.T, seeds map[uint64]map[string]bool) {
	required := map[string]bool{}
	for _, condition := range inprocess.Conditions {
		required[dialog.Occasion("etcd "+etcdtest.Put.Name, condition)] = false
	}
	missing := slices.DeleteFunc(neverOccurred(required, seeds), func(name string) bool { return !dialog.IsOccasion(name) })
	assert.Empty(t, missing, "these have occurred in no dialog: improve the generator")
}

// neverOccurred returns what is in required or in the Result.Calls of a seed, but has occurred in
// none.
func neverOccurred(required map[string]bool, seeds map[uint64]map[string]bool) []string {
	for _, calls := range seeds {
		for name, occurred := range calls {
			required[name] = required[name] || occurred
		}
	}
	maps.DeleteFunc(required, func(_ string, occurred bool) bool { return occurred })
	return slices.Sorted(maps.Keys(required))
}
