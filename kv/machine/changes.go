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
	// Index is the entry's log index.
	Index uint64
	Key   []byte
	// Value and Version are the key's new value and version. If Deleted is set, the key was
	// deleted: it has no value, and Version is the version of the deletion.
	Value   []byte
	Version uint64
	Deleted bool
}

// ChangeReader derives changes from log entries. That works for most entries, whose effect is
// exactly what their operations say. For the others, Apply returns the changes in Result.Changes.
type ChangeReader struct {
	// Base is the version base of the entries (Machine.VersionBase).
	Base    uint64
	command Command
}

// Append appends the changes of an entry whose Result.Changes was nil. The changes share memory
// with the entry. known is false if they cannot be derived from the entry, in which case the caller
// has to read the state again.
func (r *ChangeReader) Append(out []Change, e *raft.Entry) (changes []Change, known bool) {
	if e.Kind != raft.EntryNormal {
		return out, true
	}
	if decodeCommand(&r.command, e.Data) != nil {
		return out, false
	}
	switch r.command.Kind {
	case CmdApply, CmdCommit:
		if slices.ContainsFunc(r.command.Ops, func(op kvop.Op) bool { return operations[op.Kind].computed }) {
			return out, false // only the result has the value
		}
		// Evaluation would not change the remaining kinds of operations.
		return appendChanges(out, e.Index, e.Index+r.Base, evaluated{ops: r.command.Ops}), true
	case CmdBeginRestore:
		return out, r.command.Seq == 0 // a dry run changes nothing
	case CmdRestore, CmdEndRestore, CmdCommitPrepared:
		return out, false
	}
	return out, true
}

// noChanges is Result.Changes of an entry that was not executed.
var noChanges = new([]Change)

// appendChanges appends the changes of operations that were executed, one for each key. A delete of
// a missing key is not a change. Without e.results, every delete is assumed to have found its key.
func appendChanges(out []Change, index, version uint64, e evaluated) []Change {
	first := len(out)
	for i := range e.ops {
		switch key := e.ops[i].Key; {
		case e.puts(i):
			out = append(out, Change{Index: index, Key: key, Value: e.value(i), Version: version})
		case e.effect(i) == deletesKey && (e.results == nil || e.results[i].Found):
			out = append(out, Change{Index: index, Key: key, Version: version, Deleted: true})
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

// cloneChanges gives the changes their own copies of keys and values.
func cloneChanges(changes []Change) {
	for i := range changes {
		changes[i].Key, changes[i].Value = bytes.Clone(changes[i].Key), bytes.Clone(changes[i].Value)
	}
}

// transientKeys returns the missing keys that the operations put and then delete, or nil if there
// are none. It must be called before the operations are applied.
func transientKeys(s *store, e evaluated) (transient map[string]bool, err error) {
	if len(e.ops) < 2 || !slices.ContainsFunc(e.ops[1:], func(op kvop.Op) bool { return operations[op.Kind].effect == deletesKey }) {
		return nil, nil
	}
	wasPut := map[string]bool{}
	for i := range e.ops {
		key := e.ops[i].Key
		if e.puts(i) {
			wasPut[string(key)] = true
		}
		if e.effect(i) != deletesKey || !wasPut[string(key)] {
			continue
		}
		before, err := s.read(key)
		if err != nil {
			return nil, err
		}
		if !before.Found {
			if transient == nil {
				transient = map[string]bool{}
			}
			transient[string(key)] = true
		}
	}
	return transient, nil
}

// withoutTransient removes, in place, the deletions of transient keys. Such a key is missing both
// before and after the entry, so it has not changed.
func withoutTransient(changes []Change, transient map[string]bool) []Change {
	return slices.DeleteFunc(changes, func(c Change) bool { return c.Deleted && transient[string(c.Key)] })
}
