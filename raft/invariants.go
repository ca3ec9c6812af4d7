package raft

import (
	"errors"
	"fmt"
	"time"

	"github.com/holdfastdb/holdfast/raft/progress"
)

// checkpoint is the state at the last check, for invariants on changes. Only CheckInvariants
// allocates it.
type checkpoint struct {
	term, commit, commitTerm, applied uint64
	vote                              ReplicaID
	role                              Role
	last, acked, round                uint64
	sentTimeoutNow                    bool
	resets, configIndex               uint64
	match                             []peerMatch
	quiescences                       uint64
	quiescent                         bool
	leader                            ReplicaID
	snapIndex                         uint64
	lastContact, electionDeadline     time.Duration
}

type peerMatch struct {
	id    ReplicaID
	match uint64
}

// CheckInvariants returns an error that names the first violated invariant, of the state or of the
// change since the last call. Its cost does not depend on the length of the log, so it can follow
// every step of a simulation.
func (r *Raft) CheckInvariants() error {
	var violation error
	fails := func(err error) bool {
		violation = err
		return err != nil
	}
	if fails(r.log.check()) || fails(r.checkState()) || fails(r.checkPromises()) || fails(r.checkLeader()) || fails(r.checkReads()) ||
		fails(r.checkTransfer()) || fails(r.checkMembership()) || fails(r.checkSnapshots()) || fails(r.checkDelta()) || fails(r.checkLeaderDelta()) ||
		fails(r.checkQuiescence()) || fails(r.checkElectionTimer()) || fails(r.checkFollowerCommit()) {
		return fmt.Errorf("group %d, replica %d, %v of term %d: %w", r.cfg.Group, r.id, r.role, r.term, violation)
	}
	r.saveCheckpoint()
	return nil
}

func (r *Raft) saveCheckpoint() {
	if r.checkpoint == nil {
		r.checkpoint = &checkpoint{}
	}
	c := r.checkpoint
	commitTerm, _ := r.log.termAt(r.commit)
	c.term, c.commit, c.commitTerm, c.applied = r.term, r.commit, commitTerm, r.applied
	c.vote, c.role, c.leader = r.vote, r.role, r.leader
	c.last, c.acked, c.snapIndex, c.resets, c.configIndex = r.log.last, r.pending.acked, r.log.snapIndex, r.resets, r.ConfigIndex()
	c.round, c.sentTimeoutNow = r.leading.round, r.leading.sentTimeoutNow
	c.quiescent, c.quiescences = r.quiescence.active, r.quiescence.count
	c.lastContact, c.electionDeadline = r.election.lastContact, r.election.deadline
	c.match = c.match[:0]
	if r.role != Leader {
		return
	}
	for i := range r.peers {
		c.match = append(c.match, peerMatch{r.peers[i].id, r.peers[i].progress.Match()})
	}
}

func (r *Raft) checkState() error {
	switch {
	case r.applied > r.Applicable() || r.Applicable() > r.log.last:
		return fmt.Errorf("RAFT-3: applied %d, applicable %d, last %d", r.applied, r.Applicable(), r.log.last)
	case r.commit > r.log.last:
		return fmt.Errorf("RAFT-3: commit %d beyond the last index %d", r.commit, r.log.last)
	case r.log.lastTerm() > r.term:
		return fmt.Errorf("RAFT-4: the log reaches term %d", r.log.lastTerm())
	case r.following.matched > r.log.last:
		return fmt.Errorf("RAFT-8: %d matched beyond the last index %d", r.following.matched, r.log.last)
	case (r.role == Leader) != (r.leader == r.id):
		return fmt.Errorf("RAFT-2: considers %d the leader", r.leader)
	case r.election.suspected && (r.role != Follower || r.leader == 0):
		return errors.New("RAFT-21: suspects a leader that it does not follow")
	}
	return nil
}

func (r *Raft) checkPromises() error {
	if r.pending.acked > r.log.durable {
		return fmt.Errorf("RAFT-8: %d acknowledged but %d durable", r.pending.acked, r.log.durable)
	}
	asked := r.role == Leader || (r.role == Candidate && r.election.votesRequested)
	if asked && (r.durableState.Term != r.term || r.durableState.Vote != r.id) {
		return fmt.Errorf("RAFT-8: requests votes or leads, but only a vote for %d in term %d is durable",
			r.durableState.Vote, r.durableState.Term)
	}
	if r.durableState.Term > r.term {
		return fmt.Errorf("RAFT-1: durable term %d is above the current one", r.durableState.Term)
	}
	return nil
}

