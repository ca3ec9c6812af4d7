package machine

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"

	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/raft/canon"
)

// StageID identifies the state in a Raft snapshot. All replicas of a group export the same state at
// the same log position.
type StageID struct{ Index, Term, Hash uint64 }

// stageRecordVersion is the format version of a stageRecord.
const stageRecordVersion = 1

// stageRecord says how much of a Raft snapshot has been staged (kindStage). It is written in the
// same batch as the pairs that it counts (MACH-11).
type stageRecord struct {
	id     StageID
	image  byte
	final  bool   // the last chunk has been written
	chunks uint64 // written so far
	bytes  uint64 // of keys and values
	last   []byte // image key of the last pair
	tally
	// versions is the versionState of the staged state, which later pairs are checked against. It
	// is not encoded in this record, because it is one of the staged pairs.
	versions versionState
}

func (p *stageRecord) append(dst []byte) []byte {
	dst = append(dst, stageRecordVersion, p.image, 0)
	if p.final {
		dst[len(dst)-1] = 1
	}
	dst = binary.AppendUvarint(dst, p.id.Index)
	dst = binary.AppendUvarint(dst, p.id.Term)
	dst = binary.BigEndian.AppendUint64(dst, p.id.Hash)
	dst = binary.AppendUvarint(dst, p.chunks)
	dst = binary.AppendUvarint(dst, p.pairs)
	dst = binary.AppendUvarint(dst, p.bytes)
	dst = binary.BigEndian.AppendUint64(dst, p.sum)
	return canon.AppendString(dst, p.last)
}

func decodeStageRecord(b []byte) (stageRecord, error) {
	r := canon.NewReader(b)
	if v := r.Byte(); r.Err() == nil && v != stageRecordVersion {
		return stageRecord{}, errVersion
	}
	p := stageRecord{image: r.Byte(), final: r.Byte() == 1}
	p.id = StageID{Index: r.Uvarint(), Term: r.Uvarint(), Hash: r.Uint64(binary.BigEndian)}
	p.chunks = r.Uvarint()
	p.pairs, p.bytes, p.sum = r.Uvarint(), r.Uvarint(), r.Uint64(binary.BigEndian)
	p.last = bytes.Clone(readBytes(&r))
	if err := r.Done(); err != nil {
		return stageRecord{}, err
	}
	return p, nil
}

// Stage receives a Raft snapshot. It writes the snapshot's chunks into the spare image, where they
// have no effect until Machine.Install. Write and Abort may run on another lane than the machine's
// (env.LaneSnapshot), one call at a time. They never write an engine key that Apply writes.
type Stage struct {
	keys     layout // the spare image
	engine   env.Engine
	progress stageRecord
	failed   error // a fatal error of the engine
	ended    bool  // installed, aborted, or replaced by another stage
	keyBuf   []byte
	scratch  []byte
}

var errStageEnded = errors.New("the stage has been installed, aborted or replaced by another")

// Stage starts to receive a Raft snapshot, or resumes it if the engine has a part of the same
// snapshot, even from before a restart. A part of any other snapshot is deleted. Stage must be
// called on the machine's lane. It ends the previous stage, which must have no call in progress.
func (m *Machine) Stage(id StageID) (*Stage, error) {
	if m.failed != nil {
		return nil, m.failed
	}
	s := &Stage{keys: m.store.keys.other(), engine: m.engine}
	record, found, err := m.engine.Get(m.store.keys.outside(kindStage))
	if err != nil {
		return nil, fmt.Errorf("machine: partition %d: look for a staged snapshot: %w", m.Group(), err)
	}
	if found {
		// If a record is unreadable, the transfer restarts from the beginning.
		s.progress, _ = decodeStageRecord(record)
		if s.progress.versions, err = readVersionState(m.engine, s.keys); err != nil {
			s.progress = stageRecord{}
		}
	}
	if s.progress.id != id || s.progress.image != s.keys.image || s.progress.chunks == 0 {
		s.progress = stageRecord{id: id, image: s.keys.image}
		b := m.engine.NewBatch()
		b.DeleteRange(s.keys.bounds())
		b.Set(s.keys.outside(kindStage), s.progress.append(nil))
		if err := m.engine.Apply(b); err != nil {
			return nil, m.fail(fmt.Errorf("begin to stage a snapshot: %w", err))
		}
	}
	if m.stage != nil {
		m.stage.ended = true
	}
	m.stage = s
	return s, nil
}

// LeftoverStage returns the stage that an earlier process left in the engine, or nil if there is
// none. It must be called before Stage. The result can only be aborted; Stage resumes the transfer.
func (m *Machine) LeftoverStage() (*Stage, error) {
	_, found, err := m.engine.Get(m.store.keys.outside(kindStage))
	if err != nil {
		return nil, fmt.Errorf("machine: partition %d: look for a staged snapshot: %w", m.Group(), err)
	}
	if found {
		m.stage = &Stage{keys: m.store.keys.other(), engine: m.engine}
	}
	return m.stage, nil
}

// ID identifies the staged state.
func (s *Stage) ID() StageID { return s.progress.id }

