package machine

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"slices"

	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/feature"
	"github.com/holdfastdb/holdfast/raft"
)

// Machine is the state machine of one replica of one partition. It is not safe for concurrent use:
// it belongs to one lane (env.LaneApply). Its Export and Stage only share the engine with it.
type Machine struct {
	keys   layout
	engine env.Engine
	limits Limits
	failed error // a final error of an earlier call

	meta     meta
	feature  levelState
	restore  restore
	sessions table
	leases   leases
	txns     txns
	owner    raft.ReplicaID
	// installed is the mark of the newest installed snapshot; its Index is 0 without one.
	installed raft.Mark
	// stage is the newest stage, which may have ended.
	stage *Stage
	// cache is nil without one; rows are those of the current image.
	cache env.RowCache
	rows  env.RowView
	// erased: see Erased.
	erased uint64
	// keepWritten: see KeepWritten.
	keepWritten bool
	// observer is nil in production.
	observer *observation

	// The rest is scratch space of Apply.
	batch    env.Batch
	overlay  overlay
	expiries map[string]expiry // those that the batch writes
	chain    chain
	command  Command
	results  []OpResult // unused rest of the current block of results
	missed   bool       // an operation of the command erased nothing, or made a sum
	gone     []Change   // what the command let expire
	dirty    []*session // in order of their first change
	separate []separateResult
	keyBuf   []byte
	valBuf   []byte
	// produced: see Produced. blockBytes is its sum since results was last released.
	produced, blockBytes int

	// transient has the absent keys that the command writes and then erases.
	transient map[string]bool
}

// separateResult is a saved result whose encoding is released after Apply.
type separateResult struct {
	s   *session
	seq uint64
}

// Open returns the machine of a group with its state in the engine, at index 0 if there is none.
// owner is the replica's id, not 0: the state of another replica of the group is deleted (MACH-12),
// one without an owner adopted. It fails if the engine does, if the state is damaged (ErrDamaged),
// or if a newer version wrote it.
func Open(group raft.GroupID, owner raft.ReplicaID, engine env.Engine, limits Limits) (*Machine, error) {
	if err := limits.check(); err != nil {
		return nil, err
	}
	if group == 0 || group == math.MaxUint64 {
		return nil, fmt.Errorf("machine: %d is no valid group", group)
	}
	if owner == 0 {
		return nil, fmt.Errorf("machine: partition %d: 0 is no valid replica id", group)
	}
	m := newMachine(layout{group: group}, engine, limits)
	m.owner = owner
	if err := m.openLive(); err != nil {
		return nil, fmt.Errorf("machine: open partition %d: %w", group, err)
	}
	if err := m.load(); err != nil {
		return nil, fmt.Errorf("machine: open partition %d: %w", group, err)
	}
	if m.meta.index < m.installed.Index {
		return nil, fmt.Errorf("machine: open partition %d: %w", group, damagef(
			"the state is that of entry %d, but a snapshot of entry %d was installed", m.meta.index, m.installed.Index))
	}
	return m, nil
}

func newMachine(keys layout, engine env.Engine, limits Limits) *Machine {
	return &Machine{
		keys:     keys,
		engine:   engine,
		limits:   limits,
		feature:  levelState{level: feature.LevelFirst},
		sessions: table{byID: make(map[uint64]*session)},
		overlay:  overlay{newest: make(map[uint64]int32)},
		expiries: map[string]expiry{},
	}
}

// load reads everything but data from the image.
func (m *Machine) load() error {
	if err := m.loadMeta(); err != nil {
		return err
	}
	m.erased = m.meta.index
	return errors.Join(m.loadSessions(), m.loadLeases(), m.loadTxns())
}

func (m *Machine) loadMeta() error {
	format, hasFormat, err := m.engine.Get(m.keys.key(nil, kindFormat))
	if err != nil {
		return fmt.Errorf("read the format version: %w", err)
	}
	record, hasMeta, err := m.engine.Get(m.keys.key(nil, kindMeta))
	if err != nil {
		return fmt.Errorf("read the applied index: %w", err)
	}
	if !hasFormat && !hasMeta {
		return nil
	}
	if !hasFormat || !hasMeta {
		return damagef("either format version or applied index is missing: the data is damaged; " +
			"remove this replica's data, and its group rebuilds it")
	}
	if m.feature, err = decodeFeature(format, m.limits.MaxLevel); err != nil {
		return err
	}
	m.meta, err = decodeMeta(record)
	if err != nil {
		return damagef("the applied index's record is damaged: %w", err)
	}
	m.restore, err = readRestore(m.engine, m.keys)
	return err
}

