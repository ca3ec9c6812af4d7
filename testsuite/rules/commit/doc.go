// Package commit checks the rules of two-phase commit and cluster snapshots.
package commit
