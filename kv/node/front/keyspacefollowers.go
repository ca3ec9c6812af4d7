package front

import (
	"time"

	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/machine"
	"github.com/holdfastdb/holdfast/kv/replica"
	"github.com/holdfastdb/holdfast/raft"
)

const (
	// followerPatience is how long a query that has its read index waits for a follower's state
	// machine. A healthy follower needs about one sync of its disk.
	followerPatience = 25 * time.Millisecond
	// followerPause is how long a follower rejects queries after it has caught up with a late one.
	followerPause = time.Second
)

// followerReads serves the queries of keyspaces on followers, and rejects those that a follower is
// too slow for (NODE-40). Their callers then ask the leader, so a slow or hanging disk on a
// follower does not delay reads.
type followerReads struct {
	// timed are the reads that wait for a state machine, in the order of their giveUpAt. Some of them
	// have ended.
	timed []*keyspaceRead
	// slow has the followers that have been late.
	slow map[raft.GroupID]*slowFollower
}

// slowFollower rejects queries while it has late ones, and until a time.
type slowFollower struct {
	late  int
	until env.Instant
}

// followerState is the part of a keyspaceRead that belongs to followerReads.
type followerState struct {
	giveUpAt env.Instant
	// ended is set once the replica has served or dropped the read.
	ended bool
	// lateOn is set if the read was rejected before that.
	lateOn *slowFollower
}

// start passes a read to a follower, or rejects it.
func (f *followerReads) start(r *keyspaceRead) {
	now := r.Host.Now()
	if slow := f.slow[r.replica.Group()]; slow != nil && (slow.late > 0 || now < slow.until) {
		r.rejectNotLeader()
		return
	}
	if r.req.Stale {
		f.startTimer(r)
		r.use().ReadStale(r)
		return
	}
	// The time for getting the read index does not count, because the leader is just as far away.
	r.use().ReadHere(&followerGrant{reads: f, read: r})
	r.use().ReadHere(r)
}

func (f *followerReads) startTimer(r *keyspaceRead) {
	r.follower.giveUpAt = r.Host.Now().Add(followerPatience)
	f.timed = append(f.timed, r)
}

// expire rejects the reads that are late, and returns when the next one will be.
func (f *followerReads) expire(now env.Instant) env.Instant {
	for len(f.timed) > 0 {
		r := f.timed[0]
		if !r.follower.ended && now < r.follower.giveUpAt {
			return r.follower.giveUpAt
		}
		f.timed[0] = nil
		f.timed = f.timed[1:]
		if !r.follower.ended {
			f.giveUp(r)
		}
	}
	return env.Never
}

func (f *followerReads) giveUp(r *keyspaceRead) {
	group := r.replica.Group()
	if f.slow[group] == nil {
		f.slow[group] = &slowFollower{}
	}
	r.follower.lateOn = f.slow[group]
	r.follower.lateOn.late++
	r.rejectNotLeader()
}

// end notes that the replica has finished with a read, and reports whether the read still needs its
// response.
func (r *keyspaceRead) end() (unanswered bool) {
	r.follower.ended = true
	slow := r.follower.lateOn
	if slow == nil {
		return true
	}
	slow.late--
	slow.until = r.Host.Now().Add(followerPause)
	r.release()
	return false
}

// followerGrant learns when a read has its read index.
type followerGrant struct {
	reads *followerReads
	read  *keyspaceRead
}

// OnlyConfirms implements replica.Confirmation.
func (*followerGrant) OnlyConfirms() {}

// Read implements replica.Reader. It is never called.
func (*followerGrant) Read(*machine.Machine) int { return 0 }

// ReadDone implements replica.Reader.
func (g *followerGrant) ReadDone(uint64) { g.reads.startTimer(g.read) }

// ReadDropped implements replica.Reader. The read itself is dropped too.
func (*followerGrant) ReadDropped(replica.Drop) {}
