package clients

import (
	"context"

	"github.com/holdfastdb/holdfast/testsuite/workload/registers"
)

// drivers maps the name of each workload to the constructor of its driver (REAL-1).
var drivers = map[string]func(*Run) driver{
	registers.Workload.Name(): newRegisters,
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