func (m *Machine) loadSessions() error {
	var all []*session
	var damaged error
	prefix := m.keys.key(nil, kindSession)
	err := m.engine.Scan(prefix, m.keys.key(nil, kindSession+1), func(key, value []byte) bool {
		if len(key) != len(prefix)+8 {
			damaged = damagef("session key % x is damaged", key)
			return false
		}
		id := binary.BigEndian.Uint64(key[len(prefix):])
		s, err := decodeSession(id, value)
		if err != nil {
			damaged = damagef("the record of session %d is damaged: %w", id, err)
			return false
		}
		all = append(all, s)
		return true
	})
	if err = errors.Join(err, damaged); err != nil {
		return fmt.Errorf("read the sessions: %w", err)
	}
	slices.SortFunc(all, func(a, b *session) int { return cmp.Compare(a.lastIndex, b.lastIndex) })
	for _, s := range all {
		m.sessions.add(s)
	}
	return nil
}

// Applied returns index and term of the last applied entry, 0 before the first.
func (m *Machine) Applied() (index, term uint64) { return m.meta.index, m.meta.term }

// Hash returns the state hash at the applied index: equal on all replicas that applied the same
// entries (MACH-8).
func (m *Machine) Hash() uint64 { return m.meta.hash }

// LogTime returns the highest time of an applied command, in nanoseconds since the Unix epoch.
func (m *Machine) LogTime() int64 { return m.meta.logTime }

// Sessions returns the number of open sessions.
func (m *Machine) Sessions() int { return len(m.sessions.byID) }

// Limits returns the machine's limits.
func (m *Machine) Limits() Limits { return m.limits }

// Owner returns the id of the machine's replica.
func (m *Machine) Owner() raft.ReplicaID { return m.owner }

// Get reads key at the applied index. After a final error it returns that: engine and machine may
// disagree (READ-11). During a restore it returns ErrRestoring.
func (m *Machine) Get(key []byte) (OpResult, error) {
	if err := m.readable(); err != nil {
		return OpResult{}, err
	}
	return m.fetch(nil, key)
}

// Erased returns an index behind which no key was erased. After a start it is the applied one.
func (m *Machine) Erased() uint64 { return m.erased }

// UseCache keeps rows in a cache from now on.
func (m *Machine) UseCache(c env.RowCache) { m.cache, m.rows = c, c.View() }

// KeepWritten says whether what Apply writes is likely to be read here, and worth memory.
func (m *Machine) KeepWritten(keep bool) { m.keepWritten = keep }

// fetch reads key as it is before the current batch. keyBuf is scratch space, nil for none.
func (m *Machine) fetch(keyBuf, key []byte) (OpResult, error) {
	if m.rows != nil {
		if version, value, found := m.rows.Get(key); found {
			return OpResult{Found: true, Version: version, Value: value}, nil
		}
	}
	if keyBuf == nil {
		keyBuf = make([]byte, 0, len(key)+prefixLen+1)
	}
	record, found, err := m.engine.Get(m.keys.data(keyBuf[:0], key))
	if err != nil {
		return OpResult{}, fmt.Errorf("machine: partition %d: read key %q: %w", m.keys.group, key, err)
	}
	if !found {
		return OpResult{}, nil
	}
	version, value, err := decodeValue(record)
	if err != nil {
		return OpResult{}, fmt.Errorf("machine: partition %d: %w", m.keys.group, damagef("key %q is damaged: %w", key, err))
	}
	if m.rows != nil {
		m.rows.Set(key, version, value)
	}
	return OpResult{Found: true, Version: version, Value: value}, nil
}

// Flush makes everything applied durable. It may run beside Apply.
func (m *Machine) Flush() error { return m.engine.Flush() }

// Failed returns the machine's final error, or nil. It must be called on the machine's lane.
func (m *Machine) Failed() error { return m.failed }

// Failed returns the stage's final error, or nil.
func (s *Stage) Failed() error { return s.failed }
