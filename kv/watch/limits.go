package watch

import "github.com/holdfastdb/holdfast/kv/limit"

// Limits bound the memory and the work of a Hub. All must be positive.
type Limits struct {
	// HistoryEntries bounds the entries in the history, and HistoryBytes the size of their changes.
	// The second bound is needed because a command that deletes a missing key may also put large
	// values.
	HistoryEntries, HistoryBytes int
	// ReadBytes bounds the log entries that are decoded at once.
	ReadBytes int
	// DiskWatches bounds the watches that one job serves from disk, and so the memory for their
	// changes.
	DiskWatches int
	// Observer is notified when a limit is reached. It may be nil.
	Observer limit.Observer
}

// DefaultLimits returns the limits of production.
func DefaultLimits() Limits {
	return Limits{HistoryEntries: 1 << 16, HistoryBytes: 4 << 20, ReadBytes: 256 << 10, DiskWatches: 64}
}

// Usage is what a Hub holds.
type Usage struct {
	Watches int
	// HistoryBytes is the size of the keys and values in the history.
	HistoryEntries, HistoryBytes int
}

// Usage measures what the Hub holds, without relying on its running totals. It is meant for tests.
func (h *Hub) Usage() Usage {
	u := Usage{Watches: len(h.live.all) + len(h.lagging), HistoryEntries: len(h.history.effects)}
	if h.catchUp != nil {
		u.Watches += len(h.catchUp.watches)
	}
	for _, e := range h.history.effects {
		for i := range e.Changes {
			u.HistoryBytes += len(e.Changes[i].Key) + len(e.Changes[i].Value)
		}
	}
	return u
}
