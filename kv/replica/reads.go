package replica

import (
	"time"

	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/raft"
)

// readState has the reads until the state machine serves them: fresh (this turn), asked (waiting
// for a grant), granted (waiting for the state machine).
type readState struct {
	fresh  []Reader
	nextID uint64
	// asked has one batch for each turn with reads, ascending in id.
	asked fifo[readBatch]
	// granted is ascending in index, like the core's grants.
	granted fifo[readBatch]
	// stale reads need no grant.
	stale []Reader
	// waiting counts the readers in all of the above.
	waiting int
}

type readBatch struct {
	id    uint64
	index uint64
	// until is how long a follower waits for the entries up to the granted index.
	until   env.Instant
	readers []Reader
}

// grantPatience times ElectionTimeout is how long a follower's granted read waits for the entries
// up to its index. They may never arrive: the follower may be isolated or removed.
const grantPatience = 5

// expireGranted drops a follower's reads that timed out waiting for entries.
func (r *Replica) expireGranted(now env.Instant) {
	if r.raft.Role() == raft.Leader {
		return // it has all entries that it grants
	}
	rs := &r.reads
	for rs.granted.len() > 0 && rs.granted.front().until <= now {
		rs.drop(rs.granted.pop().readers, NotLeader)
	}
}

// grantDeadline is when expireGranted is next due.
func (r *Replica) grantDeadline() env.Instant {
	if r.reads.granted.len() == 0 || r.raft.Role() == raft.Leader {
		return env.Never
	}
	return r.reads.granted.front().until
}

// Read serves a linearizable read on the leader, with the core's read index (REP-5).
func (r *Replica) Read(rd Reader) {
	if !r.stopped && r.raft.Role() != raft.Leader {
		rd.ReadDropped(NotLeader)
		return
	}
	r.ReadHere(rd)
}

// ReadHere serves a linearizable read on any replica: a follower requests the read index from its
// leader (READ-10).
func (r *Replica) ReadHere(rd Reader) {
	if r.admit(rd) {
		r.reads.fresh = append(r.reads.fresh, rd)
	}
}

// ConfirmRound records that a peer had no newer term after a round of reads had begun
// (raft.Raft.ConfirmRound).
func (r *Replica) ConfirmRound(now env.Instant, from raft.ReplicaID, term, round uint64) {
	r.now = max(r.now, now)
	if !r.stopped {
		r.raft.ConfirmRound(time.Duration(now), from, term, round)
	}
}

// AnnounceRound has heartbeats confirm the round of reads (raft.Raft.AnnounceRound).
func (r *Replica) AnnounceRound(now env.Instant) {
	r.now = max(r.now, now)
	if !r.stopped {
		r.raft.AnnounceRound(time.Duration(now))
	}
}

// ReadStale serves a read from the applied state.
func (r *Replica) ReadStale(rd Reader) {
	if r.admit(rd) {
		r.reads.stale = append(r.reads.stale, rd)
	}
}

// admit counts a read, or drops it if there are too many.
func (r *Replica) admit(rd Reader) bool {
	switch {
	case r.stopped:
		rd.ReadDropped(Stopped)
	case r.reads.waiting >= r.cfg.MaxWaitingReads:
		rd.ReadDropped(Overloaded)
	default:
		r.reads.waiting++
		return true
	}
	return false
}

// askReads requests one grant for all reads of this turn.
func (r *Replica) askReads(now env.Instant) {
	if len(r.reads.fresh) == 0 {
		return
	}
	r.reads.nextID++
	r.reads.asked.push(readBatch{id: r.reads.nextID, readers: r.reads.fresh})
	r.reads.fresh = nil
	r.raft.Read(time.Duration(now), r.reads.nextID)
}

// settleReads handles the core's grants and drops. Both are ascending in id, and together cover the
// oldest requests.
func (r *Replica) settleReads(out *raft.Output) {
	rs := &r.reads
	grants, drops := out.Reads, out.DroppedReads
	for rs.asked.len() > 0 && (len(grants) > 0 || len(drops) > 0) {
		b := rs.asked.front()
		switch {
		case len(grants) > 0 && grants[0].ID == b.id:
			granted := rs.asked.pop()
			granted.index = grants[0].Index
			granted.until = r.now.Add(grantPatience * r.cfg.Raft.ElectionTimeout)
			if n := rs.granted.len(); n > 0 && rs.granted.items[len(rs.granted.items)-1].index > granted.index {
				panic("replica: the index of read grants went back")
			}
			rs.granted.push(granted)
			grants = grants[1:]
		case len(drops) > 0 && drops[0] == b.id:
			batch := rs.asked.pop()
			rs.drop(batch.readers, NotLeader)
			drops = drops[1:]
		default:
			panic("replica: the core granted reads out of order")
		}
	}
}

func (rs *readState) drop(readers []Reader, why Drop) {
	rs.waiting -= len(readers)
	for _, rd := range readers {
		rd.ReadDropped(why)
	}
}

// ready returns the reads that a state machine at index can serve.
func (rs *readState) ready(index uint64, into []Reader) []Reader {
	into = append(into, rs.stale...)
	clear(rs.stale)
	rs.stale = rs.stale[:0]
	for rs.granted.len() > 0 && rs.granted.front().index <= index {
		into = append(into, rs.granted.pop().readers...)
	}
	return into
}

func (r *Replica) dropReads(why Drop) {
	rs := &r.reads
	rs.drop(rs.fresh, why)
	rs.drop(rs.stale, why)
	rs.fresh, rs.stale = nil, nil
	for rs.asked.len() > 0 {
		rs.drop(rs.asked.pop().readers, why)
	}
	for rs.granted.len() > 0 {
		rs.drop(rs.granted.pop().readers, why)
	}
}

// fifo is a queue in one slice that reuses its space.
type fifo[T any] struct {
	items []T
	head  int
}

func (q *fifo[T]) len() int { return len(q.items) - q.head }

func (q *fifo[T]) push(v T) {
	if q.head > 0 && q.head*2 >= len(q.items) && len(q.items) == cap(q.items) {
		n := copy(q.items, q.items[q.head:])
		clear(q.items[n:])
		q.items, q.head = q.items[:n], 0
	}
	q.items = append(q.items, v)
}

func (q *fifo[T]) front() *T { return &q.items[q.head] }

func (q *fifo[T]) pop() T {
	var zero T
	v := q.items[q.head]
	q.items[q.head] = zero
	q.head++
	if q.head == len(q.items) {
		q.items, q.head = q.items[:0], 0
	}
	return v
}
