package testsuite_test

import (
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"strconv"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/checker/verdict"
	"github.com/holdfastdb/holdfast/internal/testsize"
	"github.com/holdfastdb/holdfast/spec"
	"github.com/holdfastdb/holdfast/testsuite/plan"
	"github.com/holdfastdb/holdfast/testsuite/search/hunt"
	"github.com/holdfastdb/holdfast/testsuite/sim"
	"github.com/holdfastdb/holdfast/testsuite/sim/summary"
)

// seeds returns the number of seeds for the size of the tests, unless HOLDFAST_SEEDS overrides it.
func seeds(t *testing.T) uint64 {
	text := os.Getenv("HOLDFAST_SEEDS")
	if text == "" {
		return testsize.Pick[uint64](60, fullSeeds, 1500)
	}
	n, err := strconv.ParseUint(text, 10, 64)
	require.NoError(t, err, "HOLDFAST_SEEDS")
	return n
}

// fullSeeds are enough for the runs to reach all rare situations that the tests require.
const fullSeeds = 240

// simulate runs seeds, and logs a line for each and a summary. No oracle may fire, every history
// must be decided, and few runs may be inconclusive (MUT-3, ORA-1). It uses all processors, so its
// tests are not parallel, which also keeps their output in one piece.
func simulate(t *testing.T, seeds uint64, sharded bool) *hunt.Report {
	t.Helper()
	kind := "one Raft group"
	if sharded {
		kind = "partitions that move between nodes"
	}
	announce(t, "Simulating %d clusters with %s. Each repeats exactly from its seed.", seeds, kind)
	fmt.Fprintln(t.Output(), summary.Header())
	// The workers finish in any order, so a row waits for those of the lower seeds.
	rows, next := map[uint64]string{}, uint64(1)
	finished := func(r *sim.Result) {
		rows[r.Plan.Seed] = recordRun(r.Plan, &r.Verdict)
		for ; rows[next] != ""; next++ {
			fmt.Fprintln(t.Output(), rows[next])
			delete(rows, next)
		}
		offerExample(r)
		if !sim.Sound(&r.Verdict) {
			explain(t, r)
		}
	}
	report := hunt.Run(hunt.Options{From: 1, Seeds: seeds, Workers: runtime.GOMAXPROCS(0), Sharded: sharded, Failed: finished, Sound: finished})
	if t.Failed() {
		t.FailNow()
	}
	inconclusive := report.Outcomes[verdict.Vacuous]
	fmt.Fprintf(t.Output(), "%d runs passed and %d were inconclusive, in %v of virtual time.\nEvery history is linearizable.\n%s\n",
		report.Outcomes[verdict.Pass], inconclusive, report.Virtual.Round(time.Second), summary.Evidence(&report.Evidence))
	require.LessOrEqual(t, inconclusive, seeds/20+2, "runs that tested less than they were meant to")
	for _, counter := range []string{verdict.CounterAcknowledged, sim.CounterReadBack, sim.CounterDecided, "leaders deposed", "durability audits"} {
		require.Positive(t, report.Evidence.Count(counter), "%s: the seeds did not test it", counter)
	}
	return report
}

// Goal: unsharded clusters keep their guarantees under random faults. Method: a range of seeds in
// the simulation.
func TestChaosUnshardedClusters(t *testing.T) {
	report := simulate(t, seeds(t), false)
	if seeds(t) < fullSeeds {
		return
	}
	for _, counter := range []string{
		"world DroppedCut", "world LostSectors",
		"world FuseCrashes", "world Reordered", "world Duplicated", "world SyncErrors", "operations unknown",
		"partitions read from snapshots", "locks taken", "locks lost", "guarded writes refused",
		"load calls judged",
	} {
		require.Positive(t, report.Evidence.Count(counter), "%s: the seeds did not test it", counter)
	}
	requireEveryStep(t, spec.Raft(), &report.Evidence)
}

// Goal: the same for sharded clusters, whose nodes join, drain, leave and die under all other
// faults. Method: a range of seeds.
func TestChaosShardedClusters(t *testing.T) {
	report := simulate(t, (seeds(t)+2)/3, true)
	if seeds(t) < fullSeeds {
		return
	}
	for _, counter := range []string{
		"nodes that joined", "placements changed", "replicas added",
		"replicas destroyed", "replicas replaced", "snapshots installed", "fault drain took effect", "fault retire took effect",
		"fault wipe took effect", "partitions read from snapshots", "locks taken", "locks lost", "guarded writes refused",
		"load calls judged",
	} {
		require.Positive(t, report.Evidence.Count(counter), "%s: the seeds did not test it", counter)
	}
	requireEveryStep(t, spec.Raft(), &report.Evidence)
	requireEveryStep(t, spec.Commit(), &report.Evidence)
}

// explain saves a failed run, and fails the test.
func explain(t *testing.T, r *sim.Result) {
	kind, seed := kindOf(r.Plan), r.Plan.Seed
	dir := failureDir(fmt.Sprintf("%s-seed-%d", kind, seed), &r.Verdict)
	require.NoError(t, r.Write(dir))
	failRun(t, fmt.Sprintf("The %s simulated run of seed %d", kind, seed), &r.Verdict, dir,
		"replay: "+holdfast+" sim replay "+dir, "shrink: "+holdfast+" sim shrink "+dir)
}

// Goal: fixed bugs stay fixed. Method: the kept plans that found them.
func TestChaosKeptPlans(t *testing.T) {
	testsize.Require(t, testsize.Full)
	files, err := filepath.Glob("testdata/kept/*.json")
	require.NoError(t, err)
	require.NotEmpty(t, files)
	reasons, err := os.ReadFile("testdata/kept/README.md")
	require.NoError(t, err)
	for _, file := range files {
		t.Run(filepath.Base(file), func(t *testing.T) {
			require.Contains(t, string(reasons), "| `"+filepath.Base(file)+"` | ")
			text, err := os.ReadFile(file)
			require.NoError(t, err)
			sim.MustPass(t, string(text))
		})
	}
}

// Goal: a plan survives its file (PLAN-3). Method: encode and decode the plans of some seeds.
func TestPlanSurvivesItsFile(t *testing.T) {
	file := filepath.Join(t.TempDir(), "plan.json")
	for seed := range testsize.Pick[uint64](40, 400, 400) {
		p := plan.Draw(seed / 2)
		if seed%2 == 1 {
			p = plan.DrawSharded(seed / 2)
		}
		require.NoError(t, p.Validate(), "seed %d", seed)
		f, err := os.Create(file)
		require.NoError(t, err)
		require.NoError(t, p.Encode(f))
		require.NoError(t, f.Close())
		again, _, err := sim.ReadPlan(file)
		require.NoError(t, err)
		require.Equal(t, p, again)
	}
}
