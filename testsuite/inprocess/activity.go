package inprocess

import "context"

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
	// Finale is like Finish, but runs after every Finish, when the clients are closed. It may
	// change the data, or destroy the cluster, so each Finale must check in what state it finds the
	// nodes.
	Finale func(ctx context.Context) error
	// Check runs at the very end, when all nodes are stopped, even after a violation.
	Check func()
}

// activities lists the activities of every run, in the order of their hooks. The function is called
// before any node starts, and may append to Cluster.Configure. It returns nil if the activity is
// not part of the run.
var activities = []struct {
	name string
	new  func(*Run) *Activity
}{
	{"upgrade", newUpgrade},
	{"settings", newSettingsCheck},
	{"logs", newLogCheck},
	{"convergence", newConvergence},
	{"leaks", newLeakCheck},
	{"slow-connections", newSlowConnections},
	{"monitoring", newMonitoring},
	{"mistakes", newMistakes},
	{"etcd", newEtcdClients},
	{"etcd-crowd", newEtcdCrowd},
	{"etcd-locks", newEtcdLocks},
	{"cut-off", newCutOff},
	{"restoration", newRestoration},
	{"revocation", newRevocation},
	{"restart", newRestart},
	{"full-disks", newFullDisks},
	{"quota", newQuota},
	{"typo", newTypo},
	{"relocation", newRelocation},
	{"rotation", newRotation},
	{"offline-check", newOfflineCheck},
	{"permissions", newPermissions},
	{"verification", newVerification},
	{"recovery", newLostMajority},
}