// Next returns where the transfer resumes: the number of the next chunk, counted from 0, the last
// key before that chunk (the argument for Export.Read), and the running checksum of the staged
// pairs.
func (s *Stage) Next() (number uint64, after []byte, sum uint64) {
	return s.progress.chunks, s.progress.last, s.progress.sum
}

// Progress returns the number and the total size of the staged pairs.
func (s *Stage) Progress() (pairs, bytes uint64) { return s.progress.pairs, s.progress.bytes }

// Failed returns the stage's fatal error, or nil.
func (s *Stage) Failed() error { return s.failed }

// Complete reports whether the last chunk was written.
func (s *Stage) Complete() bool { return s.progress.final }

// Write stages a chunk, whose number must be the next one. For a malformed or unexpected chunk it
// returns an error and changes nothing. An error of the engine is fatal.
func (s *Stage) Write(number uint64, data []byte) error {
	if err := s.write(number, data); err != nil {
		return fmt.Errorf("machine: partition %d: stage chunk %d of the snapshot at entry %d: %w",
			s.keys.group, number, s.progress.id.Index, err)
	}
	return nil
}

func (s *Stage) write(number uint64, data []byte) error {
	switch {
	case s.failed != nil:
		return s.failed
	case s.ended:
		return errStageEnded
	case s.progress.final:
		return errors.New("the last chunk has already been written")
	case number != s.progress.chunks:
		return fmt.Errorf("chunk %d is the next one", s.progress.chunks)
	}
	c, err := decodeChunk(data)
	if err != nil {
		return err
	}
	if c.before != s.progress.tally {
		return fmt.Errorf("the chunk follows %d pairs with sum %#x, but the stage has %d pairs with sum %#x",
			c.before.pairs, c.before.sum, s.progress.pairs, s.progress.sum)
	}
	b := s.engine.NewBatch()
	next, err := s.fill(b, &c)
	if err != nil {
		return err
	}
	b.Set(s.keys.outside(kindStage), next.append(nil))
	if err := s.engine.Apply(b); err != nil {
		s.failed = err
		return err
	}
	s.progress = next
	return nil
}

// fill checks the chunk's pairs, adds them to the batch, and returns the resulting progress.
func (s *Stage) fill(b env.Batch, c *chunk) (stageRecord, error) {
	next := s.progress
	next.chunks++
	next.final = c.final
	r := canon.NewReader(c.body)
	for n := range c.pairs {
		key, value := readBytes(&r), readBytes(&r)
		if r.Err() != nil {
			return next, fmt.Errorf("pair %d: %w", n, errChunkShort)
		}
		if err := s.checkPair(&next, key, value); err != nil {
			return next, fmt.Errorf("pair %d: %w", n, err)
		}
		s.keyBuf = append(s.keys.key(s.keyBuf[:0], key[0]), key[1:]...)
		b.Set(s.keyBuf, value)
		s.scratch = next.add(s.scratch, key, value)
		next.bytes += uint64(len(key) + len(value))
		next.last = key
	}
	switch {
	case len(r.Rest()) != 0:
		return next, errors.New("bytes follow the chunk's last pair")
	case next.tally != c.after:
		return next, fmt.Errorf("the chunk leads to %d pairs with sum %#x instead of %d with sum %#x: it was corrupted in transit",
			next.pairs, next.sum, c.after.pairs, c.after.sum)
	case c.pairs == 0 && !c.final:
		return next, errors.New("the chunk is empty but is not the last one")
	}
	next.last = bytes.Clone(next.last)
	return next, nil
}

// checkPair rejects a pair that cannot follow the staged pairs in a valid snapshot.
func (s *Stage) checkPair(staged *stageRecord, key, value []byte) error {
	if len(key) == 0 {
		return errors.New("the key is empty")
	}
	if bytes.Compare(key, staged.last) <= 0 {
		return fmt.Errorf("key % x does not follow % x", key, staged.last)
	}
	r := record{kind: key[0], rest: key[1:], value: value}
	if err := r.check(s.progress.id.Index, &staged.versions); err != nil {
		return err
	}
	if r.kind == kindVersions {
		staged.versions, _ = decodeVersionState(value)
	}
	if r.kind == kindMeta {
		at, err := decodeMeta(value)
		if err != nil {
			return err
		}
		if (StageID{at.index, at.term, at.hash}) != s.progress.id {
			return fmt.Errorf("the state is at entry %d of term %d with hash %#x, not at entry %d of term %d with hash %#x",
				at.index, at.term, at.hash, s.progress.id.Index, s.progress.id.Term, s.progress.id.Hash)
		}
	}
	return nil
}

// Abort deletes what was staged and ends the stage.
func (s *Stage) Abort() error {
	if s.failed != nil {
		return s.failed
	}
	if s.ended {
		return nil
	}
	s.ended = true
	b := s.engine.NewBatch()
	b.DeleteRange(s.keys.bounds())
	b.Delete(s.keys.outside(kindStage))
	if err := s.engine.Apply(b); err != nil {
		s.failed = fmt.Errorf("machine: partition %d: delete the staged snapshot: %w", s.keys.group, err)
		return s.failed
	}
	return nil
}
