package machine

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"

	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/feature"
	"github.com/holdfastdb/holdfast/kv/limit"
	"github.com/holdfastdb/holdfast/raft/canon"
)

// Effect is what the entry at Index really changed, if that cannot be derived from the entry.
type Effect struct {
	Index   uint64
	Changes []Change
}

// journal stores Result.Changes in the engine, in the batch of its entry. Together with the Raft
// log it tells a watch what it has missed, even after a restart (MACH-26).
//
// The journal belongs to the replica: it is not part of the state hash or of a Raft snapshot. It
// begins at feature.LevelDeletion, because older programs would apply entries without recording
// them.
type journal struct {
	journalHead
	// compacted is the index before which the Raft log has no entries.
	compacted uint64
	// dirty is set if the head has changed in the current batch.
	dirty bool
}

// journalHead describes the records of a journal (kindJournal without an index).
type journalHead struct {
	// since is the first entry whose effect is known. It is 0 if the journal has not begun.
	since uint64
	// The records from the index recent on are the newer generation, and have at most this many
	// bytes. When that generation is full, the older one is deleted.
	recent, bytes uint64
}

func (h *journalHead) append(dst []byte) []byte {
	return binary.AppendUvarint(binary.AppendUvarint(binary.AppendUvarint(dst, h.since), h.recent), h.bytes)
}

func decodeJournalHead(b []byte) (journalHead, error) {
	r := canon.NewReader(b)
	h := journalHead{since: r.Uvarint(), recent: r.Uvarint(), bytes: r.Uvarint()}
	if r.Done() != nil || h.since == 0 || h.recent < h.since {
		return journalHead{}, damagef("the head of the journal of changes is damaged: % x", b)
	}
	return h, nil
}

func readJournalHead(engine env.Reader, keys layout) (journalHead, error) {
	record, found, err := engine.Get(keys.outside(kindJournal))
	if err != nil || !found {
		return journalHead{}, err
	}
	return decodeJournalHead(record)
}

// journalKey returns the engine key of the effect of an entry.
func journalKey(keys layout, index uint64) []byte {
	return binary.BigEndian.AppendUint64(keys.outside(kindJournal), index)
}

// add records the result of the entry that has just been applied.
func (j *journal) add(s *store, res *Result, l *Limits) {
	if !s.atLeast(feature.LevelDeletion) {
		return
	}
	if j.since == 0 {
		j.journalHead, j.dirty = journalHead{since: res.Index, recent: res.Index}, true
	}
	j.forgetBefore(s, j.compacted)
	if res.Changes == nil {
		return
	}
	if l.Observer.If(limit.JournalBytes, j.bytes >= uint64(l.MaxJournalBytes)) {
		j.forgetBefore(s, j.recent)
		j.recent, j.bytes = res.Index, 0
	}
	key := journalKey(s.keys, res.Index)
	s.valBuf = appendEffect(s.valBuf[:0], *res.Changes)
	s.setRecord(key, s.valBuf)
	j.bytes += uint64(len(key) + len(s.valBuf))
	j.dirty = true
}

// forgetBefore deletes the effects of the entries before index.
func (j *journal) forgetBefore(s *store, index uint64) {
	if index <= j.since {
		return
	}
	if j.bytes > 0 { // otherwise nothing was ever recorded
		s.deleteRecords(journalKey(s.keys, j.since), journalKey(s.keys, index))
	}
	j.since, j.recent, j.dirty = index, max(j.recent, index), true
}

// writeHead adds the head to the batch if it has changed.
func (j *journal) writeHead(s *store) {
	if j.dirty {
		s.setRecord(s.keys.outside(kindJournal), j.append(nil))
		j.dirty = false
	}
}

// appendEffect appends the record of an entry's changes.
func appendEffect(dst []byte, changes []Change) []byte {
	for i := range changes {
		c := &changes[i]
		dst = canon.AppendString(binary.AppendUvarint(dst, c.Version), c.Key)
		if c.Deleted {
			dst = append(dst, 0)
		} else {
			dst = canon.AppendString(append(dst, 1), c.Value)
		}
	}
	return dst
}

// decodeEffect decodes a record of the journal, given the rest of its engine key. The result shares
// no memory with the arguments.
func decodeEffect(rest, record []byte) (Effect, error) {
	if len(rest) != 8 {
		return Effect{}, damagef("the journal of changes has the invalid key % x", rest)
	}
	e := Effect{Index: binary.BigEndian.Uint64(rest)}
	r := canon.NewReader(record)
	for r.Err() == nil && len(r.Rest()) > 0 {
		c := Change{Index: e.Index, Version: r.Uvarint(), Key: bytes.Clone(readBytes(&r)), Deleted: r.Byte() == 0}
		if !c.Deleted {
			c.Value = bytes.Clone(readBytes(&r))
		}
		e.Changes = append(e.Changes, c)
	}
	if err := r.Done(); err != nil {
		return Effect{}, damagef("the changes of entry %d are damaged: %w", e.Index, err)
	}
	return e, nil
}

// checkJournalRecord returns an error if a record of the journal is damaged.
func checkJournalRecord(rest, record []byte) (err error) {
	if len(rest) == 0 {
		_, err = decodeJournalHead(record)
	} else {
		_, err = decodeEffect(rest, record)
	}
	return err
}

// LogCompacted tells the machine that the Raft log has no entries before index. The next Apply
// deletes their effects from the journal.
func (m *Machine) LogCompacted(index uint64) { m.journal.compacted = index }

// Journal reads the effects that a machine has recorded. It shares only the engine with the
// machine, and may be used on any lane.
type Journal struct {
	engine env.Reader
	keys   layout
}

// Journal returns the reader of the machine's journal.
func (m *Machine) Journal() Journal { return Journal{m.engine, layout{group: m.Group()}} }

// ErrEffectsUnknown means that a journal begins after the entry that was asked for.
var ErrEffectsUnknown = errors.New("machine: the effects of the entries are no longer known")

// Effects returns the effects among the applied entries from lo to last, inclusive. last is hi,
// unless the effects reach maxBytes earlier.
func (j Journal) Effects(lo, hi uint64, maxBytes int) (effects []Effect, last uint64, err error) {
	last = hi
	var damage error
	err = j.engine.Scan(journalKey(j.keys, lo), journalKey(j.keys, hi+1), func(key, record []byte) bool {
		var e Effect
		if e, damage = decodeEffect(key[kindLen:], record); damage != nil {
			return false
		}
		effects = append(effects, e)
		maxBytes -= len(key) + len(record)
		if maxBytes <= 0 {
			last = e.Index
		}
		return maxBytes > 0
	})
	// The head is read last, because the machine may delete records during the scan.
	head, headErr := readJournalHead(j.engine, j.keys)
	if err := errors.Join(err, damage, headErr); err != nil {
		return nil, 0, fmt.Errorf("machine: partition %d: read the journal of changes: %w", j.keys.group, err)
	}
	if head.since == 0 || lo < head.since {
		return nil, 0, ErrEffectsUnknown
	}
	return effects, last, nil
}
