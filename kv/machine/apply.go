package machine

import (
	"fmt"
	"math"
	"slices"

	"github.com/holdfastdb/holdfast/kv/feature"
	"github.com/holdfastdb/holdfast/kv/kvop"
	"github.com/holdfastdb/holdfast/raft"
)

// Apply applies committed entries, and appends one Result for each entry to out. It panics unless
// the entries follow the applied index without a gap (MACH-1).
//
// Keys, sessions and the applied index are written to the engine in the same batch (MACH-2). A call
// uses one batch, unless a command has to scan the engine and so starts another. Any error is
// fatal: nothing is appended to out, and every later call returns the same error until Reload.
//
// A small entry can have a large result, so use ApplyUpTo for entries that come from clients.
func (m *Machine) Apply(entries []raft.Entry, out []Result) ([]Result, error) {
	return m.ApplyUpTo(math.MaxInt, entries, out)
}

// ApplyUpTo is like Apply, but stops after the entry at which Produced reaches maxBytes. That
// bounds the memory of the results and of the engine's batch (MACH-9). It applies at least one
// entry, and the number of appended results is the number of entries that it applied.
func (m *Machine) ApplyUpTo(maxBytes int, entries []raft.Entry, out []Result) ([]Result, error) {
	if m.failed != nil {
		return out, m.failed
	}
	if len(entries) == 0 {
		return out, nil
	}
	m.checkOrder(entries)
	m.store.begin()
	m.store.produced = 0
	if m.store.meta.index == 0 {
		m.store.saveFeature()
	}
	before := len(out)
	for i := range entries {
		// The result is built in place. A local variable would escape to the heap through the
		// handler.
		e := &entries[i]
		out = append(out, Result{Index: e.Index, Term: e.Term, ResultIndex: e.Index})
		if err := m.applyEntry(e, &out[len(out)-1]); err != nil {
			return out[:before], m.fail(err)
		}
		if m.store.produced >= maxBytes {
			break
		}
	}
	if err := m.commit(); err != nil {
		return out[:before], m.fail(err)
	}
	m.command.Keyspace = nil
	clear(m.command.Ops[:cap(m.command.Ops)]) // release the entries' memory
	m.store.releaseScratch()
	m.executor.releaseScratch()
	return out, nil
}

// Produced returns the total size of the values that the last Apply read, wrote and saved.
func (m *Machine) Produced() int { return m.store.produced }

func (m *Machine) checkOrder(entries []raft.Entry) {
	index, term := m.Applied()
	for i := range entries {
		e := &entries[i]
		if e.Index != index+1 || e.Term < term {
			panic(fmt.Sprintf("machine: partition %d: entry %d of term %d follows entry %d of term %d",
				m.Group(), e.Index, e.Term, index, term))
		}
		index, term = e.Index, e.Term
	}
}

// commit applies the current batch to the engine, and lets the components release what they held in
// memory only until then.
func (m *Machine) commit() error {
	m.sessions.writeDirty()
	m.journal.writeHead(m.store)
	err := m.store.commit(m.keepWritten)
	m.sessions.endBatch()
	m.participant.releaseValues()
	m.expiries.endBatch()
	m.keyspaces.EndBatch()
	return err
}

// applyEntry applies one entry to the current batch, and advances the applied index and the hash.
func (m *Machine) applyEntry(e *raft.Entry, res *Result) error {
	meta, hasher := &m.store.meta, &m.store.hasher
	hasher.begin(meta.hash, e.Index, e.Term)
	if e.Kind == raft.EntryNormal {
		if decodeCommand(&m.command, e.Data) != nil || !m.supports(&m.command) {
			res.Status = StatusInvalid
		} else if err := m.dispatch(&m.command, res); err != nil {
			return err
		}
		if res.Status != StatusOK || res.Duplicate {
			res.Changes = noChanges
		}
	}
	m.journal.add(m.store, res, m.limits)
	hasher.addResult(res)
	meta.index, meta.term, meta.hash = e.Index, e.Term, hasher.sum()
	if m.observer != nil {
		m.reportApplied(e, res)
	}
	return nil
}

// supports reports whether every release of the program that can be in the group at its feature
// level knows the command. Any other command must be treated as an older release treats it: as a
// payload that cannot be decoded.
func (m *Machine) supports(c *Command) bool {
	if c.Kind == CmdRaiseLevel {
		return c.Seq > feature.LevelFirst && m.limits.MaxLevel > feature.LevelFirst
	}
	return c.Level() <= m.Level()
}

// maxSkippedWrites is the number of writes in the current batch that each scan may have to step
// over.
const maxSkippedWrites = 64

// batchSlowsScans reports whether a command needs a new batch because its scans would step over too
// many writes of earlier entries (MACH-31). The engine skips them with a seek (STO-5).
func batchSlowsScans(s *state, c *Command) bool {
	if c.Kind == CmdKeyspace {
		return s.store.keyspaceDeletes > maxSkippedWrites
	}
	if len(s.store.overlay.writes) <= maxSkippedWrites {
		return false
	}
	if c.Kind == CmdCommitPrepared {
		txn := s.participant.byIndex[c.Txn.Index]
		return txn != nil && kvop.RangeDelete(txn.ops) != nil
	}
	return slices.ContainsFunc(c.Ops, func(op kvop.Op) bool { return op.Kind.UsesRange() })
}

// dispatch performs the steps that all commands share, and then calls the command's handler, which
// fills in the result.
func (m *Machine) dispatch(c *Command, res *Result) error {
	spec := c.Kind.spec()
	if spec.needsNewBatch != nil && spec.needsNewBatch(&m.state) || batchSlowsScans(&m.state, c) {
		if err := m.commit(); err != nil {
			return err
		}
		m.store.begin()
	}
	if !spec.ignoresLogTime {
		m.store.advanceLogTime(c.Time)
		m.sessions.expireInactive()
		m.sessions.evictLargeResults()
	}
	switch {
	case m.limits.Check(c) != nil, !m.limits.allowsOpCount(c, m.Level()):
		res.Status = StatusInvalid
	case spec.keyspace && c.Keyspace.Level() > m.Level():
		res.Status = StatusInvalid // Older releases decode the command, and reject it for its size.
	case m.Restoring() && !spec.duringRestore:
		res.Status = StatusRestoring
	default:
		return spec.run(&m.state, c, res)
	}
	return nil
}
