package commitcheck

import (
	"bytes"
	"fmt"
	"slices"

	"github.com/holdfastdb/holdfast/kv/machine"
	"github.com/holdfastdb/holdfast/raft"
	"github.com/holdfastdb/holdfast/spec/interp"
)

// partition follows the log of one partition.
type partition struct {
	id raft.GroupID
	// applied and term belong to the last entry that any replica has applied.
	applied, term uint64
	// prepared and recorded list the parts for which the specification's predicates of these names
	// hold: those that this partition has prepared, and those in its commit decisions. Both are in
	// the order of the entries that added them.
	prepared []*part
	recorded []machine.PreparedRef
	// locksChanged is the last entry that changed prepared.
	locksChanged uint64
	// history has the state after each entry that changed prepared or recorded.
	history []txnState
	// writes has the indexes of the entries that have written each key, in ascending order.
	writes map[string][]uint64
}

func (c *Checker) partition(id raft.GroupID) *partition {
	p := c.partitions[id]
	if p == nil {
		p = &partition{id: id, history: []txnState{{}}, writes: map[string][]uint64{}}
		c.partitions[id] = p
	}
	return p
}

// Applied implements machine.Observer.
func (c *Checker) Applied(m *machine.Machine, e *machine.AppliedEntry) {
	if c.failed {
		return
	}
	p, actual := c.partition(m.Group()), stateOf(m)
	if actual.index == p.applied+1 {
		p.applied++
		first := application{Checker: c, AppliedEntry: e, machine: m, partition: p, after: &actual}
		first.translate()
	}
	c.compare(p, m, &actual)
}

// application translates the first application of an entry into steps.
type application struct {
	*Checker
	*machine.AppliedEntry
	machine   *machine.Machine
	partition *partition
	after     *txnState
	// finished is the prepared part that the entry has committed, if any.
	finished *part
	// changed is set once the entry has changed the partition's prepared or recorded.
	changed bool
}

func (a *application) about() subject {
	return subject{partition: a.partition.id, index: a.Result.Index}
}

func (a *application) is(kind machine.CommandKind) bool {
	return a.Command != nil && a.Command.Kind == kind
}

func (a *application) translate() {
	p := a.partition
	if a.Result.Term != p.term {
		p.term = a.Result.Term
		a.take(enterTerm, a.about(), interp.Value(p.id), interp.Value(p.term))
	}
	a.releaseParts()
	a.forgetParts()
	switch {
	case a.is(machine.CmdPrepare):
		a.prepare()
	case a.is(machine.CmdCommit):
		a.decide()
	case a.is(machine.CmdQueryDecision):
		a.answerQuery()
	}
	a.readKeys()
	a.writeKeys()
	if a.changed {
		p.history = append(p.history, p.expected())
	}
}

// releaseParts takes a step for each part that is no longer prepared.
func (a *application) releaseParts() {
	p := a.partition
	p.prepared = slices.DeleteFunc(p.prepared, func(old *part) bool {
		if slices.Contains(a.after.prepared, old.PreparedTxn) {
			return false
		}
		about := a.about()
		about.part = old.entry
		attempt := interp.Value(0)
		if a.Command != nil && a.Command.Txn != nil {
			attempt = attemptValue(a.Command.Txn.Attempt)
		}
		switch {
		case a.is(machine.CmdCommitPrepared):
			a.finished = old
			a.take(commitPrepared, about, old.entry, interp.Value(p.applied))
			a.requireWrites(old, about)
		case a.is(machine.CmdPrepare):
			a.take(replacePrepared, about, old.entry, attempt)
		default:
			a.take(abortPrepared, about, old.entry, attempt)
		}
		a.changed, p.locksChanged = true, p.applied
		return true
	})
}

// requireWrites requires that the entry has written each key that a committed part writes.
func (a *application) requireWrites(committed *part, about subject) {
	for i, name := range committed.names {
		key := []byte(name)
		if committed.writes(committed.keys[i]) && !slices.ContainsFunc(a.Written, func(k []byte) bool { return bytes.Equal(k, key) }) {
			a.reject("State/writes", about, fmt.Sprintf("the part was committed, but key %.100q was not written", key))
		}
	}
}

