package machine

import (
	"encoding/binary"
	"errors"
	"fmt"

	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/feature"
)

// store is the one abstraction that all components of the machine share: an image in the engine,
// together with the batch of writes that is being collected for it.
//
// The user's keys go through read, put and delete, which see the current batch and feed the state
// hash. The components' own records go through getRecord, scanRecords, setRecord and deleteRecord.
// Reads of records do not see the current batch, and each component adds its own effects to the
// hash.
type store struct {
	keys   layout
	engine env.Engine
	// rows is the machine's view of the row cache, or nil.
	rows env.RowView
	// queues indexes the queues of distributed locks.
	queues lockQueues

	// meta and feature are the two records that every image has.
	meta    meta
	feature featureState
	// lastDelete is an index after which no key was deleted.
	lastDelete uint64
	recent     recentWrites

	batch   env.Batch
	overlay overlay
	hasher  stateHasher
	// keyspaceDeletes counts the records of keyspaces that the current batch deletes.
	keyspaceDeletes int
	// largeReads has large values that the current batch has fetched, because thousands of
	// conditions may name the same key (MACH-31).
	largeReads map[string]OpResult
	// bulk is set if the current batch loads rows that are no more likely to be read than others.
	bulk bool
	// produced is the total size of the values that the current Apply has read, written and saved.
	produced int
	// keyBuf and valBuf are scratch space for any component. They are valid until the next use of
	// the store.
	keyBuf, valBuf []byte
}

// openStore loads the feature level and the applied index of an image, which may be empty.
func openStore(engine env.Engine, image layout, maxLevel uint64) (*store, error) {
	s := &store{
		keys: image, engine: engine,
		feature: featureState{level: feature.LevelFirst},
		overlay: overlay{newest: make(map[uint64]int32)},
	}
	format, hasFormat, err := engine.Get(image.key(nil, kindFormat))
	if err != nil {
		return nil, fmt.Errorf("read the format version: %w", err)
	}
	record, hasMeta, err := engine.Get(image.key(nil, kindMeta))
	if err != nil {
		return nil, fmt.Errorf("read the applied index: %w", err)
	}
	if !hasFormat && !hasMeta {
		return s, nil
	}
	if !hasFormat || !hasMeta {
		return nil, damagef("either the format version or the applied index is missing: the data is damaged; " + rebuildAdvice)
	}
	if s.feature, err = decodeFeature(format, maxLevel); err != nil {
		return nil, err
	}
	if s.meta, err = decodeMeta(record); err != nil {
		return nil, damagef("the record of the applied index is damaged: %w", err)
	}
	s.lastDelete = s.meta.index
	return s, nil
}

// atLeast reports whether the group has reached a feature level.
func (s *store) atLeast(level uint64) bool { return s.feature.level >= level }

// saveFeature adds the record of the feature level to the batch.
func (s *store) saveFeature() { s.setRecord(s.keys.key(nil, kindFormat), s.feature.append(nil)) }

// advanceLogTime raises the log time to a command's timestamp, unless it is already higher
// (MACH-5).
func (s *store) advanceLogTime(timestamp int64) {
	if timestamp > s.meta.logTime {
		s.meta.logTime = timestamp
		s.hasher.add(hashLogTime, uint64(timestamp), 0)
	}
}

// read returns a key's value and version, including the writes of the current batch.
func (s *store) read(key []byte) (OpResult, error) {
	if w := s.overlay.find(key); w != nil {
		if w.version == 0 {
			return OpResult{}, nil
		}
		s.produced += len(w.value)
		return OpResult{Found: true, Version: w.version, Value: w.value}, nil
	}
	if s.keyBuf == nil {
		s.keyBuf = make([]byte, 0, 64)
	}
	res, err := s.fetchOnce(key)
	s.produced += len(res.Value)
	return res, err
}

// store.largeReads keeps up to maxLargeReads values of at least largeRead bytes.
const largeRead, maxLargeReads = 16 << 10, 32

// fetchOnce is fetch with store.largeReads.
func (s *store) fetchOnce(key []byte) (OpResult, error) {
	if res, known := s.largeReads[string(key)]; known {
		return res, nil
	}
	res, err := s.fetch(s.keyBuf, key)
	if len(res.Value) >= largeRead && s.batch != nil {
		if s.largeReads == nil || len(s.largeReads) == maxLargeReads {
			s.largeReads = map[string]OpResult{}
		}
		s.largeReads[string(key)] = res
	}
	return res, err
}

// fetch reads a key from the cache or the engine, ignoring the current batch. keyBuf is optional
// scratch space.
func (s *store) fetch(keyBuf, key []byte) (OpResult, error) {
	if s.rows != nil {
		if version, value, found := s.rows.Get(key); found {
			return OpResult{Found: true, Version: version, Value: value}, nil
		}
	}
	if keyBuf == nil {
		keyBuf = make([]byte, 0, len(key)+prefixLen+1)
	}
	record, found, err := s.engine.Get(s.keys.data(keyBuf[:0], key))
	if err != nil {
		return OpResult{}, fmt.Errorf("machine: partition %d: read key %q: %w", s.keys.group, key, err)
	}
	if !found {
		return OpResult{}, nil
	}
	version, value, err := decodeValue(record)
	if err != nil {
		return OpResult{}, fmt.Errorf("machine: partition %d: %w", s.keys.group, damagef("key %q is damaged: %w", key, err))
	}
	if s.rows != nil {
		s.rows.Set(key, version, value)
	}
	return OpResult{Found: true, Version: version, Value: value}, nil
}

