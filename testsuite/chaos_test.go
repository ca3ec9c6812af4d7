package testsuite_test

import (
	"os"
	"path/filepath"
	"runtime"
	"strconv"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/checker/verdict"
	"github.com/holdfastdb/holdfast/spec"
	"github.com/holdfastdb/holdfast/testsuite/hunt"
	"github.com/holdfastdb/holdfast/testsuite/plan"
	"github.com/holdfastdb/holdfast/testsuite/run"
)

// seeds is how many seeds a plain `go test` runs; HOLDFAST_SEEDS overrides it, and HOLDFAST_LONG
// asks for more (make test-long).
func seeds(t *testing.T) uint64 {
	text := os.Getenv("HOLDFAST_SEEDS")
	switch {
	case text != "":
		n, err := strconv.ParseUint(text, 10, 64)
		require.NoError(t, err, "HOLDFAST_SEEDS")
		return n
	case testing.Short():
		return 100
	case os.Getenv("HOLDFAST_LONG") != "":
		return 1500
	}
	return 240
}

// Goal: no oracle fires on the correct code, every history is decided, and at most half of the runs
// are inconclusive (MUT-3, ORA-1). Method: a range of seeds.
func TestSeedsAreClean(t *testing.T) {
	t.Parallel()
	n := seeds(t)
	report := hunt.Run(hunt.Options{
		From: 1, Seeds: n, Workers: runtime.GOMAXPROCS(0),
		Failed: func(r *run.Result) { explain(t, r) },
	})
	require.Nil(t, report.Found)
	require.Zero(t, report.Outcomes[verdict.Unknown], "runs whose history could not be decided")
	require.Less(t, report.Outcomes[verdict.Vacuous], n/2+1, "runs that tested less than they were meant to")
	for _, counter := range []string{
		verdict.CounterAcknowledged, "leaders deposed", "durability audits", "world DroppedCut", "world LostSectors",
		"world FuseCrashes", "world Reordered", "world Duplicated", "world SyncErrors", "operations unknown",
		"partitions read from snapshots", "locks taken", "locks lost", "guarded writes refused",
	} {
		require.Positive(t, report.Evidence.Count(counter), "%s: the seeds did not test it", counter)
	}
	requireEveryStep(t, spec.Raft(), &report.Evidence)
}

// Goal: the same for sharded clusters, whose nodes join, drain, leave and die under all other
// faults. Method: a range of seeds.
func TestShardedSeedsAreClean(t *testing.T) {
	t.Parallel()
	n := max(seeds(t)/3, 80) // fewer do not have everything
	report := hunt.Run(hunt.Options{
		From: 1, Seeds: n, Workers: runtime.GOMAXPROCS(0), Sharded: true,
		Failed: func(r *run.Result) { explain(t, r) },
	})
	require.Nil(t, report.Found)
	require.Zero(t, report.Outcomes[verdict.Unknown], "runs whose history could not be decided")
	require.Less(t, report.Outcomes[verdict.Vacuous], n/2+1, "runs that tested less than they were meant to")
	for _, counter := range []string{
		verdict.CounterAcknowledged, "durability audits", "nodes that joined", "placements changed", "replicas added",
		"replicas destroyed", "replicas replaced", "snapshots installed", "fault drain took effect", "fault retire took effect",
		"fault wipe took effect", "partitions read from snapshots", "locks taken", "locks lost", "guarded writes refused",
	} {
		require.Positive(t, report.Evidence.Count(counter), "%s: the seeds did not test it", counter)
	}
	requireEveryStep(t, spec.Raft(), &report.Evidence)
	requireEveryStep(t, spec.Commit(), &report.Evidence)
}

// explain prints all that is needed to look at a failed run.
func explain(t *testing.T, r *run.Result) {
	dir := filepath.Join(os.TempDir(), "holdfast-runs", "seed-"+strconv.FormatUint(r.Plan.Seed, 10))
	require.NoError(t, r.Write(dir))
	t.Errorf("seed %d ended in %s after %v of virtual time\nreplay it with: go run ./cmd/holdfast sim replay %s",
		r.Plan.Seed, r.Verdict.Outcome, r.Virtual, dir)
	for _, reason := range r.Verdict.Reasons {
		t.Log(reason)
	}
}

// Goal: fixed bugs stay fixed. Method: the kept plans that found them.
func TestKeptPlansAreClean(t *testing.T) {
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
			run.MustPass(t, string(text))
		})
	}
}

// Goal: a plan survives its file (PLAN-3). Method: encode and decode the plans of some seeds.
func TestPlanSurvivesItsFile(t *testing.T) {
	file := filepath.Join(t.TempDir(), "plan.json")
	for seed := range uint64(400) {
		p := plan.Draw(seed / 2)
		if seed%2 == 1 {
			p = plan.DrawSharded(seed / 2)
		}
		require.NoError(t, p.Validate(), "seed %d", seed)
		f, err := os.Create(file)
		require.NoError(t, err)
		require.NoError(t, p.Encode(f))
		require.NoError(t, f.Close())
		again, _, err := run.ReadPlan(file)
		require.NoError(t, err)
		require.Equal(t, p, again)
	}
}
