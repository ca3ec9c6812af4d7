package control

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"

	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/machine"
	"github.com/holdfastdb/holdfast/kv/placement"
)

// tableStore keeps a copy of the partition table in the engine, so that a restarted node can route
// requests and find the cluster. Safety does not depend on how recent the copy is.
type tableStore struct {
	host   env.Executor
	run    RunState
	engine env.Engine

	writing bool
	// next is the table that waits for the current write to end, or nil. flush is set if it must
	// become durable at once.
	next  []byte
	flush bool
}

// tableKey returns the key of the table in the engine: the unused group 0, and a record type.
func tableKey() []byte { return append(binary.BigEndian.AppendUint64(nil, 0), 1) }

// save writes a table in the background. It replaces any table that is still waiting.
func (s *tableStore) save(encoded []byte, flush bool) {
	s.next = encoded
	s.flush = s.flush || flush
	s.start()
}

func (s *tableStore) start() {
	if s.writing || s.next == nil {
		return
	}
	job := &tableWrite{store: s, table: s.next, flush: s.flush}
	s.writing, s.next, s.flush = true, nil, false
	s.host.Submit(env.LaneFlush, job)
}

// tableWrite is the job that writes one table.
type tableWrite struct {
	store *tableStore
	table []byte
	flush bool
	err   error
}

// Run implements env.Job.
func (w *tableWrite) Run() {
	engine := w.store.engine
	b := engine.NewBatch()
	b.Set(tableKey(), w.table)
	if w.err = engine.Apply(b); w.err == nil && w.flush {
		w.err = engine.Flush()
	}
}

// Done implements env.Job.
func (w *tableWrite) Done() {
	w.store.writing = false
	if w.err != nil {
		w.store.run.Fail(fmt.Errorf("storing the partition table: %w; the node stops serving", w.err))
		return
	}
	w.store.start()
}

// VerifyTable checks the stored table of a stopped node and returns its version, or 0 if there is
// none. A damaged table does not keep the node from starting, because the driver sends a new one.
func VerifyTable(engine env.Reader) (version uint64, err error) {
	lo, hi := machine.Span(0)
	scanErr := engine.Scan(lo, hi, func(key, value []byte) bool {
		var t placement.State
		t, err = placement.DecodeTable(value)
		if !bytes.Equal(key, tableKey()) {
			err = fmt.Errorf("unknown record with key % x", key)
		}
		version = t.Version
		return err == nil
	})
	return version, errors.Join(err, scanErr)
}

// ReadTable returns the table that a node stored in its engine, or nil if there is no usable one.
func ReadTable(engine env.Reader) (*placement.State, error) {
	encoded, found, err := engine.Get(tableKey())
	if err != nil {
		return nil, fmt.Errorf("reading the partition table: %w", err)
	}
	if !found {
		return nil, nil
	}
	t, err := placement.DecodeTable(encoded)
	if err != nil {
		return nil, nil // It is damaged or from a newer program. The driver sends a new one.
	}
	return &t, nil
}

// WriteTable stores a table in the engine of a stopped node.
func WriteTable(b env.Batch, t *placement.State) { b.Set(tableKey(), placement.AppendTable(nil, t)) }
