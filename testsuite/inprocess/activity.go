package inprocess

import (
	"context"
	"time"

	"github.com/holdfastdb/holdfast/testsuite/clients"
)

// Activity is something that happens in a run besides the plan's workloads and faults, such as an
// operator's procedure or a monitor. Each hook may be nil. Hooks report through Run, and must close
// what they open.
type Activity struct {
	// Attack runs in a goroutine of its own from time 0. Its context ends at the time of healing,
	// and healing waits for it.
	Attack func(ctx context.Context)
	// DuringRestore starts Attack at time 0 even if a backup is being restored. Otherwise it waits
	// for the restore.
	DuringRestore bool
	// Monitor runs in a goroutine of its own from time 0. Its context ends before the first Finale.
	Monitor func(ctx context.Context)
	// Finish runs after healing, once the clients have finished. Its context ends after
	// Run.RecoveryBound, or after a violation. An error is a violation of liveness.
	Finish func(ctx context.Context) error
	// UseClients is like Finish, but runs after every Finish and after the monitors have ended, just
	// before the clients are closed.
	UseClients func(ctx context.Context, workloads *clients.Run) error
	// NeedsBackup makes the clients take backups, one of which becomes Run.Backup.
	NeedsBackup bool
	// Finale is like Finish, but runs after every Finish, when the clients are closed. It may
	// change the data, or destroy the cluster, so each Finale must check in what state it finds the
	// nodes.
	Finale func(ctx context.Context) error
	// FinaleTime is added to the bound for a Finale that waits on purpose.
	FinaleTime time.Duration
	// Check runs at the very end, when all nodes are stopped, even after a violation.
	Check func()
}

// NamedActivity is an entry in a list of activities.
type NamedActivity struct {
	// Name is the aspect of the violation if a hook returns an error.
	Name string
	// New is called before any node starts, and may append to Cluster.Configure. It returns nil if
	// the activity is not part of the run.
	New func(*Run) *Activity
}

// everyRun has the plan's upgrade and the checks that no run may lack. Their hooks come first.
var everyRun = []NamedActivity{
	{"upgrade", newUpgrade},
	{"settings", newSettingsCheck},
	{"logs", newLogCheck},
	{"convergence", newConvergence},
}
