package workload

import (
	"github.com/holdfastdb/holdfast/checker/verdict"
	"github.com/holdfastdb/holdfast/testsuite/plan"
)

// Workload is one kind of client activity, with the checks of its results.
type Workload interface {
	plan.Workload
	// Oracles returns the names under which the workload reports violations.
	Oracles() []string
	// NewDriver returns the workload's driver for a simulated run, and adds the client processes
	// that it needs. It is also called if the plan does not contain the workload.
	NewDriver(r *Run) Driver
}

// Driver executes a workload in one simulated run. It may also implement Healer, Finisher,
// LivenessChecker, Follower, Checker and Exporter. Each method is called on all drivers in the
// order of the list of workloads.
type Driver interface {
	// Start schedules the work of the plan.
	Start()
}

// Healer is a driver that notifies its own clients when all faults have ended.
type Healer interface {
	Healed()
}

// Finisher is a driver that gives the shared clients final operations, which must succeed. Final is
// called after Healed.
type Finisher interface {
	Final()
}

// LivenessChecker is a driver whose clients must succeed in time after healing.
type LivenessChecker interface {
	// Unfinished describes what has not succeeded, or returns "".
	Unfinished() string
}

// Follower is a driver whose clients must catch up with the cluster after the last write.
type Follower interface {
	// Lagging describes a client that has not caught up, or returns "".
	Lagging() string
}

// Checker is a driver that checks its results at the end of a run.
type Checker interface {
	// Check adds to the evidence and returns the first violation, or nil.
	Check(evidence *verdict.Evidence) *verdict.Violation
}

// Exporter is a driver that produces the input of a second cluster (plan.Plan.Restored).
type Exporter interface {
	// Export is called at the end of a run without violations. Unless its result is nil, the second
	// cluster runs, and its drivers find the result in Config.Imported.
	Export() any
}

// Drivers yields the drivers of a run that implement T. During NewDriver, it yields only the
// drivers of the workloads that come earlier in the list.
func Drivers[T any](r *Run) func(yield func(T) bool) {
	return func(yield func(T) bool) {
		for _, d := range r.drivers {
			if t, ok := d.(T); ok && !yield(t) {
				return
			}
		}
	}
}

// DriverOf returns the driver of another workload that a workload builds on.
func DriverOf[T Driver](r *Run) T {
	for d := range Drivers[T](r) {
		return d
	}
	panic("workload: a workload must be listed after the workloads that it builds on")
}
