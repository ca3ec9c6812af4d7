package machine

import (
	"errors"
	"fmt"
	"math"

	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/keyspace"
)

// KeyspaceAnswer is the outcome of a query (see keyspace.Set.Query).
type KeyspaceAnswer struct {
	Reply []byte
	Idle  bool
	// Examined is the number of records that were read.
	Examined int
	// View is set instead of Reply if the query was too long. The caller must close it.
	View *KeyspaceView
}

// QueryKeyspace answers a query that examines at most maxRecords records. For a longer one it
// returns a view, which can answer it while the machine applies further entries. Like Get, it fails
// after a fatal error and during a restore.
func (m *Machine) QueryKeyspace(name, query []byte, maxRecords int) (KeyspaceAnswer, error) {
	if err := m.readable(); err != nil {
		return KeyspaceAnswer{}, err
	}
	now := m.keyspaces.now()
	answer, err := queryKeyspace(m.keyspaces.Set, m.store.engine, name, query, now, maxRecords)
	if !errors.Is(err, errQueryTooLong) {
		return answer, err
	}
	snapshot, err := m.engine.Snapshot()
	if err != nil {
		return answer, fmt.Errorf("machine: partition %d: take an engine snapshot: %w", m.Group(), err)
	}
	answer.View = &KeyspaceView{set: m.keyspaces.Freeze(name, maxRecords), snapshot: snapshot, now: now}
	return answer, nil
}

// KeyspaceView is one keyspace as of one applied index. The views of a machine share what they have
// counted, so only one of them may be queried at a time.
type KeyspaceView struct {
	set      *keyspace.Set
	snapshot env.Snapshot
	now      keyspace.Now
}

// Query answers the query for which the view was taken. index may be nil.
func (v *KeyspaceView) Query(name, query []byte, index *keyspace.HistoryIndex) (KeyspaceAnswer, error) {
	v.set.UseIndex(index)
	return queryKeyspace(v.set, v.snapshot, name, query, v.now, math.MaxInt)
}

// Close releases the view.
func (v *KeyspaceView) Close() error { return v.snapshot.Close() }

func queryKeyspace(set *keyspace.Set, from env.Reader, name, query []byte, now keyspace.Now, maxRecords int) (KeyspaceAnswer, error) {
	reader := &limitedReader{Reader: from, left: maxRecords}
	reply, idle, err := set.QueryFrom(reader, name, query, now)
	if reader.left < 0 {
		return KeyspaceAnswer{Examined: maxRecords}, errQueryTooLong
	}
	return KeyspaceAnswer{Reply: reply, Idle: idle, Examined: maxRecords - reader.left}, keyspaceError(err)
}

var errQueryTooLong = errors.New("the query examines too many records")

// limitedReader fails once a number of records has been read. A seek counts as a record.
type limitedReader struct {
	env.Reader
	left int
}

// Get implements env.Reader.
func (r *limitedReader) Get(key []byte) (value []byte, found bool, err error) {
	r.left--
	if r.left < 0 {
		return nil, false, errQueryTooLong
	}
	return r.Reader.Get(key)
}

// GetEach implements env.BulkReader.
func (r *limitedReader) GetEach(keys [][]byte, fn func(i int, value []byte)) error {
	r.left -= len(keys)
	if r.left < 0 {
		return errQueryTooLong
	}
	return env.GetEach(r.Reader, keys, fn)
}

// Scan implements env.Reader.
func (r *limitedReader) Scan(lo, hi []byte, fn func(key, value []byte) bool) error {
	r.left--
	err := r.Reader.Scan(lo, hi, func(key, value []byte) bool {
		r.left--
		return r.left >= 0 && fn(key, value)
	})
	if err == nil && r.left < 0 {
		return errQueryTooLong
	}
	return err
}
