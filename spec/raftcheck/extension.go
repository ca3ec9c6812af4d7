package raftcheck

import (
	"github.com/holdfastdb/holdfast/raft"
	"github.com/holdfastdb/holdfast/spec/interp"
)

// This file has what the checker of an importing specification needs to take its own steps in the
// same state.

// Code returns the compiled specification.
func (p *Program) Code() *interp.Program { return p.code }

// Machine returns the state of the specification. It returns nil before a replica has started and
// after a rejection, and the other functions of this file must not be called then.
func (g *Group) Machine() *interp.Machine {
	if g.rejection != nil {
		return nil
	}
	return g.machine
}

// Bootstrap returns the index of the last entry that belongs to the empty log.
func (g *Group) Bootstrap() uint64 { return g.logs.length(emptyLog) }

// EndingAt returns the log whose last entry has this index and term.
func (g *Group) EndingAt(index, term uint64) interp.Value { return g.endingAt(index, term) }

// DescribeLog describes a log for a message.
func (g *Group) DescribeLog(log interp.Value) string { return g.describeLog(log) }

// Value returns the replica as an argument of a step.
func (r *Replica) Value() interp.Value { return r.value }

// UpTo returns the log of the replica up to an index.
func (r *Replica) UpTo(index uint64) interp.Value { return r.group.upTo(r.get(varLog), index) }

// With returns the log of the replica before an entry, followed by that entry. If the contents of
// the entry are not the ones that the replica has appended, that is another log.
func (r *Replica) With(e *raft.Entry) interp.Value { return r.group.withEntry(r.UpTo(e.Index-1), e) }

// Number returns the read as an argument of a step.
func (read Read) Number() interp.Value { return read.number }
