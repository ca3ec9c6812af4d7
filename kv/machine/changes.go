package machine

import (
	"bytes"
	"slices"

	"github.com/holdfastdb/holdfast/raft"
)

// Change is what one entry did to one key.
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
		if slices.ContainsFunc(r.command.Ops, func(op Op) bool { return op.Kind == OpIncrement || op.Kind == OpExpire }) {
			return out, false // only the result has the value
		}
		return appendChanges(out, e.Index, e.Index+r.Base, r.command.Ops, nil), true
	case CmdBeginRestore, CmdRestore, CmdEndRestore, CmdFinish:
		return out, false
	}
	return out, true
}

// appendChanges appends the changes of operations that were executed. With results, an erase that
// found nothing is none.
func appendChanges(out []Change, index, version uint64, ops []Op, results []OpResult) []Change {
	for i := range ops {
		switch op := &ops[i]; {
		case op.Kind == OpPut, op.Kind == OpLeasedPut:
			out = append(out, Change{Index: index, Key: op.Key, Value: op.Value, Version: version})
		case op.Kind == OpIncrement: // there are results, see applyOp
			out = append(out, Change{Index: index, Key: op.Key, Value: results[i].Value, Version: version})
		case op.Kind == OpErase && (results == nil || results[i].Found):
			out = append(out, Change{Index: index, Key: op.Key, Version: version, Erased: true})
		}
	}
	return out
}

// noChanges are those of an entry that was not executed.
var noChanges = new([]Change)

// noteChanges completes the result of an entry that did not change what its operations say.
func (m *Machine) noteChanges(c *Command, res *Result) {
	missed := m.missed
	m.missed = false
	switch {
	case res.Status != StatusOK || res.Duplicate:
		res.Changes = noChanges
	case len(m.gone) > 0:
		changes := m.gone
		m.gone, res.Changes = nil, &changes
	case missed:
		changes := appendChanges(nil, res.Index, m.restore.version(res.Index), c.Ops, res.Ops)
		for i := range changes { // the entries are not kept
			changes[i].Key, changes[i].Value = bytes.Clone(changes[i].Key), bytes.Clone(changes[i].Value)
		}
		res.Changes = &changes
	}
}

// VersionBase is what the versions of writes are above their index.
func (m *Machine) VersionBase() uint64 { return m.Newest() - m.meta.index }