// forgetParts takes a step for each part that has left the record of a commit decision.
func (a *application) forgetParts() {
	a.partition.recorded = slices.DeleteFunc(a.partition.recorded, func(ref machine.PreparedRef) bool {
		if slices.Contains(a.after.recorded, ref) {
			return false
		}
		about := a.about()
		about.part = entryValue(ref.Group, ref.Index)
		a.take(forget, about, about.part, interp.Value(about.index))
		a.changed = true
		return true
	})
}

// executed reports whether the result says that this entry has executed its command.
func (a *application) executed() bool {
	return a.Result.Status == machine.StatusOK && !a.Result.Duplicate
}

func (a *application) prepare() {
	if !a.executed() {
		return
	}
	p, about := a.partition, a.about()
	added := a.newPart(p.id, p.applied, a.Command)
	about.part = added.entry
	a.take(prepare, about, added.entry)
	p.prepared = append(p.prepared, added)
	a.changed, p.locksChanged = true, p.applied
}

// aboutDecision returns the subject of a command in the coordinator partition.
func (a *application) aboutDecision() subject {
	about := a.about()
	about.txn = a.transaction(machine.TxnID{Coordinator: a.partition.id, Session: a.Command.Session, Seq: a.Command.Seq})
	about.attempt = a.Command.Txn.Attempt
	return about
}

// decide translates CmdCommit. An entry that writes a key commits, whatever its result says.
func (a *application) decide() {
	about := a.aboutDecision()
	if !a.executed() && len(a.Written) == 0 {
		a.abortIfUsed(about)
		return
	}
	p, t, attempt := a.partition, about.txn, attemptValue(about.attempt)
	a.take(commit, about, t.value, attempt, interp.Value(p.applied))
	for _, participant := range t.participants {
		vote := a.state.Get(a.program.vote, t.value, attempt, participant)
		p.recorded = append(p.recorded, machine.PreparedRef{Group: partitionOf(vote), Index: indexOf(vote), Decision: p.applied})
	}
	a.changed = true
}

// abortIfUsed aborts an undecided transaction if its sequence number can no longer be executed. The
// entry that caused this may be an earlier one, such as the expiry of the session.
func (a *application) abortIfUsed(about subject) {
	t := about.txn
	if a.state.Get(a.program.outcome, t.value) == a.program.undecided && !a.machine.SeqUnused(t.id.Session, t.id.Seq) {
		a.take(abort, about, t.value)
	}
}

// answerQuery translates CmdQueryDecision. The answer "commit" changes nothing, and SendCommit
// checks it.
func (a *application) answerQuery() {
	about := a.aboutDecision()
	a.abortIfUsed(about)
	if a.Result.Status == machine.StatusAborted {
		ref := a.Command.Txn.Refs[0]
		about.part = entryValue(ref.Group, ref.Index)
		a.take(rejectQuery, about, about.part)
	}
}

// readKeys takes a step for each key on which the result depends. Prepare covers the keys of a part
// that it prepares, and a decision to abort only repeats what a participant has read.
func (a *application) readKeys() {
	failed := a.Result.Status == machine.StatusConditionFailed && !a.Result.Duplicate
	switch {
	case a.is(machine.CmdPrepare) && failed:
	case a.is(machine.CmdApply) && (failed || a.executed()):
	case a.is(machine.CmdCommit) && (failed || a.executed()) && a.Command.Txn.Status == machine.StatusOK:
	default:
		return
	}
	about := a.about()
	for i := range a.Command.Ops {
		if op := &a.Command.Ops[i]; op.Kind.UsesRange() {
			a.readRange(about, lockOf(op))
		} else if readsKey(op) {
			about.key = op.Key
			a.take(readKey, about, a.partition.cover(string(op.Key)))
		}
	}
}

// writeKeys takes a step for each write that CommitPrepared does not cover.
func (a *application) writeKeys() {
	about := a.about()
	for _, about.key = range a.Written {
		name := string(about.key)
		a.partition.writes[name] = append(a.partition.writes[name], about.index)
		key := a.partition.cover(name)
		if a.finished != nil {
			a.finished.cover(name, key)
		}
		switch {
		case a.finished != nil && a.finished.writes(key):
		case a.Command != nil && a.Command.Txn != nil && !a.is(machine.CmdCommit):
			a.reject("State/writes", about, "a command of a transaction wrote the key, but committed no part that writes it")
		default:
			a.take(writeKey, about, key)
		}
	}
}
