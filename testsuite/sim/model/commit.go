package model

import (
	"slices"

	"github.com/holdfastdb/holdfast/checker/verdict"
	"github.com/holdfastdb/holdfast/kv/kvop"
	"github.com/holdfastdb/holdfast/kv/machine"
)

// This file has the participant's side of two-phase commit.

// txnID returns the ID of the transaction that a command of two-phase commit belongs to.
func txnID(c *machine.Command) machine.TxnID {
	return machine.TxnID{Coordinator: c.Txn.Coordinator, Session: c.Session, Seq: c.Seq}
}

func (p *partition) preparedByID(id machine.TxnID) *execution {
	for _, x := range p.prepared {
		if txnID(x.command) == id {
			return x
		}
	}
	return nil
}

// prepare evaluates a part of a transaction and locks its keys. If it succeeds, it replaces the
// part that an earlier attempt has prepared.
func (p *partition) prepare(e *Entry, c *machine.Command) *verdict.Violation {
	old := p.preparedByID(txnID(c))
	switch {
	case p.restore.inProgress:
		return p.mustReject(e, "restoring", "the partition is being restored")
	case old != nil && !old.command.Txn.Attempt.Before(c.Txn.Attempt):
		return p.mustReject(e, "duplicate", "the same or a later attempt is prepared")
	case p.locked(c.Ops, old):
		return p.mustReject(e, "locked", "a prepared transaction has locked one of its keys")
	case e.Report != nil && (e.Report.Result.Status == machine.StatusBlocked || e.Report.Result.Status == machine.StatusInvalid):
		return nil // The number and the size of prepared transactions are limited.
	}
	x := p.evaluate(e.Index, c)
	if v := p.record(e, x); v != nil || x.failed {
		return v
	}
	if old != nil {
		old.abortedAt = e.Index
		p.unlock(old)
	}
	p.prepared = append(p.prepared, x)
	return nil
}

// endPrepared commits or aborts a prepared transaction, unless it has ended already.
func (p *partition) endPrepared(index uint64, c *machine.Command) {
	x := p.executionAt(c.Txn.Index)
	if c.Kind == machine.CmdAbortPrepared && c.Txn.Index == 0 {
		if x = p.preparedByID(txnID(c)); x != nil && c.Txn.Attempt.Before(x.command.Txn.Attempt) {
			return
		}
	}
	if !slices.Contains(p.prepared, x) {
		return
	}
	p.unlock(x)
	if c.Kind == machine.CmdAbortPrepared {
		x.abortedAt = index
		return
	}
	x.committedAt = index
	p.install(index, x)
}

func (p *partition) unlock(x *execution) {
	p.prepared = slices.DeleteFunc(p.prepared, func(other *execution) bool { return other == x })
}

// executionAt returns the execution at a log index, or nil.
func (p *partition) executionAt(index uint64) *execution {
	i, found := slices.BinarySearchFunc(p.executions, index, func(x *execution, index uint64) int { return int(int64(x.index - index)) })
	if !found {
		return nil
	}
	return p.executions[i]
}

func onLease(op *kvop.Op) bool {
	return op.Kind == kvop.GrantLease || op.Kind == kvop.RenewLease || op.Kind == kvop.RevokeLease
}

func writesKey(op *kvop.Op) bool { return op.Kind != kvop.Get && !checksRange(op) && !onLease(op) }

// locked reports whether an operation conflicts with a prepared transaction other than except. The
// key of a lease operation counts only if it has a condition, and only from level 7 on.
func (p *partition) locked(ops []kvop.Op, except *execution) bool {
	for i := range ops {
		op := &ops[i]
		if checksRange(op) {
			if p.lockedRange(op, except) {
				return true
			}
		} else if deletesRange(op) {
			if p.lockedForDelete(op, except) {
				return true
			}
		} else if (!onLease(op) || op.Cond != kvop.CondNone && p.level >= 7) && p.lockedKey(string(op.Key), writesKey(op), except) {
			return true
		}
	}
	return false
}

func (p *partition) lockedKey(key string, write bool, except *execution) bool {
	for _, x := range p.prepared {
		for i := range x.steps {
			s := &x.steps[i]
			if uses := inRange(s.op, key) || !onRange(s.op) && string(s.op.Key) == key; x != except && uses && (write || s.changed) {
				return true
			}
		}
	}
	return false
}

// parts returns an execution together with the prepared transactions that it commits. It has nil
// for a reference to an entry that prepared nothing.
func (m *Model) parts(x *execution) []*execution {
	parts := []*execution{x}
	if x.command.Kind == machine.CmdCommit && x.succeeded() {
		for _, ref := range x.command.Txn.Refs {
			parts = append(parts, m.partition(uint64(ref.Group)).executionAt(ref.Index))
		}
	}
	return parts
}

// belongsTo reports whether x prepares a part of the transaction of a decision.
func (x *execution) belongsTo(decision *execution) bool {
	c := x.command
	return c.Kind == machine.CmdPrepare && uint64(c.Txn.Coordinator) == decision.partition &&
		c.Session == decision.command.Session && c.Seq == decision.command.Seq
}

// checkAtomicity checks MODEL-4.
func (m *Model) checkAtomicity() *verdict.Violation {
	for _, p := range m.sortedPartitions() {
		for _, x := range p.executions {
			if x.committedAt != 0 && m.decisions[x.position] == nil {
				return violationf("atomicity/undecided", "entry %d committed the transaction that entry %d prepared, but no decision lists it",
					x.committedAt, x.index).On(p.id, 0)
			}
			for i, part := range m.parts(x)[1:] {
				ref := x.command.Txn.Refs[i]
				switch {
				case part == nil || part.failed || !part.belongsTo(x):
					return violationf("atomicity/unprepared", "entry %d committed a transaction that entry %d of partition %d did not prepare",
						x.index, ref.Index, ref.Group).On(p.id, 0)
				case part.abortedAt != 0:
					return violationf("atomicity/aborted", "entry %d committed a transaction that entry %d of partition %d aborted",
						x.index, part.abortedAt, ref.Group).On(p.id, 0)
				}
			}
		}
	}
	return nil
}
