package replica

import (
	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/machine"
	"github.com/holdfastdb/holdfast/raft"
)

// Blocked is what Reader.Read returns if a transaction may change what it reads. It is called again
// after a transaction has ended.
const Blocked = -1

// locked has the writes and linearizable reads that wait for transactions to unlock their keys
// (REP-21). All are tried again when a promise has ended.
type locked struct {
	writes fifo[lockedWrite]
	reads  fifo[lockedRead]
}

func (l *locked) any() bool { return l.writes.len()+l.reads.len() > 0 }

type lockedWrite struct {
	until   env.Instant
	command []byte
	writer  Writer
}

type lockedRead struct {
	until  env.Instant
	reader Reader
}

// lockPatience times ElectionTimeout is how long they wait. Transactions take milliseconds, unless
// a partition has no leader.
const lockPatience = 10

func (r *Replica) lockedUntil() env.Instant {
	return r.now.Add(lockPatience * r.cfg.Raft.ElectionTimeout)
}

// waitToWrite keeps a command that was not executed because of a transaction. Its number is unused.
func (r *Replica) waitToWrite(command []byte, w Writer) {
	r.writeBytes += len(command)
	r.locked.writes.push(lockedWrite{r.lockedUntil(), command, w})
}

func (r *Replica) waitToRead(rd Reader) {
	r.reads.waiting++
	r.locked.reads.push(lockedRead{r.lockedUntil(), rd})
}

// unlocked tries everything again. What is still locked waits again.
func (r *Replica) unlocked() {
	for range r.locked.writes.len() {
		w := r.locked.writes.pop()
		r.writeBytes -= len(w.command)
		r.Write(w.command, w.writer)
	}
	for r.locked.reads.len() > 0 {
		r.reads.stale = append(r.reads.stale, r.locked.reads.pop().reader)
	}
}

// dropLocked ends what has waited too long and, unless this replica leads, all writes.
func (r *Replica) dropLocked(now env.Instant) {
	if r.raft.Role() == raft.Leader {
		r.endLockedWrites(now, Locked)
	} else {
		r.endLockedWrites(env.Never, NotLeader)
	}
	r.endLockedReads(now, Locked)
}

// endLockedWrites ends the writes that wait until a time or less.
func (r *Replica) endLockedWrites(until env.Instant, why Drop) {
	for q := &r.locked.writes; q.len() > 0 && q.front().until <= until; {
		w := q.pop()
		r.writeBytes -= len(w.command)
		w.writer.WriteDropped(why)
	}
}

// endLockedReads does the same for reads.
func (r *Replica) endLockedReads(until env.Instant, why Drop) {
	for q := &r.locked.reads; q.len() > 0 && q.front().until <= until; {
		r.reads.waiting--
		q.pop().reader.ReadDropped(why)
	}
}

// lockedDeadline is when dropLocked is next due.
func (r *Replica) lockedDeadline() env.Instant {
	if !r.locked.any() {
		return env.Never
	}
	at := env.Never
	if r.locked.writes.len() > 0 {
		at = r.locked.writes.front().until
	}
	if r.locked.reads.len() > 0 {
		at = min(at, r.locked.reads.front().until)
	}
	return at
}

// Txns returns what is unfinished in the partition, as of the applied index.
func (r *Replica) Txns() *machine.TxnState { return &r.txns }

// Settled reports whether this replica leads, and has applied an entry of its term: so its state
// has everything that earlier leaders committed.
func (r *Replica) Settled() bool {
	term, _ := r.raft.TermAt(r.applied)
	return r.raft.Role() == raft.Leader && term == r.raft.Term()
}

// holdBack removes the commands from the proposals that wait for the gate, and returns them. The
// ends of transactions pass: the view is of a state without promises. A commit is refused, so that
// its promises are dropped.
func (r *Replica) holdBack() (commands [][]byte, writers []Writer) {
	pass := 0
	for i, command := range r.proposals {
		w := r.proposers[i]
		switch machine.KindOf(command) {
		case machine.CmdCommitPrepared, machine.CmdAbortPrepared, machine.CmdQueryDecision, machine.CmdForget:
			r.proposals[pass], r.proposers[pass] = command, w
			pass++
		case machine.CmdCommit:
			r.writeBytes -= len(command)
			w.WriteDropped(Overloaded)
		default:
			commands, writers = append(commands, command), append(writers, w)
		}
	}
	clear(r.proposals[pass:])
	clear(r.proposers[pass:])
	r.proposals, r.proposers = r.proposals[:pass], r.proposers[:pass]
	return commands, writers
}
