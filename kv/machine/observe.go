package machine

import (
	"github.com/holdfastdb/holdfast/kv/kvop"
	"github.com/holdfastdb/holdfast/raft"
)

// Observer is notified of what a machine does, so that a test can check each step. It is called on
// the machine's lane, and may call the machine's Group, Applied, Txns, PendingTxns, Locks and
// SeqUnused. It must not change anything, or retain its arguments.
type Observer interface {
	// Loaded reports a state that the machine did not reach by applying entries: its state when the
	// observer was set, or that of an installed snapshot.
	Loaded(m *Machine)
	// Applied reports an entry, directly after it was applied.
	Applied(m *Machine, e *AppliedEntry)
	// Viewed reports that a View was taken.
	Viewed(m *Machine)
	// Listed reports that a cut reads a range from its view v, and adds the writes of the
	// transactions that the entries at the indexes merged have prepared. It is called on the lane
	// that reads the cut.
	Listed(c Cut, v *RangeView, r kvop.Range, merged []uint64)
}

// AppliedEntry is a log entry and its effect.
type AppliedEntry struct {
	Entry *raft.Entry
	// Command is nil if the entry has no command, or got StatusInvalid. Its operations have been
	// evaluated, so a kvop.Expire that changes its key appears as a put.
	Command *Command
	Result  Result
	// Written lists the keys that the entry has put or deleted, in order, possibly with duplicates.
	Written [][]byte
	// Values is parallel to Written, and has what each write has stored. A delete is not Found.
	Values []OpResult
}

// observation is an Observer and its scratch space.
type observation struct {
	Observer
	entry AppliedEntry
}

// Observe sets the machine's observer. Production has none.
func (m *Machine) Observe(o Observer) {
	m.observer = &observation{Observer: o}
	o.Loaded(m)
}

// reportApplied notifies the observer of the entry that was just applied. The written keys come
// from the overlay, which every change of a key passes through.
func (m *Machine) reportApplied(e *raft.Entry, res *Result) {
	applied := &m.observer.entry
	applied.Entry, applied.Result = e, *res
	if e.Kind == raft.EntryNormal && res.Status != StatusInvalid {
		applied.Command = &m.command
	}
	for _, w := range m.store.overlay.writes[m.store.overlay.reported:] {
		applied.Written = append(applied.Written, w.key)
		applied.Values = append(applied.Values, OpResult{Found: w.version != 0, Version: w.version, Value: w.value})
	}
	m.store.overlay.reported = len(m.store.overlay.writes)
	m.observer.Applied(m, applied)
	clear(applied.Written) // release the entry's memory
	clear(applied.Values)
	*applied = AppliedEntry{Written: applied.Written[:0], Values: applied.Values[:0]}
}
