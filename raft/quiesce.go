package raft

import (
	"time"

	"github.com/holdfastdb/holdfast/raft/progress"
)

// An idle group quiesces: it sends no heartbeats and has no timers. (TiKV calls that hibernation.)
// Safety does not depend on it: a quiescent replica is merely slow, and a leader that wakes needs a
// quorum like any other. What heartbeats are for, detecting the loss of a leader or its quorum, is
// the shell's duty meanwhile (Wake).
//
// The leader decides at the time of a round, and says so in the heartbeat. A follower that agrees
// quiesces without a response; one that does not responds as usual, which wakes the leader. If the
// heartbeat is lost, the follower's election timer fires and its request wakes the leader, which it
// then follows. Any other input wakes a replica too, and a follower that wakes notifies its leader:
// so a group quiesces as a whole or, apart from messages in flight, not at all.
//
// A quiescent follower counts its leader as alive, and as heard when it wakes. So with check-quorum
// the replicas that were quiescent elect nobody before the leader had an election timeout to reach
// them: an isolated replica disrupts a quiescent group no more than an active one. That timeout
// runs once, at the end of a quiescence, and only the leader can begin another: if the leader is
// gone, the followers' timers fire, and they grant then what they refused at first.

// quiescence is whether this replica is quiescent, and what that depends on.
type quiescence struct {
	// active: the replica only waits for input, and sends nothing.
	active bool
	// notifyLeader: the leader must learn that this replica is active.
	notifyLeader bool
	// lastActivity is the time of the last request or message, other than responses to heartbeats.
	lastActivity time.Duration
	// count is how often the replica has quiesced.
	count uint64
}

// Quiescent reports whether this replica is quiescent: Deadline is Never, and it sends nothing
// after the Output of the input that made it quiesce.
func (r *Raft) Quiescent() bool { return r.quiescence.active }

// Wake ends this replica's quiescence, if there is one. A leader sends heartbeats at once. A
// follower treats its leader as heard just now, and notifies it.
//
// The shell must call it on a quiescent follower when the node of its leader (Leader) was silent
// for an ElectionTimeout (WakeSilent), restarted, or no longer runs the leader's replica; and on a
// quiescent leader when that holds for any other member. Silence counts from the last message of
// any kind, including the heartbeat that made the replica quiesce, and must be detected however
// long it has lasted: a delayed heartbeat may quiesce a follower whose leader is long gone. A
// follower that was removed while quiescent, and missed all messages about it, only finds out by
// asking: a shell that does not learn of removals otherwise should wake quiescent followers
// occasionally, such as once an hour.
func (r *Raft) Wake(now time.Duration) {
	r.advance(now)
	if r.quiescence.active {
		r.unquiesce()
	}
}

// WakeSilent is Wake for a node that was last heard at a time before now. If it has this follower's
// leader, the follower campaigns as early as it would without quiescence.
func (r *Raft) WakeSilent(now, heard time.Duration) {
	contact, quiescent := r.election.lastContact, r.quiescence.active
	r.Wake(now)
	if !quiescent || r.role == Leader {
		return
	}
	contact = min(max(contact, heard), r.now)
	r.election.deadline -= r.now - contact
	r.election.lastContact = contact
}

// sinceHeard returns how long a peer has not responded to this leader. Quiescence does not count as
// silence, however far inputs that wake nobody have advanced the clock: the leader sends nothing
// to respond to, and the shell wakes it when the peer's node fails.
func (r *Raft) sinceHeard(p *peer) time.Duration {
	if r.quiescence.active {
		return 0
	}
	return r.now - p.lastContact
}

func (r *Raft) unquiesce() {
	r.quiescence.active, r.quiescence.notifyLeader, r.quiescence.lastActivity = false, false, r.now
	// Nobody checked the disk meanwhile: its timeout starts again.
	for i := range r.log.writes {
		r.log.writes[i].at = r.now
	}
	if r.role != Leader {
		r.quiescence.notifyLeader = true
		r.election.lastContact = r.now
		r.resetElectionTimer()
		return
	}
	r.beginRound()
	r.leading.wakeRound = r.leading.round
	r.awaitFirstResponses()
	for i := range r.peers {
		r.peers[i].lastContact = r.now
	}
}

