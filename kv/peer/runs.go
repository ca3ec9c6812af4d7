package peer

import (
	"slices"

	"github.com/holdfastdb/holdfast/kv/datadir"
	"github.com/holdfastdb/holdfast/kv/kvpb"
)

// relation is the result of comparing a process that claims to be a peer with the newest known run
// of that peer.
type relation uint8

const (
	// successor means that the process is the known run or a later one.
	successor relation = iota
	// unclear means that the process's history does not reach back to the known run, or is a
	// different history.
	unclear
	// forked means that the process's data is a copy that was made before the known run.
	forked
	// outdated means that the process's log lacks entries that were durable in the known run.
	outdated
)

// isCopy reports whether the process is certainly not the peer.
func (r relation) isCopy() bool { return r == forked || r == outdated }

// compareRuns compares the current run of a process with the newest known run of its node. past are
// the IDs of the process's earlier runs.
func compareRuns(known *datadir.PeerRun, current *kvpb.Run, past []uint64) relation {
	switch {
	case current.Id == known.ID:
		return successor
	case current.Durable < known.Durable:
		return outdated
	case current.History != known.History:
		return unclear
	case slices.Contains(past, known.ID):
		return successor
	case current.Number > known.Number+uint64(len(past)):
		return unclear
	}
	return forked
}
