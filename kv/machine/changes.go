package machine

import (
	"bytes"
	"slices"

	"github.com/holdfastdb/holdfast/kv/kvop"
	"github.com/holdfastdb/holdfast/raft"
)

// Change is the net effect of one entry on one key. If the entry writes the key several times, only
// the last write is a change, because no read can see the others.
type Change struct {
	// Index is that of the entry.
	Index uint64
	Key   []byte
	// Value and Version are those that the key has now. Erased: it has none, and Version is that of
	// the change.
	Value   []byte
	Version uint64
	Erased  bool
}

// ChangeReader finds the changes in entries of the log. Most entries change what their operations
// say; for the others the results have the changes (Result.Changes).
type ChangeReader struct {
	// Base is what the versions are above the index (Machine.VersionBase).
	Base    uint64
	command Command
}

// Append appends the changes of an entry that did what its operations say. The changes share memory
// with it. known is false if the log does not tell: then the state has to be read again.
func (r *ChangeReader) Append(out []Change, e *raft.Entry) (changes []Change, known bool) {
	if e.Kind != raft.EntryNormal {
		return out, true
	}
	if decodeCommand(&r.command, e.Data) != nil {
		return out, false
	}
	switch r.command.Kind {
	case CmdApply, CmdCommit:
		if slices.ContainsFunc(r.command.Ops, func(op kvop.Op) bool { return op.Kind == kvop.Increment || op.Kind == kvop.Expire }) {
			return out, false // only the result has the value
		}
		return appendChanges(out, e.Index, e.Index+r.Base, r.command.Ops, nil), true
	case CmdBeginRestore, CmdRestore, CmdEndRestore, CmdCommitPrepared:
		return out, false
	}
	return out, true
}

// appendChanges appends the changes of operations that were executed, one for each key. With
// results, an erase that found nothing is not a change.
func appendChanges(out []Change, index, version uint64, ops []kvop.Op, results []OpResult) []Change {
	first := len(out)
	for i := range ops {
		switch op := &ops[i]; {
		case op.Kind == kvop.Put, op.Kind == kvop.LeasedPut:
			out = append(out, Change{Index: index, Key: op.Key, Value: op.Value, Version: version})
		case op.Kind == kvop.Increment: // there are results, see applyOp
			out = append(out, Change{Index: index, Key: op.Key, Value: results[i].Value, Version: version})
		case op.Kind == kvop.Delete && (results == nil || results[i].Found):
			out = append(out, Change{Index: index, Key: op.Key, Version: version, Erased: true})
		}
	}
	return out[:first+len(lastOfEachKey(out[first:]))]
}

// lastOfEachKey removes, in place, the changes that a later change of the same key overwrites.
func lastOfEachKey(changes []Change) []Change {
	if len(changes) < 2 {
		return changes
	}
	last := make(map[string]int, len(changes))
	for i := range changes {
		last[string(changes[i].Key)] = i
	}
	kept := changes[:0]
	for i, c := range changes {
		if last[string(c.Key)] == i {
			kept = append(kept, c)
		}
	}
	clear(changes[len(kept):])
	return kept
}

// noteTransient must be called before operations are executed. It records the absent keys that they
// write and then erase: such a key is absent before and after the entry, so it has not changed.
func (m *Machine) noteTransient(ops []kvop.Op) error {
	if len(ops) < 2 || !slices.ContainsFunc(ops[1:], func(op kvop.Op) bool { return op.Kind == kvop.Delete }) {
		return nil
	}
	written := map[string]bool{}
	for i := range ops {
		op := &ops[i]
		if op.Kind != kvop.Delete {
			if changesKey(op) {
				written[string(op.Key)] = true
			}
			continue
		}
		if !written[string(op.Key)] {
			continue
		}
		before, err := m.read(op.Key)
		if err != nil {
			return err
		}
		if !before.Found {
			if m.transient == nil {
				m.transient = map[string]bool{}
			}
			m.transient[string(op.Key)] = true
		}
	}
	return nil
}

// noChanges are those of an entry that was not executed.
var noChanges = new([]Change)

// noteChanges completes the result of an entry that did not change what its operations say.
func (m *Machine) noteChanges(c *Command, res *Result) {
	missed, transient := m.missed, m.transient
	m.missed, m.transient = false, nil
	switch {
	case res.Status != StatusOK || res.Duplicate:
		res.Changes = noChanges
	case len(m.gone) > 0:
		changes := m.gone
		m.gone, res.Changes = nil, &changes
	case res.Changes != nil: // finishTxn has set them
	case missed || transient != nil:
		changes := appendChanges(nil, res.Index, m.restore.version(res.Index), c.Ops, res.Ops)
		for i := range changes { // the entries are not kept
			changes[i].Key, changes[i].Value = bytes.Clone(changes[i].Key), bytes.Clone(changes[i].Value)
		}
		res.Changes = &changes
	}
	if transient != nil && res.Changes != noChanges {
		*res.Changes = slices.DeleteFunc(*res.Changes, func(c Change) bool { return c.Erased && transient[string(c.Key)] })
	}
}

// VersionBase is what the versions of writes are above their index.
func (m *Machine) VersionBase() uint64 { return m.Newest() - m.meta.index }
