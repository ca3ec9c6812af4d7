// Package feature lists the feature levels. A feature level says which commands a Raft group
// supports, and what they do. All replicas change their level at the same log entry (MACH-13), so
// different releases of the program always compute the same state. A new command, or a new meaning
// of an existing command, requires a new level.
package feature
