package front

import (
	"github.com/holdfastdb/holdfast/kv/limit"
	"github.com/holdfastdb/holdfast/kv/txn"
)

// Limits bound what a node returns to clients and keeps for them. All must be positive.
type Limits struct {
	// PagePairs and PageBytes limit one page of a scan. The last pair of a page may take it beyond
	// PageBytes.
	PagePairs, PageBytes int
	// Watches limits the watch requests that a node keeps.
	Watches int
	// WatchCredit limits the bytes of changes that one watch request can receive.
	WatchCredit int
	// Snapshots is the number of cluster snapshots that a node keeps.
	Snapshots int
	// RangeReads limits the range reads that wait for their response, and KeptCuts those whose cut
	// the node keeps for further pages.
	RangeReads, KeptCuts int
	// RecentWriteBytes limits the keys that a partition remembers in order to validate range reads.
	RecentWriteBytes int
	// HistoryIndexBytes limits what the node remembers for the watches of keyspaces that catch up.
	HistoryIndexBytes int
	// Observer is notified when a limit is reached. It may be nil.
	Observer limit.Observer
}

// DefaultLimits returns the limits of production.
func DefaultLimits() Limits {
	return Limits{
		PagePairs: 1000, PageBytes: 1 << 20, Watches: 1 << 17, WatchCredit: 1 << 20, Snapshots: MaxSnapshots,
		RangeReads: 1 << 13, KeptCuts: 256, RecentWriteBytes: 256 << 10, HistoryIndexBytes: 32 << 20,
	}
}

// Usage measures what the node's coordinators hold (see txn.Manager.Usage).
func (t *Transactions) Usage() (txn.Usage, error) { return t.manager.Usage() }
