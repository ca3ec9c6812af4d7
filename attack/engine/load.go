package engine

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/holdfastdb/holdfast/attack/driver"
	"github.com/holdfastdb/holdfast/attack/recovery"
	"github.com/holdfastdb/holdfast/checker/report"
	"github.com/holdfastdb/holdfast/checker/verdict"
)

// The counters that the check of the recovery adds to the evidence.
const (
	counterRecoveryChecks = "conclusive checks of the recovery"
	counterRecoveryMillis = "milliseconds until the recovery"
)

// newLoad returns the generator of the steady load. Its clients are numbered after the workload's.
func (r *run) newLoad(ctx context.Context) *recovery.Generator {
	// Drivers need not expect concurrent calls of Open.
	var opening sync.Mutex
	number := r.Clients
	open := func(node int) (driver.Client, error) {
		opening.Lock()
		defer opening.Unlock()
		number++
		env := r.System.Env(node) // Clients are assigned to the nodes in turn.
		env.Client = number
		env.Workload = "register"
		client, err := r.Driver.Open(context.WithoutCancel(ctx), env)
		if err != nil {
			return nil, driver.Fatalf("cannot open client %d: %w", number, err)
		}
		return client, nil
	}
	return recovery.New(recovery.Config{Load: *r.Load, Nodes: r.Faults.Nodes, Open: open, Dir: r.Dir, Abort: r.abort})
}

// underLoad calls work, which injects the faults, between the baseline of the load and the check of
// the recovery. The workload runs during neither, so that the two can be compared.
func (r *run) underLoad(ctx context.Context, load *recovery.Generator, work func() (faultsEnded time.Time)) {
	r.journal.log(fmt.Sprintf("measuring the capacity, and a baseline with %v writes per second", r.Load.Rate))
	load.Start(ctx)
	faultsEnded := work()
	r.journal.enter("healing")
	r.journal.log(fmt.Sprintf("the load continues; the server has %v to recover", r.Load.Within))
	history := load.Finish(faultsEnded)
	judged, _ := recovery.Judge(history)
	r.recovered = &judged
	r.journal.log("recovery: " + describeRecovery(&judged))

	facts := append([]report.Fact{{Name: "result", Value: judged.Explanation}}, history.Facts()...)
	r.Settings = append([]report.Section{{Title: "Recovery", Facts: facts}}, r.Settings...)
	switch judged.Outcome {
	case recovery.Inconclusive:
		r.found.Requirements = append(r.found.Requirements, verdict.Requirement{Counter: counterRecoveryChecks, Because: judged.Explanation})
		return
	case recovery.NotRecovered:
		r.found.Violations = append(r.found.Violations, *verdict.Violationf("recovery", "not-recovered", "%s", judged.Explanation))
	case recovery.Recovered:
		r.found.Evidence.Add(counterRecoveryMillis, judged.After.Milliseconds())
	}
	r.found.Evidence.Add(counterRecoveryChecks, 1)
}

func describeRecovery(r *recovery.Report) string {
	if r.Outcome == recovery.Recovered {
		return fmt.Sprintf("%.1f s after the last fault", r.After.Seconds())
	}
	return string(r.Outcome)
}
