package testsuite_test

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/holdfastdb/holdfast/checker/verdict"
	"github.com/holdfastdb/holdfast/testsuite/plan"
	"github.com/holdfastdb/holdfast/testsuite/sim"
	"github.com/holdfastdb/holdfast/testsuite/sim/summary"
)

// holdfast is the command that runs the code of this checkout, at its root.
const holdfast = "go run ./cmd/holdfast"

// introduce explains the output of the chaos tests, before the first of them prints anything.
var introduce = sync.OnceFunc(func() {
	if testing.Verbose() {
		fmt.Printf(`
Holdfast's chaos tests: clients use a cluster while random faults hit it, and
what they saw must be linearizable. The clusters are simulated, real servers
in virtual time, and real processes. This takes a minute or two. The columns:

%s

`, summary.Legend)
	}
})

// announce says what a chaos test is about to do.
func announce(t *testing.T, format string, args ...any) {
	introduce()
	fmt.Fprintln(t.Output(), summary.Wrap("", fmt.Sprintf(format, args...)))
}

// total sums up the chaos runs of all engines.
var total struct {
	sync.Mutex
	runs     int
	evidence verdict.Evidence
	// example is the plan of a simulated run that is worth opening, or nil.
	example *plan.Plan
	// failures has the advice for each failed run.
	failures []string
}

// recordRun adds a chaos run to the total, and returns its row.
func recordRun(p *plan.Plan, v *verdict.Verdict) string {
	total.Lock()
	defer total.Unlock()
	total.runs++
	total.evidence.Merge(&v.Evidence)
	return summary.Row(p, v)
}

// offerExample keeps the simplest simulated run that is worth opening: an unsharded one if there is
// any, with the lowest seed.
func offerExample(r *sim.Result) {
	if !summary.WorthOpening(r.Plan, &r.Verdict) {
		return
	}
	total.Lock()
	defer total.Unlock()
	best := total.example
	switch {
	case best == nil, best.Sharded() && !r.Plan.Sharded():
		total.example = r.Plan
	case best.Sharded() == r.Plan.Sharded() && r.Plan.Seed < best.Seed:
		total.example = r.Plan
	}
}

// kindOf returns "sharded" or "unsharded".
func kindOf(p *plan.Plan) string {
	if p.Sharded() {
		return "sharded"
	}
	return "unsharded"
}

// failureDir returns the directory for a failed run. v is nil if the run is yet to come.
func failureDir(name string, v *verdict.Verdict) string {
	return sim.VacantDir(filepath.Join(os.TempDir(), "holdfast-runs", name), v)
}

// failRun fails a test because of a run that is saved in dir. Each command begins with its purpose.
// The end of the output repeats the report and the commands.
func failRun(t *testing.T, name string, v *verdict.Verdict, dir string, commands ...string) {
	t.Helper()
	lines := append([]string{name + " has failed.", "report: " + filepath.Join(dir, sim.ReportFile)}, commands...)
	advice := strings.Join(lines, "\n  ")
	t.Errorf("%s\n%s", strings.Join(v.Reasons, "\n"), advice)
	total.Lock()
	defer total.Unlock()
	total.failures = append(total.failures, advice)
}

// printTotal ends the output of the tests, unless they included no chaos run.
func printTotal() {
	// A broken store fails nearly every run.
	const mostFailures = 3
	total.Lock()
	defer total.Unlock()
	if total.runs == 0 {
		return
	}
	fmt.Printf("\n%s\n", summary.Wrap("Total: ", summary.Total(total.runs, &total.evidence)+"."))
	switch p := total.example; {
	case len(total.failures) > 0:
		shown := total.failures[:min(len(total.failures), mostFailures)]
		fmt.Printf("\n%s\nRun these commands at the root of the repository.\n", strings.Join(shown, "\n"))
	case p != nil:
		fmt.Printf(`
In %[1]s seed %[2]d a leader dies, most operations succeed, and Porcupine
decides every key. To see its timeline, run this at the root of the
repository, and open runs/seed-%[2]d/report.html:
    %[3]s sim run --%[1]s --from %[2]d --seeds 1 --keep
`, kindOf(p), p.Seed, holdfast)
	}
}