// put writes a key. The key and the value must not change until the batch is committed.
func (s *store) put(key, value []byte, version uint64) {
	s.keyBuf = s.keys.data(s.keyBuf[:0], key)
	s.valBuf = binary.AppendUvarint(s.valBuf[:0], version)
	s.valBuf = append(s.valBuf, value...)
	s.batch.Set(s.keyBuf, s.valBuf)
	s.produced += len(value)
	s.overlay.add(key, value, version)
	s.hasher.add(hashPut, version, 0)
	s.hasher.addBytes(key)
	s.hasher.addBytes(value)
}

// delete deletes a key, whether or not it exists.
func (s *store) delete(key []byte) {
	s.keyBuf = s.keys.data(s.keyBuf[:0], key)
	s.batch.Delete(s.keyBuf)
	s.overlay.add(key, nil, 0)
	s.lastDelete = s.meta.index + 1
	s.hasher.add(hashDelete, 0, 0)
	s.hasher.addBytes(key)
}

// isEmpty reports whether there are no keys, including the writes of the current batch.
func (s *store) isEmpty() (bool, error) {
	for i := range s.overlay.writes {
		if s.overlay.find(s.overlay.writes[i].key).version != 0 {
			return false, nil
		}
	}
	empty := true
	err := s.engine.Scan(s.keys.key(nil, kindData), s.keys.key(nil, kindData+1), func(key, _ []byte) bool {
		empty = s.overlay.find(key[kindLen:]) != nil // deleted in this batch
		return empty
	})
	if err != nil {
		return false, fmt.Errorf("look for keys: %w", err)
	}
	return empty, nil
}

func (s *store) getRecord(key []byte) (value []byte, found bool, err error) { return s.engine.Get(key) }

func (s *store) scanRecords(lo, hi []byte, fn func(key, value []byte) bool) error {
	scanned := 0
	err := s.engine.Scan(lo, hi, func(key, value []byte) bool {
		scanned++
		return fn(key, value)
	})
	s.produced += scannedRecordBytes * max(scanned-freeScannedRecords, 0)
	return err
}

// A small entry may scan many records and return nothing. Long scans therefore count towards
// store.produced, or a burst of such entries would share one apply job, and look like a hang.
const scannedRecordBytes, freeScannedRecords = 64, 256

// eachRecord calls fn for every record of a kind, in key order, until fn returns an error. The
// record is only valid during the call.
func (s *store) eachRecord(kind byte, fn func(r record) error) error {
	var stopped error
	err := s.engine.Scan(s.keys.key(nil, kind), s.keys.key(nil, kind+1), func(key, value []byte) bool {
		stopped = fn(record{kind: kind, rest: key[kindLen:], value: value})
		return stopped == nil
	})
	return errors.Join(err, stopped)
}

func (s *store) setRecord(key, value []byte) { s.batch.Set(key, value) }

func (s *store) deleteRecord(key []byte) { s.batch.Delete(key) }

func (s *store) deleteRecords(lo, hi []byte) { s.batch.DeleteRange(lo, hi) }

// begin starts a new batch.
func (s *store) begin() { s.batch = s.engine.NewBatch() }

// applyBatch applies the batch to the engine as it is. A batch with log entries needs commit.
func (s *store) applyBatch() error {
	err := s.engine.Apply(s.batch)
	s.batch = nil
	s.largeReads = nil
	s.keyspaceDeletes = 0
	return err
}

// commit adds the applied index to the batch, applies the batch to the engine (MACH-2), and brings
// the cache up to date. keepWritten says whether written rows are cached, or only invalidated.
func (s *store) commit(keepWritten bool) error {
	s.keyBuf = s.keys.key(s.keyBuf[:0], kindMeta)
	s.valBuf = s.meta.append(s.valBuf[:0])
	s.batch.Set(s.keyBuf, s.valBuf)
	err := s.applyBatch()
	s.updateRows(keepWritten && !s.bulk)
	s.bulk = false
	s.recent.record(s.meta.index, s.overlay.writes)
	s.queues.update(s.overlay.writes)
	s.overlay.reset()
	return err
}

func (s *store) updateRows(keepWritten bool) {
	if s.rows == nil {
		return
	}
	for i := range s.overlay.writes {
		if w := &s.overlay.writes[i]; keepWritten && w.version != 0 {
			s.rows.Set(w.key, w.version, w.value)
		} else {
			s.rows.Delete(w.key)
		}
	}
}

// maxScratch bounds the scratch space that a machine keeps between calls of Apply. A node may have
// a thousand machines.
const maxScratch = 256 << 10

// releaseScratch frees scratch space that has grown large.
func (s *store) releaseScratch() {
	if cap(s.valBuf) > maxScratch {
		s.valBuf = nil
	}
	s.overlay.shrink()
}
