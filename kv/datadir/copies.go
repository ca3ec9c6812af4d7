package datadir

import "slices"

// Relation is the result of comparing a process that claims to be a peer with the newest known run
// of that peer.
type Relation uint8

const (
	// Successor means that the process is the known run or a later one.
	Successor Relation = iota
	// Unclear means that the process's history does not reach back to the known run, or is a
	// different history.
	Unclear
	// Forked means that the process's data is a copy that was made before the known run.
	Forked
	// Outdated means that the process's log lacks entries that were durable in the known run.
	Outdated
)

// IsCopy reports whether the process is certainly not the peer.
func (r Relation) IsCopy() bool { return r == Forked || r == Outdated }

// CompareRuns compares the current run of a process with the newest known run of its node. past are
// the IDs of the process's earlier runs.
func CompareRuns(known *PeerRun, current Run, past []uint64) Relation {
	switch {
	case current.ID == known.ID:
		return Successor
	case current.Durable < known.Durable:
		return Outdated
	case current.History != known.History:
		return Unclear
	case slices.Contains(past, known.ID):
		return Successor
	case current.Number > known.Number+uint64(len(past)):
		return Unclear
	}
	return Forked
}