func (r *Raft) checkLeader() error {
	if r.role != Leader {
		return nil
	}
	if r.vote != r.id {
		return fmt.Errorf("RAFT-2: leads but voted for %d", r.vote)
	}
	if term, ok := r.log.termAt(r.leading.start); r.leading.start > r.log.snapIndex && (!ok || term != r.term || r.log.lastTerm() != r.term) {
		return fmt.Errorf("RAFT-5: its first entry %d is gone or has term %d", r.leading.start, term)
	}
	for i := range r.peers {
		p := &r.peers[i]
		if err := p.progress.Check(); err != nil {
			return fmt.Errorf("RAFT-7: peer %d: %w", p.id, err)
		}
		if p.progress.Match() > r.log.last || p.progress.Next() > r.log.last+1 {
			return fmt.Errorf("RAFT-5: peer %d is ahead of the last index %d: %v", p.id, r.log.last, &p.progress)
		}
	}
	return nil
}

func (r *Raft) checkReads() error {
	s := &r.reads
	remote := len(s.remote) + len(s.confirmingRemote)
	switch {
	case s.pending() > r.cfg.MaxPendingReads || remote > r.cfg.MaxPendingReads:
		return fmt.Errorf("RAFT-10: %d own and %d remote reads are pending, the bound is %d", s.pending(), remote, r.cfg.MaxPendingReads)
	case r.leader == 0 && s.pending() > 0:
		return fmt.Errorf("RAFT-10: %d reads are pending but no leader is known", s.pending())
	case r.role != Leader && len(s.confirming)+remote > 0, r.role == Leader && len(s.asked) > 0:
		return fmt.Errorf("RAFT-10: reads wait for what only another role does")
	case len(s.confirming)+len(s.confirmingRemote) == 0:
		return nil
	}
	if term, ok := r.log.termAt(s.index); (ok && term != r.term) || s.index > r.commit || s.round > r.leading.round {
		return fmt.Errorf("RAFT-10: reads at index %d of term %d with round %d of %d, commit %d",
			s.index, term, s.round, r.leading.round, r.commit)
	}
	return nil
}

func (r *Raft) checkTransfer() error {
	t := &r.leading.transfer
	switch {
	case r.role != Leader && t.to != 0:
		return fmt.Errorf("RAFT-11: transfers a leadership to %d that it does not have", t.to)
	case t.to != 0 && (t.to == r.id || t.until > r.now+(1+2*maxAllowance)*r.cfg.ElectionTimeout):
		return fmt.Errorf("RAFT-11: transfers its leadership to %d until %v, now is %v", t.to, t.until, r.now)
	case t.sentRound != 0 && !r.leading.sentTimeoutNow:
		return fmt.Errorf("RAFT-12: sent MsgTimeoutNow to %d and keeps its lease", t.to)
	case r.leading.sentTimeoutNow && r.holdsLease():
		return fmt.Errorf("RAFT-12: holds a lease though it sent MsgTimeoutNow in this term")
	}
	return nil
}

func (r *Raft) checkDelta() error {
	c := r.checkpoint
	if c == nil {
		return nil
	}
	switch {
	case r.term < c.term || r.commit < c.commit || r.applied < c.applied:
		return fmt.Errorf("RAFT-1: term, commit, applied went from %d, %d, %d to %d, %d, %d",
			c.term, c.commit, c.applied, r.term, r.commit, r.applied)
	case r.term == c.term && c.vote != 0 && r.vote != c.vote:
		return fmt.Errorf("RAFT-2: vote changed from %d to %d", c.vote, r.vote)
	case r.term == c.term && r.pending.acked < c.acked && r.resets == c.resets:
		return fmt.Errorf("RAFT-1: acknowledged index went from %d to %d", c.acked, r.pending.acked)
	case r.term == c.term && c.role != Leader && r.role == Leader && c.vote != r.id:
		return fmt.Errorf("RAFT-2: became leader without a vote for itself")
	}
	if term, ok := r.log.termAt(c.commit); c.commit >= r.log.snapIndex && (!ok || term != c.commitTerm) {
		return fmt.Errorf("RAFT-9: committed entry %d of term %d is gone or has term %d", c.commit, c.commitTerm, term)
	}
	return nil
}

// checkLeaderDelta counts the quorum itself, as an oracle for package quorum.
func (r *Raft) checkLeaderDelta() error {
	c := r.checkpoint
	if r.role != Leader || c == nil {
		return nil
	}
	same := c.role == Leader && c.term == r.term
	if same && (r.log.last < c.last || r.leading.round < c.round) {
		return fmt.Errorf("RAFT-5: last index or round went from %d, %d to %d, %d", c.last, c.round, r.log.last, r.leading.round)
	}
	if same && c.sentTimeoutNow && !r.leading.sentTimeoutNow {
		return fmt.Errorf("RAFT-12: forgot that it sent MsgTimeoutNow in this term")
	}
	for _, was := range c.match {
		if p := r.peer(was.id); same && p != nil && p.progress.Match() < was.match {
			return fmt.Errorf("RAFT-1: match of peer %d went from %d to %d", p.id, was.match, p.progress.Match())
		}
	}
	if r.commit == c.commit {
		return nil
	}
	if term, _ := r.log.termAt(r.commit); same && term != r.term {
		return fmt.Errorf("RAFT-6: entry %d of term %d was committed by counting", r.commit, term)
	}
	if same {
		return r.checkHolders(c.configIndex)
	}
	return nil
}

