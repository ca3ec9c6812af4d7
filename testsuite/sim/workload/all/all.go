package all

import (
	"github.com/holdfastdb/holdfast/testsuite/plan"
	"github.com/holdfastdb/holdfast/testsuite/sim/workload"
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

// Workloads lists all workloads. Add new ones at the end: the order determines the order of fields
// in plan files and the order of events in a run, and kept plans depend on it.
var Workloads = []workload.Workload{
	registers.Workload,
	counters.Workload,
	leases.Workload,
	transactions.Workload,
	snapshots.Workload,
	watches.Workload,
	locks.Workload,
	backups.Workload,
	mixed.Workload,
	bulk.Workload,
	ranges.Workload,
	keyspaces.Workload,
	load.Workload,
	canaries.Workload,
}

func init() {
	var list []plan.Workload
	for _, w := range Workloads {
		list = append(list, w)
	}
	plan.Register(list)
}

// loadEvery is the distance between the seeds of load trials. It is odd, so that they are sharded
// and unsharded in turn where the parity of the seed decides that.
const loadEvery = 15

// Draw returns the plan that an ordinary simulated run executes for a seed: that of plan.Swarm, or
// for some seeds a load trial.
func Draw(seed uint64, sharded bool) *plan.Plan {
	if seed%loadEvery == loadEvery-1 {
		return load.Draw(seed, sharded)
	}
	return plan.Swarm(seed, sharded)
}
