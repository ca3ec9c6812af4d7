package plan_test

// The tests of this package draw and validate plans with all workloads.
import _ "github.com/holdfastdb/holdfast/testsuite/sim/workload/all"
