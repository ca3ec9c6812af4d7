package replica

import (
	"slices"
	"time"

	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/flow"
	"github.com/holdfastdb/holdfast/kv/machine"
	"github.com/holdfastdb/holdfast/raft"
)

// Barrier is the write barrier. It pauses a leader's writes so that a cluster snapshot can capture
// all partitions at one point in time (REP-18). Writes that arrive meanwhile wait, and are proposed
// when the barrier is lifted.
//
// A client that takes a cluster snapshot calls View on every partition, waits until each has taken
// its view, and then calls Confirm on all of them. At any instant between the last view and the
// first confirmation, each partition was in the state of its view: its leader had proposed nothing
// since, and no other leader can have committed anything, or the confirmation, which needs a
// majority, would have failed.
type Barrier struct {
	*core
	state *machineState
	reads leaderReads
	pause
	// cooldownUntil is the earliest time at which writes may be paused again.
	cooldownUntil env.Instant
}

// leaderReads serves linearizable reads on a leader.
type leaderReads interface{ Read(rd Reader) }

// pause describes the current pause of writes.
type pause struct {
	// snapshot is the id of the cluster snapshot that paused writes, or 0 if they are not paused.
	snapshot uint64
	// since is when the pause began. until is when it times out, or Never without a pause.
	since, until env.Instant
	// term and lastIndex are the leader's term and last log index when the pause began.
	term, lastIndex uint64
	// view waits for the state after lastIndex. It is nil once the apply job has taken it.
	view Reader
}

// View pauses writes for a cluster snapshot, at most for limit, and lets v read the state once all
// commands in the log are applied.
func (b *Barrier) View(now env.Instant, snapshot uint64, limit time.Duration, v Reader) {
	switch {
	case b.stopped:
		v.ReadDropped(Stopped)
	case b.raft.Role() != raft.Leader:
		v.ReadDropped(NotLeader)
	case b.active() || now < b.cooldownUntil:
		v.ReadDropped(Overloaded)
	default:
		b.pause = pause{
			snapshot: snapshot, since: now, until: now.Add(limit), term: b.raft.Term(), lastIndex: b.raft.LastIndex(), view: v,
		}
	}
}

// active reports whether the barrier is in place.
func (b *Barrier) active() bool { return b.snapshot != 0 }

// takeView returns the reader of the view if it may read after entries, which end at index, are
// applied; otherwise nil. The view waits until no prepared transaction is left, so that it contains
// each transaction either completely or not at all.
func (b *Barrier) takeView(index uint64, entries []raft.Entry) Reader {
	prepares := func(e raft.Entry) bool { return machine.KindOf(e.Data) == machine.CmdPrepare }
	if b.view == nil || index < b.lastIndex || b.state.txns.Prepared > 0 || slices.ContainsFunc(entries, prepares) {
		return nil
	}
	view := b.view
	b.view = nil
	return view
}

// pausesWrites reports whether writes must wait. It lifts the barrier if the pause has timed out,
// or if another leader may be accepting writes.
func (b *Barrier) pausesWrites(now env.Instant) bool {
	if !b.active() {
		return false
	}
	if now < b.until && b.leadsIn(b.term) {
		return true
	}
	b.lift()
	return false
}

// takePaused removes the writes that must wait for the barrier from the queue, and returns them.
// Commands that resolve transactions stay queued, because the view waits for a state without
// prepared transactions. A commit is rejected, so that its prepared transactions are aborted.
func takePaused(q *writeQueue) (commands [][]byte, writers []Writer) {
	kept := 0
	for i, command := range q.commands {
		w := q.writers[i]
		switch machine.KindOf(command) {
		case machine.CmdCommitPrepared, machine.CmdAbortPrepared, machine.CmdQueryDecision, machine.CmdForget:
			q.commands[kept], q.writers[kept] = command, w
			kept++
		case machine.CmdCommit:
			q.pendingBytes -= len(command)
			w.WriteDropped(Overloaded)
		default:
			commands, writers = append(commands, command), append(writers, w)
		}
	}
	q.truncate(kept)
	return commands, writers
}

// lift resumes writes, and starts the cooldown.
func (b *Barrier) lift() {
	if !b.active() {
		return
	}
	view := b.view
	b.cooldownUntil = b.now.Add(flow.Cooldown(b.now.Sub(b.since)))
	b.pause = pause{until: env.Never}
	if view != nil {
		view.ReadDropped(BarrierLifted)
	}
}

// Lift resumes writes early, if this cluster snapshot paused them.
func (b *Barrier) Lift(snapshot uint64) {
	if b.snapshot == snapshot {
		b.lift()
	}
}

// Confirm checks that writes have been paused from the time of the view until some instant after
// this call. If so, it lifts the barrier and calls c.ReadDone; otherwise it calls c.ReadDropped.
func (b *Barrier) Confirm(snapshot uint64, c Reader) {
	if b.runningLeader() && (b.snapshot != snapshot || b.view != nil) {
		c.ReadDropped(BarrierLifted)
		return
	}
	b.reads.Read(&confirmation{Reader: c, barrier: b, snapshot: snapshot, term: b.term})
}

// confirmation is an empty linearizable read, which waits for a majority to confirm the leader.
type confirmation struct {
	Reader
	barrier  *Barrier
	snapshot uint64
	term     uint64
}

// Read implements Reader.
func (c *confirmation) Read(*machine.Machine) int { return 0 }

// ReadDone implements Reader.
func (c *confirmation) ReadDone(index uint64) {
	b := c.barrier
	if b.snapshot != c.snapshot || b.term != c.term || !b.leadsIn(c.term) {
		c.Reader.ReadDropped(BarrierLifted)
		return
	}
	b.lift()
	c.Reader.ReadDone(index)
}