// noteActivity records that something is requested of this replica.
func (r *Raft) noteActivity() {
	r.quiescence.lastActivity = r.now
	if r.quiescence.active || r.leader == 0 {
		r.wake()
	}
}

// wake wakes this replica and reports whether it knows a leader. One that may not campaign, and so
// has no timer, notifies all peers if it knows no leader: otherwise a learner that restarts while
// the group is quiescent would never hear of one.
func (r *Raft) wake() bool {
	if r.quiescence.active {
		r.unquiesce()
		return true
	}
	r.quiescence.notifyLeader = r.cfg.QuiesceAfter > 0 && !r.promotable()
	return false
}

// noteMessage records a message.
func (r *Raft) noteMessage(m *Message) {
	if m.Type != MsgHeartbeatResp {
		r.quiescence.lastActivity = r.now
	}
	if r.quiescence.active {
		r.wakeOn(m)
	}
}

// wakeOn wakes this replica for a message. A leader ignores responses that were in flight when it
// quiesced. Round 0 is not a response to a round but a follower's notification.
func (r *Raft) wakeOn(m *Message) {
	if r.role == Leader && m.Type == MsgHeartbeatResp && m.Term == r.term && m.Round > 0 && m.Round < r.leading.round {
		return
	}
	r.unquiesce()
	// The sender needs no notification.
	r.quiescence.notifyLeader = r.quiescence.notifyLeader && m.From != r.leader
}

// notifyAwake tells a leader that may be quiescent that this replica is not: otherwise the follower
// might campaign, which only heartbeats prevent. A replica that knows no leader notifies all peers,
// unless its election timer will.
func (r *Raft) notifyAwake() {
	r.quiescence.notifyLeader = false
	if r.leader == 0 && r.promotable() {
		return
	}
	for i := range r.peers {
		if to := r.peers[i].id; r.leader == 0 || r.leader == to {
			r.send(Message{Type: MsgHeartbeatResp, To: to, LogIndex: r.following.matched})
		}
	}
}

// idle reports whether this leader can quiesce its group: all members durably have its whole log,
// all of that is committed and applied, and nothing is pending. That includes the configuration:
// completeConfigChange would have work to do otherwise.
func (r *Raft) idle() bool {
	if r.now-r.quiescence.lastActivity < r.cfg.QuiesceAfter {
		return false
	}
	if !r.committedInTerm() || r.applied != r.log.last || r.leading.transfer.to != 0 || !r.settled() {
		return false
	}
	for i := range r.peers {
		p := &r.peers[i]
		if p.progress.State() != progress.Replicate || p.progress.Match() != r.log.last || p.progress.Fetching() != 0 {
			return false
		}
		// What was known before the last quiescence does not count.
		if r.now-p.lastContact >= r.cfg.ElectionTimeout || p.round < r.leading.wakeRound {
			return false
		}
	}
	return true
}

// settled reports whether no write, response or read is pending.
func (r *Raft) settled() bool {
	s := &r.reads
	return !r.mustPersist() && len(r.log.writes) == 0 && s.pending()+len(s.remote)+len(s.confirmingRemote) == 0
}

// quiesceLeader quiesces the leader; the round that just began tells the others. It ends the lease:
// there is no later round to count one from.
func (r *Raft) quiesceLeader() {
	r.quiesce()
	r.leading.starts = roundStarts{}
}

// quiesceDeadline is when a leader without peers checks whether it can quiesce.
func (r *Raft) quiesceDeadline() time.Duration {
	if r.cfg.QuiesceAfter == 0 {
		return Never
	}
	return max(r.leading.heartbeat, r.quiescence.lastActivity+r.cfg.QuiesceAfter)
}

// quiesceFollower quiesces this follower at its leader's request, if it has the leader's whole log
// and nothing is pending. It must have followed that leader already: a delayed heartbeat must not
// stop a replica that is about to campaign. With QuiesceAfter 0 it never quiesces, since its shell
// does not know that it must wake it.
func (r *Raft) quiesceFollower(m *Message) bool {
	if r.cfg.QuiesceAfter == 0 || r.log.last != m.LogIndex || r.log.lastTerm() != m.LogTerm || r.commit != m.Commit || !r.settled() {
		return false
	}
	r.quiesce()
	return true
}

func (r *Raft) quiesce() {
	r.quiescence.active = true
	r.quiescence.count++
}
