package model

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/holdfastdb/holdfast/checker/verdict"
	"github.com/holdfastdb/holdfast/kv/machine"
	"github.com/holdfastdb/holdfast/raft"
)

// Oracle is the name under which the model reports violations.
const Oracle = "model"

// CounterCommands counts the commands that the model has executed.
const CounterCommands = "model commands executed"

// Config configures a Model.
type Config struct {
	// Keys are the keys whose writes are all recorded. The model also executes the commands for
	// other keys, but does not ask which call they came from.
	Keys []string
	// ExactTimes says that Entry.At is the time of the commit, and not merely some later time.
	ExactTimes bool
	// MaxClockDrift is how much faster than the model's clock any node's clock runs at most, in
	// parts per million.
	MaxClockDrift int64
	// SweepBudget is the number of TTLs and leases that the store can expire in one entry. A Report
	// may show an expired key as not yet deleted only if the partition may have that many.
	SweepBudget int
	// MaxLeases is the size of a partition's table of leases, or 0 if it is never reached.
	MaxLeases int
	// A range delete fails if its keys in a partition exceed DeletedKeyBytes, or if all keys and
	// values of its range exceed DeleteScanBytes. Both are 0 if they are never reached.
	DeletedKeyBytes, DeleteScanBytes int
	// Sessions, if set, lets the model predict when sessions end and when their windows are full.
	// Every entry must then have a Report.
	Sessions SessionLimits
}

// ConfigFor returns the configuration for state machines with these limits. Every entry must then
// have a Report.
func ConfigFor(l *machine.Limits) Config {
	return Config{
		SweepBudget: l.MaxSweep, MaxLeases: l.MaxLeases, DeletedKeyBytes: 2 * l.MaxResult, DeleteScanBytes: 16 * l.MaxResult,
		Sessions: SessionLimits{TTL: l.SessionTTL, Count: l.MaxSessions, Window: l.SessionWindow, Results: l.MaxSavedResults},
	}
}

// Entry is a committed log entry.
type Entry struct {
	raft.Entry
	// Partition is 0 or 1 in an unsharded cluster.
	Partition uint64
	// At is when the entry was first known to be committed.
	At time.Duration
	// Report may be nil.
	Report *Report
}

// Report is what the store made of an entry.
type Report struct {
	Result machine.Result
	// State has all keys after the entry, in ascending order, and their TTLs if HasTTLs is set.
	State   []machine.Pair
	HasTTLs bool
	// Partial is set if the report has no State. Written then lists the keys that the entry has put
	// or deleted.
	Partial bool
	Written []string
}

// Model is the model of one cluster.
type Model struct {
	cfg        Config
	partitions map[uint64]*partition
	// keys has every key that a command has named.
	keys map[string]*key
	// decisions maps each prepared transaction to the decision that committed it.
	decisions map[position]*execution
	// violation is the first violation in the logs. The model stops at that entry.
	violation *verdict.Violation

	calls        []*call
	txns         []Txn
	scans        []Scan
	lists        []List
	rangeDeletes []RangeDelete
	watches      []*Watch
	counts       counts
}

// counts says how much a Model has checked.
type counts struct {
	Commands, Responses, Events, Expiries int64
}

// position identifies a log entry.
type position struct{ partition, index uint64 }

// New returns the model of an empty cluster.
func New(cfg Config) *Model {
	return &Model{cfg: cfg, partitions: map[uint64]*partition{}, keys: map[string]*key{}, decisions: map[position]*execution{}}
}

// Apply executes the next committed entry of a partition. Entries without a command may be left
// out, unless they are the last ones. It returns a violation if the entry's Report contradicts the
// model. The model retains the entry's data.
func (m *Model) Apply(e *Entry) *verdict.Violation {
	if m.violation != nil {
		return nil
	}
	p := m.partition(e.Partition)
	p.noteCommit(e.Index, e.At)
	if e.Kind != raft.EntryNormal {
		return nil
	}
	c, err := machine.DecodeCommand(e.Data)
	if err != nil {
		return nil // Such a command has no effect.
	}
	m.counts.Commands++
	if m.violation = p.apply(e, &c); m.violation == nil && e.Report != nil && !e.Report.Partial {
		m.violation = p.compareState(e)
	}
	if m.violation != nil {
		m.violation.On(p.id, 0)
	}
	return m.violation
}

// Check returns the first violation, or nil. Call it once, after everything has been recorded.
func (m *Model) Check() *verdict.Violation {
	if m.violation != nil {
		return m.violation
	}
	m.narrowTimes()
	for _, check := range []func() *verdict.Violation{
		m.checkAtomicity, m.checkCalls, m.checkTxns, m.checkRangeDeletes, m.checkUnclaimed,
		m.checkScans, m.checkLists, m.checkExpiries, m.checkWatches,
	} {
		if v := check(); v != nil {
			return v
		}
	}
	return nil
}

// AddEvidence counts how much the model has checked.
func (m *Model) AddEvidence(e *verdict.Evidence) {
	e.Add(CounterCommands, m.counts.Commands)
	e.Add("model responses checked", m.counts.Responses)
	e.Add("model watch events checked", m.counts.Events)
	e.Add("model keys expired", m.counts.Expiries)
}

// Stopped reports whether Apply has returned a violation.
func (m *Model) Stopped() bool { return m.violation != nil }

func (m *Model) partition(id uint64) *partition {
	id = max(id, 1)
	if m.partitions[id] == nil {
		m.partitions[id] = newPartition(m, id)
	}
	return m.partitions[id]
}

// sortedPartitions returns the partitions in a fixed order, so that verdicts are repeatable.
func (m *Model) sortedPartitions() []*partition {
	return slices.SortedFunc(maps.Values(m.partitions), func(a, b *partition) int { return cmp.Compare(a.id, b.id) })
}

// keysWithPrefix returns the known keys that begin with prefix, in ascending order.
func (m *Model) keysWithPrefix(prefix string) (keys []*key) {
	for name, k := range m.keys {
		if len(name) >= len(prefix) && name[:len(prefix)] == prefix {
			keys = append(keys, k)
		}
	}
	slices.SortFunc(keys, func(a, b *key) int { return cmp.Compare(a.name, b.name) })
	return keys
}

// key returns a key, which has no partition and no changes if no command has named it.
func (m *Model) key(name string) *key {
	if k := m.keys[name]; k != nil {
		return k
	}
	return newKey(name, nil)
}

func violationf(aspect, format string, args ...any) *verdict.Violation {
	return verdict.Violationf(Oracle, aspect, format, args...)
}
