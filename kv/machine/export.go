package machine

import (
	"bytes"
	"errors"
	"fmt"
	"sort"

	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/raft/canon"
)

// Export is a Raft snapshot that is being sent: the whole state of a machine at one log position,
// including its sessions and their saved results (mutant SESS-01). It is read in chunks. One
// goroutine at a time may read it, on any lane, while the machine continues to apply entries.
//
// A chunk contains records of the current image as key-value pairs. Their keys are image keys:
// engine keys without the group and without imageBit.
type Export struct {
	keys     layout
	snapshot env.Snapshot
	meta     meta
	// boundaries are the ends of earlier chunks, in key order. They save Read from recomputing the
	// running checksum from the start.
	boundaries []boundary
	// keyBuf holds the image key of the current pair.
	keyBuf, scratch []byte
}

// boundary is the tally of all pairs up to and including an image key.
type boundary struct {
	key []byte
	tally
}

var errNothingApplied = errors.New("nothing has been applied yet")

// Export captures the state at the applied index (mutants SNAP-01 and SNAP-07). It must be called
// on the machine's lane. The caller must close the export soon, because the engine retains all data
// that the export can read.
func (m *Machine) Export() (*Export, error) {
	if m.failed != nil {
		return nil, m.failed
	}
	if m.store.meta.index == 0 {
		return nil, fmt.Errorf("machine: partition %d: %w", m.Group(), errNothingApplied)
	}
	s, err := m.engine.Snapshot()
	if err != nil {
		return nil, fmt.Errorf("machine: partition %d: take an engine snapshot: %w", m.Group(), err)
	}
	return &Export{keys: m.store.keys, snapshot: s, meta: m.store.meta}, nil
}

// Position returns the index and term of the last applied entry, and the state hash at that entry.
// Exports of different replicas at the same index are equal.
func (e *Export) Position() (index, term, hash uint64) {
	return e.meta.index, e.meta.term, e.meta.hash
}

// Close releases the export.
func (e *Export) Close() error { return e.snapshot.Close() }

// Read returns a chunk with the pairs whose keys are greater than after, in key order. An empty
// after starts at the first pair. The chunk has as many pairs as fit in about maxBytes, but at
// least one. last is the key of its last pair, and done reports that no pairs follow. The result
// depends only on the state, after and maxBytes.
//
// Resuming where any earlier Read ended is cheap. From any other key, as when a new leader resumes
// a transfer, Read also has to read the preceding pairs to compute the running checksum.
func (e *Export) Read(after []byte, maxBytes int) (data, last []byte, done bool, err error) {
	from, err := e.tallyAt(after)
	if err != nil {
		return nil, nil, false, err
	}
	to := boundary{key: bytes.Clone(after), tally: from}
	data = beginChunk(make([]byte, 0, chunkHeader+min(max(maxBytes, 0), 1<<20)))
	done = true
	err = e.scan(after, func(key, value []byte) bool {
		if to.pairs > from.pairs && len(data)+len(key)+len(value) > maxBytes {
			done = false
			return false
		}
		data = canon.AppendString(canon.AppendString(data, key), value)
		e.scratch = to.add(e.scratch, key, value)
		to.key = append(to.key[:0], key...)
		return true
	})
	if err != nil {
		return nil, nil, false, err
	}
	endChunk(data, from, to.tally, done)
	if to.pairs > from.pairs {
		e.remember(to)
	}
	return data, to.key, done, nil
}

// Total returns the number and the running checksum of the pairs up to and including a key at which
// an earlier Read ended.
func (e *Export) Total(key []byte) (pairs, sum uint64, err error) {
	t, err := e.tallyAt(key)
	return t.pairs, t.sum, err
}

// scan calls fn with the image key and the value of each pair whose key is greater than after.
func (e *Export) scan(after []byte, fn func(key, value []byte) bool) error {
	lo, hi := e.keys.bounds()
	if len(after) > 0 {
		lo = append(e.engineKey(after), 0)
	}
	err := e.snapshot.Scan(lo, hi, func(key, value []byte) bool {
		// The engine owns the key: copy it before clearing imageBit.
		e.keyBuf = append(e.keyBuf[:0], key[prefixLen:]...)
		e.keyBuf[0] &^= imageBit
		return fn(e.keyBuf, value)
	})
	if err != nil {
		return fmt.Errorf("machine: partition %d: read the snapshot at entry %d: %w", e.keys.group, e.meta.index, err)
	}
	return nil
}

// engineKey converts an image key to an engine key.
func (e *Export) engineKey(key []byte) []byte {
	return append(e.keys.key(nil, key[0]), key[1:]...)
}

// tallyAt counts the pairs up to and including key.
func (e *Export) tallyAt(key []byte) (tally, error) {
	if len(key) == 0 {
		return tally{}, nil
	}
	i := sort.Search(len(e.boundaries), func(i int) bool { return bytes.Compare(e.boundaries[i].key, key) > 0 })
	var at boundary
	if i > 0 {
		at = e.boundaries[i-1]
	}
	if bytes.Equal(at.key, key) {
		return at.tally, nil
	}
	err := e.scan(at.key, func(k, value []byte) bool {
		if bytes.Compare(k, key) > 0 {
			return false
		}
		e.scratch = at.add(e.scratch, k, value)
		return true
	})
	if err != nil {
		return tally{}, err
	}
	at.key = bytes.Clone(key)
	e.remember(at)
	return at.tally, nil
}

// remember adds a boundary, unless it is already known.
func (e *Export) remember(at boundary) {
	i := sort.Search(len(e.boundaries), func(i int) bool { return bytes.Compare(e.boundaries[i].key, at.key) >= 0 })
	if i < len(e.boundaries) && bytes.Equal(e.boundaries[i].key, at.key) {
		return
	}
	e.boundaries = append(e.boundaries, boundary{})
	copy(e.boundaries[i+1:], e.boundaries[i:])
	e.boundaries[i] = at
}
