package replica

import (
	"slices"
	"time"

	"github.com/holdfastdb/holdfast/kv/limit"

	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/raft"
)

// readState holds the reads until the state machine serves them. A linearizable read is first fresh
// (it arrived in this turn), then requested (it waits for the Raft core to grant a read index), and
// then granted (it waits for the state machine to reach that index).
type readState struct {
	fresh  []Reader
	nextID uint64
	// requested has one batch for each turn with reads, sorted by id.
	requested fifo[readBatch]
	// granted is sorted by index, like the grants of the Raft core.
	granted fifo[readBatch]
	// stale holds the reads that need no grant: stale reads, and reads that are retried after their
	// read index was reached.
	stale []Reader
	// waiting counts all pending reads, including those in the apply job and those that wait for a
	// key lock.
	waiting int
}

type readBatch struct {
	id    uint64
	index uint64
	// until is when a follower stops waiting for the entries up to the granted index.
	until   env.Instant
	readers []Reader
}

// grantTimeouts is how many election timeouts a follower's granted read waits for the entries up to
// its index. They may never arrive if the follower is isolated or has been removed.
const grantTimeouts = 5

// expireGranted drops a follower's reads that timed out waiting for entries.
func (r *Replica) expireGranted(now env.Instant) {
	if r.raft.Role() == raft.Leader {
		return // a leader has all entries up to the indexes that it grants
	}
	rs := &r.reads
	for rs.granted.len() > 0 && rs.granted.front().until <= now {
		rs.drop(rs.granted.pop().readers, NotLeader)
	}
}

// grantDeadline returns when the next granted read times out.
func (r *Replica) grantDeadline() env.Instant {
	if r.reads.granted.len() == 0 || r.raft.Role() == raft.Leader {
		return env.Never
	}
	return r.reads.granted.front().until
}

// Read serves a linearizable read on the leader, using the ReadIndex protocol (REP-5).
func (r *Replica) Read(rd Reader) {
	if !r.stopped && r.raft.Role() != raft.Leader {
		rd.ReadDropped(NotLeader)
		return
	}
	r.ReadHere(rd)
}

// ReadHere serves a linearizable read on any replica. A follower requests the read index from its
// leader (mutant READ-10).
func (r *Replica) ReadHere(rd Reader) {
	if !r.stopped && r.raft.Role() != raft.Leader && r.membership.Withdrawn() {
		rd.ReadDropped(NotLeader) // The entries up to its read index would not arrive.
		return
	}
	if r.admit(rd) {
		r.reads.fresh = append(r.reads.fresh, rd)
	}
}

// ConfirmRound records that a peer knew no newer term after a round of leadership checks had begun
// (see raft.Raft.ConfirmRound).
func (r *Replica) ConfirmRound(now env.Instant, from raft.ReplicaID, term, round uint64) {
	r.advance(now)
	if !r.stopped {
		r.raft.ConfirmRound(time.Duration(now), from, term, round)
	}
}

// AnnounceRound sends heartbeats to confirm the current round of leadership checks (see
// raft.Raft.AnnounceRound).
func (r *Replica) AnnounceRound(now env.Instant) {
	r.advance(now)
	if !r.stopped {
		r.raft.AnnounceRound(time.Duration(now))
	}
}

// ReadStale serves a read from the applied state, which may lag behind the leader's.
func (r *Replica) ReadStale(rd Reader) {
	if r.admit(rd) {
		r.reads.stale = append(r.reads.stale, rd)
	}
}

// admit counts a read as pending and returns true, or drops the read if the replica has stopped, is
// halted or has too many.
func (r *Replica) admit(rd Reader) bool {
	switch {
	case r.stopped:
		rd.ReadDropped(Stopped)
	case r.halt.damage != nil:
		rd.ReadDropped(Unreadable)
	case r.reads.waiting >= r.cfg.MaxWaitingReads:
		r.limits.Observer.Reached(limit.WaitingReads)
		rd.ReadDropped(Overloaded)
	default:
		r.reads.waiting++
		return true
	}
	return false
}

// requestReadIndex requests one read index for all reads of this turn.
func (r *Replica) requestReadIndex(now env.Instant) {
	if len(r.reads.fresh) == 0 {
		return
	}
	r.reads.nextID++
	r.reads.requested.push(readBatch{id: r.reads.nextID, readers: r.reads.fresh})
	r.reads.fresh = nil
	r.raft.Read(time.Duration(now), r.reads.nextID)
}

// settleReads handles the read requests that the Raft core has granted or dropped. Both lists are
// sorted by id, and together they cover the oldest requests.
func (r *Replica) settleReads(out *raft.Output) {
	rs := &r.reads
	grants, drops := out.Reads, out.DroppedReads
	for rs.requested.len() > 0 && (len(grants) > 0 || len(drops) > 0) {
		b := rs.requested.front()
		switch {
		case len(grants) > 0 && grants[0].ID == b.id:
			granted := rs.requested.pop()
			granted.index = grants[0].Index
			granted.until = r.now.Add(grantTimeouts * r.electionTimeout)
			if n := rs.granted.len(); n > 0 && rs.granted.items[len(rs.granted.items)-1].index > granted.index {
				panic("replica: the index of read grants decreased")
			}
			rs.grant(granted)
			grants = grants[1:]
		case len(drops) > 0 && drops[0] == b.id:
			batch := rs.requested.pop()
			rs.drop(batch.readers, NotLeader)
			drops = drops[1:]
		default:
			panic("replica: the core granted reads out of order")
		}
	}
}

// grant lets the readers of a batch wait for its index, and ends its Confirmations.
func (rs *readState) grant(b readBatch) {
	var confirmed []Reader
	b.readers = slices.DeleteFunc(b.readers, func(rd Reader) bool {
		_, only := rd.(Confirmation)
		if only {
			confirmed = append(confirmed, rd)
		}
		return only
	})
	if len(b.readers) > 0 {
		rs.granted.push(b)
	}
	rs.waiting -= len(confirmed)
	for _, rd := range confirmed { // last, because a reader may stop the replica
		rd.ReadDone(b.index)
	}
}

func (rs *readState) drop(readers []Reader, why Drop) {
	rs.waiting -= len(readers)
	for _, rd := range readers {
		rd.ReadDropped(why)
	}
}

// ready removes the reads that a state machine at index can serve, and appends them to into.
func (rs *readState) ready(index uint64, into []Reader) []Reader {
	into = append(into, rs.stale...)
	clear(rs.stale)
	rs.stale = rs.stale[:0]
	for rs.granted.len() > 0 && rs.granted.front().index <= index {
		into = append(into, rs.granted.pop().readers...)
	}
	return into
}

func (rs *readState) dropAll(why Drop) {
	rs.drop(rs.fresh, why)
	rs.drop(rs.stale, why)
	rs.fresh, rs.stale = nil, nil
	for rs.requested.len() > 0 {
		rs.drop(rs.requested.pop().readers, why)
	}
	for rs.granted.len() > 0 {
		rs.drop(rs.granted.pop().readers, why)
	}
}
