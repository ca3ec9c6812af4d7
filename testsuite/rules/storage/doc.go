// Package storage checks the rules of the log, the engine and Raft snapshots.
package storage
