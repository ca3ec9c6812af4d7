package machine

import (
	"bytes"
	"errors"
	"fmt"

	"github.com/holdfastdb/holdfast/raft"
)

// ErrSnapshotStale is returned by Install for a Raft snapshot that is not ahead of the applied
// index (mutant SNAP-03).
var ErrSnapshotStale = errors.New("machine: the snapshot is not ahead of what is applied")

// Installed returns the mark (index, term and configuration) of the last Raft snapshot that was
// installed, if any. The mark becomes durable in the engine before it does in the Raft log, so the
// log may have to be repaired after a crash.
func (m *Machine) Installed() (raft.Mark, bool) {
	return m.installed, m.installed.Index != 0
}

// Install replaces the machine's state with the staged Raft snapshot, whose mark becomes the new
// start of the log. It must be called on the machine's lane, while no call on the stage is in
// progress. Once it returns nil the new state is durable, and only then may the log move to the
// mark (mutants SNAP-11 and SNAP-12). A crash leaves either the old state or the new one (MACH-10).
//
// Install changes nothing and returns an error if the snapshot is incomplete or corrupt, does not
// match the mark, or is not ahead of the applied index (ErrSnapshotStale). An error of the engine
// is fatal.
func (m *Machine) Install(s *Stage, mark raft.Mark) error {
	if m.failed != nil {
		return m.failed
	}
	next, err := m.loadStaged(s, &mark)
	if err != nil {
		return fmt.Errorf("machine: partition %d: install the snapshot at entry %d: %w", m.Group(), mark.Index, err)
	}
	if err := m.swapImages(s, &mark); err != nil {
		return m.fail(fmt.Errorf("install the snapshot at entry %d: %w", mark.Index, err))
	}
	s.ended = true
	next.participant.ended = m.participant.ended + 1 // any key lock may have been released
	if m.cache != nil {
		next.useCache(m.cache)
	}
	m.state, m.stage = next, nil
	m.journal = journal{}
	m.installed = raft.Mark{Index: mark.Index, Term: mark.Term, Config: bytes.Clone(mark.Config)}
	if m.observer != nil {
		m.observer.Loaded(m)
	}
	return nil
}

// loadStaged loads the staged state, or returns the reason why it cannot be installed.
func (m *Machine) loadStaged(s *Stage, mark *raft.Mark) (state, error) {
	switch {
	case mark.Index <= m.store.meta.index:
		return state{}, fmt.Errorf("entry %d is already applied: %w", m.store.meta.index, ErrSnapshotStale)
	case s != m.stage || s.ended:
		return state{}, errStageEnded
	case s.failed != nil:
		return state{}, s.failed
	case !s.progress.final:
		return state{}, fmt.Errorf("only %d of its pairs are staged", s.progress.pairs)
	case s.progress.id.Index != mark.Index || s.progress.id.Term != mark.Term:
		return state{}, fmt.Errorf("the mark has term %d, but the staged state is at entry %d of term %d",
			mark.Term, s.progress.id.Index, s.progress.id.Term)
	case mark.Term < m.store.meta.term:
		return state{}, fmt.Errorf("the mark has term %d, but the applied entry %d has term %d", mark.Term, m.store.meta.index, m.store.meta.term)
	}
	next, err := loadState(m.engine, s.keys, m.limits)
	if err != nil {
		return state{}, err
	}
	if at := next.store.meta; (StageID{at.index, at.term, at.hash}) != s.progress.id {
		return state{}, fmt.Errorf("the staged state is at entry %d of term %d with hash %#x, not %+v", at.index, at.term, at.hash, s.progress.id)
	}
	return next, nil
}

// swapImages makes the staged image the current one and deletes the old image, in one batch. The
// flush before the batch ensures that the disk has room for the whole snapshot, and the flush after
// it makes the swap durable.
func (m *Machine) swapImages(s *Stage, mark *raft.Mark) error {
	if err := m.engine.Flush(); err != nil {
		return err
	}
	b := m.engine.NewBatch()
	b.Set(m.store.keys.outside(kindOwner), (&ownerRecord{owner: m.owner, image: s.keys.image, installed: *mark}).append(nil))
	b.DeleteRange(m.store.keys.bounds())
	b.Delete(m.store.keys.outside(kindStage))
	b.DeleteRange(m.store.keys.outside(kindJournal), m.store.keys.outside(kindJournal+1))
	if err := m.engine.Apply(b); err != nil {
		return err
	}
	return m.engine.Flush()
}
