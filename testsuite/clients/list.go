package clients

import (
	"context"

	"github.com/holdfastdb/holdfast/testsuite/plan"
	"github.com/holdfastdb/holdfast/testsuite/sim/workload/backups"
	"github.com/holdfastdb/holdfast/testsuite/sim/workload/bulk"
	"github.com/holdfastdb/holdfast/testsuite/sim/workload/canaries"
	"github.com/holdfastdb/holdfast/testsuite/sim/workload/counters"
	"github.com/holdfastdb/holdfast/testsuite/sim/workload/keyspaces"
	"github.com/holdfastdb/holdfast/testsuite/sim/workload/leases"
	"github.com/holdfastdb/holdfast/testsuite/sim/workload/load"
	"github.com/holdfastdb/holdfast/testsuite/sim/workload/locks"
	"github.com/holdfastdb/holdfast/testsuite/sim/workload/mixed"
	"github.com/holdfastdb/holdfast/testsuite/sim/workload/ranges"
	"github.com/holdfastdb/holdfast/testsuite/sim/workload/registers"
	"github.com/holdfastdb/holdfast/testsuite/sim/workload/snapshots"
	"github.com/holdfastdb/holdfast/testsuite/sim/workload/transactions"
	"github.com/holdfastdb/holdfast/testsuite/sim/workload/watches"
)

// drivers lists each workload with the constructor of its driver (REAL-1).
var drivers = []struct {
	workload plan.Workload
	new      func(*Run) driver
}{
	{registers.Workload, newRegisters},
	{counters.Workload, newCounters},
	{leases.Workload, newLeases},
	{transactions.Workload, newTransactions},
	{snapshots.Workload, newSnapshots},
	{watches.Workload, newWatches},
	{locks.Workload, newLocks},
	{backups.Workload, newBackups},
	{mixed.Workload, newMixed},
	{bulk.Workload, newBulk},
	{ranges.Workload, newRanges},
	{canaries.Workload, newCanaries},
}

// simulatedOnly lists the workloads that have no driver, with the reason.
var simulatedOnly = []struct {
	workload plan.Workload
	why      string
}{
	{keyspaces.Workload, "its requests and its checks need the committed log while the run is in progress"},
	{load.Workload, "it needs the costs of links, disks and jobs, which only the simulation has"},
}

// ListSkipped calls skipped for each workload of a plan that real clients do not execute (REAL-1),
// and for its costs.
func ListSkipped(p *plan.Plan, skipped func(workload, why string)) {
	for _, s := range simulatedOnly {
		if s.workload.In(p) {
			skipped(s.workload.Name(), s.why)
		}
	}
	if p.Costs != (plan.Costs{}) {
		skipped("costs", "only simulated links, disks and jobs have them")
	}
}

// driverOf returns the driver of another workload, if the plan has that workload.
func driverOf[T driver](r *Run) (d T, found bool) {
	for _, other := range r.drivers {
		if d, found = other.(T); found {
			break
		}
	}
	return d, found
}

// driver executes one workload. It may also implement finisher, follower and checker.
type driver interface {
	// start schedules the work of the plan, and does not block.
	start()
}

// finisher is a driver with final operations, which must succeed after healing.
type finisher interface {
	finish(ctx context.Context) error
}

// follower is a driver whose clients must catch up after all final operations.
type follower interface {
	catchUp(ctx context.Context) error
}

// checker is a driver that checks its results at the end, and reports with Run.violate.
type checker interface {
	check()
}