// checkElectionTimer checks a follower that has not voted in its term, so that only its leader can
// have reset the timer, or a snapshot, or the end of its quiescence.
func (r *Raft) checkElectionTimer() error {
	c := r.checkpoint
	if c == nil || c.role != Follower || r.role != Follower || c.term != r.term || r.vote != 0 ||
		c.lastContact != r.election.lastContact || c.snapIndex != r.log.snapIndex || c.quiescent || c.quiescences != r.quiescence.count {
		return nil
	}
	// At the time of a contact there may have been another one.
	if r.now > c.lastContact && r.now < c.electionDeadline && r.election.deadline > c.electionDeadline {
		return fmt.Errorf("RAFT-19: the election timeout moved from %v to %v, though the last contact was at %v",
			c.electionDeadline, r.election.deadline, c.lastContact)
	}
	return nil
}

func (r *Raft) checkFollowerCommit() error {
	c := r.checkpoint
	if c != nil && r.commit > max(c.commit, r.following.matched) && r.term == c.term && r.role == Follower && c.role == Follower {
		return fmt.Errorf("RAFT-20: commit went from %d to %d, but the log is known to equal the leader's only up to %d",
			c.commit, r.commit, r.following.matched)
	}
	return nil
}

// checkQuiescence checks that a quiescent replica has nothing to do, and does not change.
func (r *Raft) checkQuiescence() error {
	if r.role == Leader && r.leading.wakeRound > 0 {
		if _, ok := r.leading.starts.find(r.leading.wakeRound - 1); ok {
			return fmt.Errorf("RAFT-18: remembers a round before %d, which ended its quiescence", r.leading.wakeRound)
		}
	}
	if !r.quiescence.active {
		return nil
	}
	switch {
	case r.cfg.QuiesceAfter == 0:
		return errors.New("RAFT-17: quiescent though QuiesceAfter is 0")
	case r.role != Leader && (r.role != Follower || r.leader == 0):
		return errors.New("RAFT-17: quiescent without a leader")
	case r.commit != r.log.last || max(r.log.durable, r.log.snapIndex) != r.log.last:
		return fmt.Errorf("RAFT-17: quiescent with commit %d and durable %d of %d", r.commit, r.log.durable, r.log.last)
	case r.durableState.Term != r.term || r.durableState.Vote != r.vote:
		return fmt.Errorf("RAFT-17: quiescent while term %d and vote %d are not durable", r.term, r.vote)
	case r.pending.vote || r.pending.ack != 0:
		return errors.New("RAFT-17: quiescent with a pending response")
	case r.reads.pending()+len(r.reads.remote)+len(r.reads.confirmingRemote) > 0:
		return errors.New("RAFT-17: quiescent with pending reads")
	case r.Deadline() != Never:
		return fmt.Errorf("RAFT-17: quiescent with a deadline at %v", r.Deadline())
	}
	if err := r.checkQuiescentLeader(); err != nil {
		return err
	}
	c := r.checkpoint
	if c != nil && c.quiescent && c.quiescences == r.quiescence.count && (c.term != r.term || c.last != r.log.last || c.commit != r.commit || c.leader != r.leader) {
		return fmt.Errorf("RAFT-17: changed while quiescent: from term %d, leader %d, last %d, commit %d to %d, %d, %d, %d",
			c.term, c.leader, c.last, c.commit, r.term, r.leader, r.log.last, r.commit)
	}
	return nil
}

func (r *Raft) checkQuiescentLeader() error {
	if r.role != Leader {
		return nil
	}
	switch {
	case !r.committedInTerm() || r.transitional || r.leading.transfer.to != 0:
		return errors.New("RAFT-17: quiescent with a leader's work to do")
	case r.leading.starts.count > 0 || r.holdsLease():
		return errors.New("RAFT-18: quiescent with a lease or its start times")
	}
	for i := range r.peers {
		p := &r.peers[i].progress
		if p.State() != progress.Replicate || p.Match() != r.log.last {
			return fmt.Errorf("RAFT-17: quiescent while peer %d lacks entries up to %d: %v", r.peers[i].id, r.log.last, p)
		}
	}
	return nil
}
