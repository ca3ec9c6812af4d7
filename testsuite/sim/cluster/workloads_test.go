package cluster_test

// The tests of this package draw plans, which needs the workloads.
import _ "github.com/holdfastdb/holdfast/testsuite/sim/workload/all"
