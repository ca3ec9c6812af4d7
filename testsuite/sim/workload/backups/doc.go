// Package backups is the workload of backup and restore. It writes some cluster snapshots to a disk
// that loses power, checks the backups, and restores one of them into a second cluster
// (plan.Plan.Restored).
package backups
