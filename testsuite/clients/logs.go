package clients

import (
	"bytes"
	"sync"
	"time"

	"github.com/holdfastdb/holdfast/kv/kvop"
	"github.com/holdfastdb/holdfast/kv/machine"
	"github.com/holdfastdb/holdfast/kv/placement"
	"github.com/holdfastdb/holdfast/raft"
	"github.com/holdfastdb/holdfast/testsuite/sim/model"
)

// Logs collects the committed entries of all partitions for the sequential model. It observes state
// machines, and keeps the first application of each entry. It is safe for concurrent use.
type Logs struct {
	limits machine.Limits

	mu      sync.Mutex
	applied map[raft.GroupID]uint64
	entries []appliedEntry
}

// appliedEntry is an entry that was committed no later than at.
type appliedEntry struct {
	model.Entry
	at time.Time
}

var _ machine.Observer = (*Logs)(nil)

// NewLogs returns the empty logs of state machines with these limits.
func NewLogs(limits machine.Limits) *Logs {
	return &Logs{limits: limits, applied: map[raft.GroupID]uint64{}}
}

// Applied implements machine.Observer.
func (l *Logs) Applied(m *machine.Machine, e *machine.AppliedEntry) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if m.Group() == placement.MetaGroup || e.Entry.Index != l.applied[m.Group()]+1 {
		return
	}
	l.applied[m.Group()]++
	entry, report := *e.Entry, &model.Report{Result: e.Result, Partial: true}
	entry.Data, report.Result.Ops = bytes.Clone(entry.Data), nil
	for _, op := range e.Result.Ops {
		op.Value = bytes.Clone(op.Value)
		report.Result.Ops = append(report.Result.Ops, op)
	}
	for _, key := range e.Written {
		report.Written = append(report.Written, string(key))
	}
	l.entries = append(l.entries, appliedEntry{model.Entry{Entry: entry, Partition: uint64(m.Group()), Report: report}, time.Now()})
}

// Loaded implements machine.Observer. A snapshot has only entries that were applied before.
func (*Logs) Loaded(*machine.Machine) {}

// Viewed implements machine.Observer.
func (*Logs) Viewed(*machine.Machine) {}

// Listed implements machine.Observer.
func (*Logs) Listed(machine.Cut, *machine.RangeView, kvop.Range, []uint64) {}

// collected returns the entries so far, each partition's in log order.
func (l *Logs) collected() []appliedEntry {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.entries
}
