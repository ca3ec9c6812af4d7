package machine

import (
	"fmt"
	"math"

	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/raft"
)

// Machine is the state machine of one replica of one partition. It is not safe for concurrent use:
// it belongs to one lane (env.LaneApply). A View, an Export or a Stage shares only the engine with
// the machine, and may be used on another lane.
type Machine struct {
	state
	engine env.Engine
	owner  raft.ReplicaID
	// failed is the fatal error of an earlier call, which all later calls return.
	failed error

	// installed is the mark of the last Raft snapshot that was installed. Its Index is 0 if there
	// was none.
	installed raft.Mark
	// stage is the most recent Stage, which may have ended.
	stage *Stage
	// journal records the changes that the log does not reveal.
	journal journal
	// cache is nil unless UseCache was called. keepWritten is set by KeepWritten.
	cache       env.RowCache
	keepWritten bool
	// observer is nil in production.
	observer *observation

	// command is the command that is being applied. Its Ops are reused between entries.
	command Command
}

// Open returns the machine of a group, loading its state from the engine. If the engine has no such
// state, the machine starts at index 0.
//
// owner is the replica's ID, and must not be 0. State that belongs to another replica of the group
// is deleted (MACH-12), and state without an owner is adopted. Open fails if the engine fails, if
// the state is damaged (ErrDamaged), or if a newer version of the program wrote it.
func Open(group raft.GroupID, owner raft.ReplicaID, engine env.Engine, limits Limits) (*Machine, error) {
	if err := limits.check(); err != nil {
		return nil, err
	}
	if group == 0 || group == math.MaxUint64 {
		return nil, fmt.Errorf("machine: %d is not a valid group", group)
	}
	if owner == 0 {
		return nil, fmt.Errorf("machine: partition %d: 0 is not a valid replica ID", group)
	}
	m := &Machine{engine: engine, owner: owner}
	if err := m.load(group, &limits); err != nil {
		return nil, err
	}
	return m, nil
}

// load reads the state from the engine. It changes the machine only if it succeeds.
func (m *Machine) load(group raft.GroupID, limits *Limits) error {
	failed := func(err error) error { return fmt.Errorf("machine: open partition %d: %w", group, err) }
	record, err := claimState(m.engine, group, m.owner)
	if err != nil {
		return failed(err)
	}
	loaded, err := loadState(m.engine, layout{group, record.image}, limits)
	if err != nil {
		return failed(err)
	}
	head, err := readJournalHead(m.engine, loaded.store.keys)
	if err != nil {
		return failed(err)
	}
	if index := loaded.store.meta.index; index < record.installed.Index {
		return failed(damagef("the state is at entry %d, but a snapshot of entry %d was installed", index, record.installed.Index))
	}
	m.state, m.installed, m.journal = loaded, record.installed, journal{journalHead: head}
	return nil
}

// Group returns the machine's partition.
func (m *Machine) Group() raft.GroupID { return m.store.keys.group }

// Owner returns the ID of the machine's replica.
func (m *Machine) Owner() raft.ReplicaID { return m.owner }

// Limits returns the machine's limits.
func (m *Machine) Limits() Limits { return *m.limits }

// UseCache makes the machine keep rows in a cache from now on.
func (m *Machine) UseCache(c env.RowCache) {
	m.cache = c
	m.useCache(c)
}

// KeepWritten sets whether Apply adds the rows that it writes to the cache. That is worth the
// memory only on a replica that is likely to serve reads.
func (m *Machine) KeepWritten(keep bool) { m.keepWritten = keep }

// Flush makes everything that was applied durable. It may run concurrently with Apply.
func (m *Machine) Flush() error { return m.engine.Flush() }

// Failed returns the machine's fatal error, or nil. It must be called on the machine's lane.
func (m *Machine) Failed() error { return m.failed }

// fail records err as the machine's fatal error.
func (m *Machine) fail(err error) error {
	m.failed = fmt.Errorf("machine: partition %d stopped after entry %d: %w", m.Group(), m.store.meta.index, err)
	return m.failed
}
