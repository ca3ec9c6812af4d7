package replica

import (
	"fmt"
	"slices"
	"time"

	"github.com/holdfastdb/holdfast/kv/limit"

	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/machine"
	"github.com/holdfastdb/holdfast/raft"
)

// writeQueue holds the writes that have not been proposed yet, and limits the memory of all pending
// writes (REP-8).
type writeQueue struct {
	*core
	// commands and writers are parallel, in the order of arrival.
	commands [][]byte
	writers  []Writer
	// pendingBytes is the size of the commands of all pending writes: those that are queued here,
	// those that are appended to the log, and those that wait for a key lock.
	pendingBytes int
	maxBytes     int
}

// submit queues a write, or drops it if the replica cannot accept it.
func (q *writeQueue) submit(command []byte, w Writer) {
	switch {
	case q.stopped:
		w.WriteDropped(Stopped)
	case q.raft.Role() != raft.Leader:
		w.WriteDropped(NotLeader)
	case q.pendingBytes > 0 && q.pendingBytes+len(command) > q.maxBytes:
		q.limits.Observer.Reached(limit.PendingWriteBytes)
		w.WriteDropped(Overloaded)
	default:
		q.pushBack(command, w)
	}
}

// pushBack queues a write after all others, regardless of the limit.
func (q *writeQueue) pushBack(command []byte, w Writer) {
	q.pendingBytes += len(command)
	q.commands = append(q.commands, command)
	q.writers = append(q.writers, w)
}

// pushFront queues a write before all others, regardless of the limit.
func (q *writeQueue) pushFront(command []byte, w Writer) {
	q.pendingBytes += len(command)
	q.commands = slices.Insert(q.commands, 0, command)
	q.writers = slices.Insert(q.writers, 0, w)
}

// dropAll ends all queued writes.
func (q *writeQueue) dropAll(why Drop) {
	q.dropExcept(why, func([]byte) bool { return false })
}

// dropExcept ends the queued writes, except those whose command is to be kept.
func (q *writeQueue) dropExcept(why Drop, keep func(command []byte) bool) {
	kept := 0
	for i, w := range q.writers {
		if keep(q.commands[i]) {
			q.commands[kept], q.writers[kept] = q.commands[i], w
			kept++
			continue
		}
		q.pendingBytes -= len(q.commands[i])
		w.WriteDropped(why)
	}
	q.truncate(kept)
}

// truncate keeps the first n writes. The caller has taken over the others.
func (q *writeQueue) truncate(n int) {
	clear(q.commands[n:])
	clear(q.writers[n:])
	q.commands, q.writers = q.commands[:n], q.writers[:n]
}

// appendedWrite is a write whose entry is in the log.
type appendedWrite struct {
	index uint64
	term  uint64
	// size is the length of the command.
	size   int
	writer Writer
}

// Write proposes a command at the end of this turn. The command is encoded by machine.AppendCommand
// and has at most raft.MaxEntryBytes. The write is dropped as Overloaded if the pending writes
// would exceed twice Raft.MaxUncommittedBytes (REP-8).
func (r *Replica) Write(command []byte, w Writer) { r.writes.submit(command, w) }

// Proposing returns the writers of the entries that the Raft core reports in an EventPropose. Only
// the core's observer may call it, during that event.
func (r *Replica) Proposing() []Writer { return r.writes.writers }

// propose proposes the writes of this turn, except those that the write barrier pauses.
func (r *Replica) propose(now env.Instant) {
	q := &r.writes
	if r.barrier.pausesWrites(now) {
		commands, writers := takePaused(q)
		r.appendQueued(now)
		q.commands, q.writers = append(q.commands, commands...), append(q.writers, writers...)
		return
	}
	r.levels.propose(q)
	r.leaseClock.propose(now, r.applySince, q)
	r.appendQueued(now)
}

// appendQueued passes all queued writes to the Raft core as one batch.
func (r *Replica) appendQueued(now env.Instant) {
	q := &r.writes
	if len(q.commands) == 0 {
		return
	}
	first, term, err := r.raft.Propose(time.Duration(now), q.commands)
	if r.limits.Observer.If(limit.UncommittedBytes, err == raft.ErrOverloaded) {
		// Bulk writes rarely fill the log to the last byte, so renewals need not share their fate.
		q.dropExcept(Overloaded, machine.KeepsLeases)
		if len(q.commands) == 0 {
			return
		}
		first, term, err = r.raft.Propose(time.Duration(now), q.commands)
	}
	switch err {
	case nil:
		if term != r.appendedTerm {
			r.abandonAppended()
			r.appendedTerm = term
		}
		for i, w := range q.writers {
			r.appended.push(appendedWrite{index: first + uint64(i), term: term, size: len(q.commands[i]), writer: w})
		}
		q.truncate(0) // the Raft core keeps the commands, but not the slice that held them
	case raft.ErrNotLeader:
		q.dropAll(NotLeader)
	case raft.ErrOverloaded, raft.ErrTransferring:
		q.dropAll(Overloaded)
	default:
		panic(fmt.Sprintf("replica: partition %d: a command cannot be proposed: %v", r.group, err))
	}
}

// abandonAppended ends the writes that were appended in a leadership that is over. Their outcome is
// unknown, because the next leader may still commit their entries (REP-4).
func (r *Replica) abandonAppended() {
	for r.appended.len() > 0 {
		r.writes.pendingBytes -= r.appended.front().size
		r.appended.pop().writer.WriteDropped(Unknown)
	}
}

// complete passes the result of an applied entry to its writer, if this replica proposed the entry
// (REP-3).
func (r *Replica) complete(res *machine.Result, command []byte) {
	for r.appended.len() > 0 && r.appended.front().index <= res.Index {
		a := r.appended.pop()
		r.writes.pendingBytes -= a.size
		switch {
		case a.index == res.Index && a.term == res.Term && res.Status == machine.StatusBlocked && machine.KindOf(command) == machine.CmdApply:
			r.lockWait.addWrite(command, a.writer)
		case a.index == res.Index && a.term == res.Term:
			a.writer.Written(res)
		case a.index == res.Index:
			// Another leader's entry is committed at this index, so the entry proposed here never
			// will be (§5.4.3, State Machine Safety).
			a.writer.WriteDropped(NotLeader)
		default:
			panic(fmt.Sprintf("replica: entry %d was applied before the write of entry %d was completed",
				res.Index, a.index))
		}
	}
}
