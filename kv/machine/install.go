package machine

import (
	"bytes"
	"errors"
	"fmt"

	"github.com/holdfastdb/holdfast/raft"
)

// ErrSnapshotStale is returned by Install for a snapshot that is not ahead of the machine
// (SNAP-03).
var ErrSnapshotStale = errors.New("machine: the snapshot is not ahead of what is applied")

// Installed returns the mark of the newest installed snapshot. It is durable here before the log
// has it: after a crash the log may need to be repaired.
func (m *Machine) Installed() (raft.Mark, bool) {
	return m.installed, m.installed.Index != 0
}

// Install replaces the machine's state by the staged snapshot, whose mark is the new start of the
// log. It must be called on the machine's lane while no call of the stage is in progress. When it
// returns nil the new state is durable, and the log may be told (SNAP-11, SNAP-12). A crash leaves
// the old state or the new one (MACH-10).
//
// A snapshot that is incomplete, corrupt, not the mark's or not ahead (ErrSnapshotStale) is refused
// without any change. An error of the engine is final.
func (m *Machine) Install(s *Stage, mark raft.Mark) error {
	if m.failed != nil {
		return m.failed
	}
	next, err := m.checkStaged(s, &mark)
	if err != nil {
		return fmt.Errorf("machine: partition %d: install the snapshot at entry %d: %w", m.keys.group, mark.Index, err)
	}
	if err := m.swap(s, &mark); err != nil {
		return m.fail(fmt.Errorf("install the snapshot at entry %d: %w", mark.Index, err))
	}
	s.ended = true
	m.stage, m.keys = nil, next.keys
	if m.cache != nil {
		m.rows = m.cache.View()
	}
	m.installed = raft.Mark{Index: mark.Index, Term: mark.Term, Config: bytes.Clone(mark.Config)}
	m.meta, m.feature, m.restore, m.sessions = next.meta, next.feature, next.restore, next.sessions
	next.txns.ended = m.txns.ended + 1
	m.leases, m.txns, m.erased = next.leases, next.txns, next.erased
	if m.observer != nil {
		m.observer.Loaded(m)
	}
	return nil
}

// checkStaged returns a machine with the staged state, or why that cannot be installed.
func (m *Machine) checkStaged(s *Stage, mark *raft.Mark) (*Machine, error) {
	switch {
	case mark.Index <= m.meta.index:
		return nil, fmt.Errorf("entry %d is applied: %w", m.meta.index, ErrSnapshotStale)
	case s != m.stage || s.ended:
		return nil, errStageEnded
	case s.failed != nil:
		return nil, s.failed
	case !s.at.final:
		return nil, fmt.Errorf("only %d of its pairs are staged", s.at.pairs)
	case s.at.id.Index != mark.Index || s.at.id.Term != mark.Term:
		return nil, fmt.Errorf("the mark has term %d, but staged is the state at entry %d of term %d",
			mark.Term, s.at.id.Index, s.at.id.Term)
	case mark.Term < m.meta.term:
		return nil, fmt.Errorf("it has term %d, but the applied entry %d has term %d", mark.Term, m.meta.index, m.meta.term)
	}
	next := newMachine(s.keys, m.engine, m.limits)
	if err := next.load(); err != nil {
		return nil, err
	}
	if is := next.meta; (StageID{is.index, is.term, is.hash}) != s.at.id {
		return nil, fmt.Errorf("it is the state at entry %d of term %d with hash %#x, not %+v", is.index, is.term, is.hash, s.at.id)
	}
	return next, nil
}

// swap makes the staged image the current one and deletes the other, in one batch. The flush before
// it ensures that the disk has room for the whole snapshot; the one after it makes the swap
// durable.
func (m *Machine) swap(s *Stage, mark *raft.Mark) error {
	if err := m.engine.Flush(); err != nil {
		return err
	}
	b := m.engine.NewBatch()
	b.Set(m.keys.own(kindLive), (&live{owner: m.owner, image: s.keys.image, installed: *mark}).append(nil))
	b.DeleteRange(m.keys.bounds())
	b.Delete(m.keys.own(kindStage))
	if err := m.engine.Apply(b); err != nil {
		return err
	}
	return m.engine.Flush()
}
