package all

import (
	"github.com/holdfastdb/holdfast/testsuite/plan"
	"github.com/holdfastdb/holdfast/testsuite/workload"
	"github.com/holdfastdb/holdfast/testsuite/workload/backups"
	"github.com/holdfastdb/holdfast/testsuite/workload/bulk"
	"github.com/holdfastdb/holdfast/testsuite/workload/counters"
	"github.com/holdfastdb/holdfast/testsuite/workload/keyspaces"
	"github.com/holdfastdb/holdfast/testsuite/workload/leases"
	"github.com/holdfastdb/holdfast/testsuite/workload/locks"
	"github.com/holdfastdb/holdfast/testsuite/workload/mixed"
	"github.com/holdfastdb/holdfast/testsuite/workload/ranges"
	"github.com/holdfastdb/holdfast/testsuite/workload/registers"
	"github.com/holdfastdb/holdfast/testsuite/workload/snapshots"
	"github.com/holdfastdb/holdfast/testsuite/workload/transactions"
	"github.com/holdfastdb/holdfast/testsuite/workload/watches"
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
}

func init() {
	var list []plan.Workload
	for _, w := range Workloads {
		list = append(list, w)
	}
	plan.Register(list)
}
