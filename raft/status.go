package raft

import (
	"time"

	"github.com/holdfastdb/holdfast/raft/confchange"
	"github.com/holdfastdb/holdfast/raft/progress"
)

// Status is a snapshot of a replica's state, for monitoring and tests.
type Status struct {
	Group  GroupID
	ID     ReplicaID
	Role   Role
	Term   uint64
	Vote   ReplicaID
	Leader ReplicaID

	SnapIndex uint64
	Applied   uint64
	Commit    uint64
	Durable   uint64
	LastIndex uint64
	LastTerm  uint64

	// CacheBytes and UncommittedBytes are bounded by Config; PendingReads wait for a grant.
	CacheBytes       int
	UncommittedBytes int
	PendingReads     int
	// Lease: this leader serves reads without a round. Transferring is the target of its leadership
	// transfer, 0 if there is none. Removed: this replica was permanently removed from the group
	// and never campaigns again.
	Lease        bool
	Transferring ReplicaID
	Removed      bool
	// Quiescent: see Raft.Quiescent.
	Quiescent bool
	// Dropped counts messages that no correct peer can have sent.
	Dropped uint64
	// Configuration is the one in effect, ConfigIndex the index of its entry.
	Configuration confchange.Config
	ConfigIndex   uint64
	// Peers is only set on a leader, ascending by id.
	Peers []PeerStatus
}

// PeerStatus is a follower as seen by its leader.
type PeerStatus struct {
	ID            ReplicaID
	State         progress.State
	Match, Next   uint64
	Paused        bool
	Fetching      bool
	Inflight      int
	InflightBytes int
	// SinceHeard is the time since its last response. It is 0 while the group is quiescent, because
	// the leader then expects no responses.
	SinceHeard time.Duration
	// NeedsSnapshot: it needs compacted entries.
	NeedsSnapshot bool
	// CaughtUp: see Raft.CaughtUp.
	Learner, CaughtUp bool
}

// Status returns the state as of the last input.
func (r *Raft) Status() Status {
	s := Status{
		Group: r.cfg.Group, ID: r.id, Role: r.role, Term: r.term, Vote: r.vote, Leader: r.leader,
		SnapIndex: r.log.snapIndex, Applied: r.applied, Commit: r.commit, Durable: r.log.durable,
		LastIndex: r.log.last, LastTerm: r.log.lastTerm(), CacheBytes: r.log.cache.bytes,
		UncommittedBytes: r.leading.uncommitted.bytes,
		PendingReads:     r.reads.pending(), Dropped: r.dropped,
		Configuration: r.Configuration(), ConfigIndex: r.ConfigIndex(),
		Lease: r.holdsLease(), Transferring: r.leading.transfer.to, Removed: r.removed,
		Quiescent: r.Quiescent(),
	}
	if r.role != Leader {
		return s
	}
	s.Peers = make([]PeerStatus, 0, len(r.peers))
	for i := range r.peers {
		p := &r.peers[i]
		appends, bytes := p.progress.Inflight()
		s.Peers = append(s.Peers, PeerStatus{
			ID: p.id, State: p.progress.State(), Match: p.progress.Match(), Next: p.progress.Next(),
			Paused: p.progress.Paused(), Fetching: p.progress.Fetching() != 0, Inflight: appends, InflightBytes: bytes,
			SinceHeard: r.sinceHeard(p), NeedsSnapshot: p.progress.State() == progress.Snapshot,
			Learner: !p.voter, CaughtUp: r.CaughtUp(p.id),
		})
	}
	return s
}

// ID returns the replica's own id.
func (r *Raft) ID() ReplicaID { return r.id }

// Term returns the current term, 0 before the first election.
func (r *Raft) Term() uint64 { return r.term }

// Vote returns the candidate that got this replica's vote in the current term, 0 if none.
func (r *Raft) Vote() ReplicaID { return r.vote }

// Role returns the current role.
func (r *Raft) Role() Role { return r.role }

// Leader returns the leader of the current term, 0 if unknown.
func (r *Raft) Leader() ReplicaID { return r.leader }

// Commit returns the commit index.
func (r *Raft) Commit() uint64 { return r.commit }

// Durable returns the index up to which the log is known to be on disk.
func (r *Raft) Durable() uint64 { return r.log.durable }

// Applied returns the index last given to SetApplied.
func (r *Raft) Applied() uint64 { return r.applied }

// LastIndex returns the index of the last entry, durable or not.
func (r *Raft) LastIndex() uint64 { return r.log.last }

// TermAt returns the term of the entry at index; false if neither the log nor the mark before it
// has it.
func (r *Raft) TermAt(index uint64) (uint64, bool) { return r.log.termAt(index) }

// Voters returns the voters of the configuration in effect, ascending; of a joint one those of both
// halves.
func (r *Raft) Voters() []ReplicaID {
	ids := r.config.Voters()
	voters := make([]ReplicaID, len(ids))
	for i, id := range ids {
		voters[i] = ReplicaID(id)
	}
	return voters
}

// PeerMatch returns the last index that the peer is known to have made durable; 0 if this replica
// does not lead or the peer is not a member.
func (r *Raft) PeerMatch(id ReplicaID) uint64 {
	p := r.peer(id)
	if r.role != Leader || p == nil {
		return 0
	}
	return p.progress.Match()
}

// InTouch reports whether the replica leads, or has heard from its leader within two election
// timeouts. Leader alone does not tell, because a learner never campaigns. A replica that takes
// part in a slow election is in touch too, since a majority has granted its pre-vote.
func (r *Raft) InTouch(now time.Duration) bool {
	if r.cfg.PreVote && r.electing() && now-r.election.termBegan < r.electionTimeout()+r.diskAllowance() {
		return true
	}
	return r.role == Leader || r.leader != 0 && (r.Quiescent() || now-r.election.lastContact < 2*r.cfg.ElectionTimeout)
}
