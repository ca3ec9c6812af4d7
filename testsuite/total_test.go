package testsuite_test

import (
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/holdfastdb/holdfast/checker/verdict"
	"github.com/holdfastdb/holdfast/testsuite/plan"
	"github.com/holdfastdb/holdfast/testsuite/summary"
)

// total sums up the chaos runs of all engines.
var total struct {
	sync.Mutex
	runs     int
	evidence verdict.Evidence
}

// recordRun logs a line for a chaos run, and adds the run to the total. elapsed is the time that
// passed for the cluster.
func recordRun(t *testing.T, engine string, p *plan.Plan, v *verdict.Verdict, elapsed time.Duration) {
	fmt.Fprintln(t.Output(), engine, summary.Run(p, v, elapsed))
	total.Lock()
	defer total.Unlock()
	total.runs++
	total.evidence.Merge(&v.Evidence)
}

// printTotal ends the output of the tests, unless they included no chaos run.
func printTotal() {
	total.Lock()
	defer total.Unlock()
	if total.runs == 0 {
		return
	}
	fmt.Printf(`
Total: %s.
To see one run as a page, execute this at the root of the repository, and open runs/seed-1/report.html:
    go run ./cmd/holdfast sim run --seeds 1 --keep
`, summary.Total(total.runs, &total.evidence))
}
