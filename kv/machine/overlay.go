package machine

import (
	"bytes"
	"encoding/binary"

	"github.com/cespare/xxhash/v2"
)

// overlay has the writes of the current batch, for later entries of the same Apply. It is a reused
// hash index over a list: a map with string keys would allocate for each write.
type overlay struct {
	writes []write
	// newest has, by hash of the key, the number of the newest write plus one.
	newest map[uint64]int32
	// reported is the number of writes that the observer knows of.
	reported int
}

// write is one write; its slices share memory with the log entry.
type write struct {
	key, value []byte
	version    uint64 // 0: erased
	older      int32  // the write before with the same hash, plus one
}

func (o *overlay) reset() {
	clear(o.writes) // let go of the entries' memory
	o.writes, o.reported = o.writes[:0], 0
	clear(o.newest)
}

func (o *overlay) add(key, value []byte, version uint64) {
	h := xxhash.Sum64(key)
	o.writes = append(o.writes, write{key, value, version, o.newest[h]})
	o.newest[h] = int32(len(o.writes))
}

// find returns the newest write of key, nil if there is none.
func (o *overlay) find(key []byte) *write {
	if len(o.writes) == 0 {
		return nil
	}
	for i := o.newest[xxhash.Sum64(key)]; i != 0; {
		w := &o.writes[i-1]
		if bytes.Equal(w.key, key) {
			return w
		}
		i = w.older
	}
	return nil
}

// read returns the value of key at this point of the log, from the writes of the current batch or
// the engine.
func (m *Machine) read(key []byte) (OpResult, error) {
	if w := m.overlay.find(key); w != nil {
		if w.version == 0 {
			return OpResult{}, nil
		}
		m.produced += len(w.value)
		return OpResult{Found: true, Version: w.version, Value: w.value}, nil
	}
	if m.keyBuf == nil {
		m.keyBuf = make([]byte, 0, 64)
	}
	res, err := m.fetch(m.keyBuf, key)
	m.produced += len(res.Value)
	return res, err
}

func (m *Machine) put(key, value []byte, version uint64) {
	m.keyBuf = m.keys.data(m.keyBuf[:0], key)
	m.valBuf = binary.AppendUvarint(m.valBuf[:0], version)
	m.valBuf = append(m.valBuf, value...)
	m.batch.Set(m.keyBuf, m.valBuf)
	m.produced += len(value)
	m.overlay.add(key, value, version)
	m.chain.note(effectPut, version, 0)
	m.chain.data(key)
	m.chain.data(value)
}

func (m *Machine) erase(key []byte) {
	m.keyBuf = m.keys.data(m.keyBuf[:0], key)
	m.batch.Delete(m.keyBuf)
	m.overlay.add(key, nil, 0)
	m.erased = m.meta.index + 1
	m.chain.note(effectErase, 0, 0)
	m.chain.data(key)
}

// resultBlock is how many results are allocated at a time.
const resultBlock = 128

// newResults returns n zero results, from a block because most commands have a single operation.
func (m *Machine) newResults(n int) []OpResult {
	if n > len(m.results) {
		if n > resultBlock/4 {
			return make([]OpResult, n)
		}
		m.results = make([]OpResult, resultBlock)
	}
	r := m.results[:n:n]
	m.results = m.results[n:]
	return r
}
