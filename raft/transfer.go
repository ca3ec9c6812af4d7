package raft

import (
	"errors"
	"time"
)

// Errors of Transfer, besides ErrNotLeader.
var (
	// ErrTransferring: nothing was done; a leadership transfer is in progress.
	ErrTransferring = errors.New("raft: a leadership transfer is in progress; nothing was done, try again shortly")
	// ErrBadTransfer: no transfer was started.
	ErrBadTransfer = errors.New("raft: the target must be another voter that responded recently; nothing was done")
)

// transfer is a leadership transfer in progress (dissertation §3.10).
type transfer struct {
	// to is the target, 0 if there is no transfer; until is when it times out.
	to    ReplicaID
	until time.Duration
	// sentRound is the timed round in which MsgTimeoutNow was last sent.
	sentRound uint64
}

// Transfer transfers the leadership to another voter. 0 picks the best one that responded within
// the last ElectionTimeout: of the highest priority (confchange.Member.Priority), then with the
// longest log. The leader takes no proposals until the target has its whole log and was told to
// campaign, for at most one ResponseTimeout. Success is not guaranteed; Leader returns the outcome.
// Errors: ErrNotLeader, ErrTransferring if a transfer to another replica is in progress,
// ErrBadTransfer.
func (r *Raft) Transfer(now time.Duration, to ReplicaID) error {
	r.advance(now)
	r.noteActivity()
	if r.role != Leader {
		return ErrNotLeader
	}
	if busy := r.leading.transfer.to; busy != 0 {
		if busy == to {
			return nil
		}
		return ErrTransferring
	}
	if to == 0 {
		to = r.bestTarget()
	}
	if to == r.id || r.peer(to) == nil || !r.isIncomingVoter(to) {
		return ErrBadTransfer
	}
	r.leading.transfer = transfer{to: to, until: r.now + r.ResponseTimeout()}
	return nil
}

// Transferring returns the target of this leader's transfer, 0 if there is none.
func (r *Raft) Transferring() ReplicaID { return r.leading.transfer.to }

// bestTarget returns the voter that should lead next, 0 if none responded recently.
func (r *Raft) bestTarget() ReplicaID {
	var best *peer
	for i := range r.peers {
		p := &r.peers[i]
		if !r.isIncomingVoter(p.id) || r.sinceHeard(p) >= r.cfg.ElectionTimeout {
			continue
		}
		if best == nil || r.preferred(p, best) {
			best = p
		}
	}
	if best == nil {
		return 0
	}
	return best.id
}

func (r *Raft) preferred(p, than *peer) bool {
	if a, b := r.priority(p.id), r.priority(than.id); a != b {
		return a > b
	}
	return p.progress.Match() > than.progress.Match()
}

// isIncomingVoter reports whether the replica is a voter of the incoming configuration.
func (r *Raft) isIncomingVoter(id ReplicaID) bool {
	m, _ := r.latest().config.Member(uint64(id))
	return m.Voter
}

// priority is the replica's priority as leader.
func (r *Raft) priority(id ReplicaID) uint8 {
	m, _ := r.latest().config.Member(uint64(id))
	return m.Priority
}

// transferAway starts to end the leadership of a replica that a committed configuration left
// without a vote (dissertation §4.2.2): a transfer spares the group an election timeout. The leader
// steps down when that is done or has failed, at once if there is no target.
func (r *Raft) transferAway() {
	if r.leading.transfer.to != 0 {
		return
	}
	to := r.bestTarget()
	if to == 0 {
		r.becomeFollower(r.term)
		return
	}
	r.leading.transfer = transfer{to: to, until: r.now + r.ResponseTimeout()}
}

// mustStepDown reports whether this leader only waits for its transfer.
func (r *Raft) mustStepDown() bool {
	c := r.latest()
	return c.index <= r.commit && !c.config.Joint() && !r.config.Contains(uint64(r.id))
}

// advanceTransfer sends MsgTimeoutNow to the target once it has the whole log, and again with each
// timed round in case it is lost. From the first time on this leader has no lease: the target's
// voters do not wait for it (mutant LEASE-03), and the message may arrive after the transfer timed
// out (mutant LEASE-04).
func (r *Raft) advanceTransfer() {
	t := &r.leading.transfer
	if t.to == 0 {
		return
	}
	p := r.peer(t.to)
	if p == nil || !r.isIncomingVoter(t.to) {
		// A configuration without it took effect meanwhile.
		r.endTransfer()
		if r.mustStepDown() {
			r.transferAway()
		}
		return
	}
	if p.progress.Match() != r.log.last || t.sentRound == r.leading.timed {
		return
	}
	t.sentRound = r.leading.timed
	r.leading.sentTimeoutNow = true
	r.send(Message{Type: MsgTimeoutNow, To: t.to})
}

// tickTransfer ends a transfer that timed out, so that proposals are accepted again (mutant
// LIVE-01).
func (r *Raft) tickTransfer() {
	if t := &r.leading.transfer; t.to == 0 || r.now < t.until {
		return
	}
	r.endTransfer()
	if r.mustStepDown() {
		r.becomeFollower(r.term)
	}
}

func (r *Raft) endTransfer() { r.leading.transfer = transfer{} }

// onTimeoutNow campaigns at once, without pre-vote, at the request of the current leader. A replica
// without a vote in its own latest configuration has nothing to campaign for (mutant ELEC-21).
func (r *Raft) onTimeoutNow(m *Message) {
	if m.From != r.leader || !r.promotable() || !r.config.Contains(uint64(r.id)) || r.diskHangs() {
		return
	}
	r.becomeCandidate()
	r.election.transfer = true
	r.election.deadline += transferGrace * r.cfg.ElectionTimeout
}
