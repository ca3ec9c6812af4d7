package raftcheck_test

import (
	"slices"

	"github.com/holdfastdb/holdfast/raft"
	"github.com/holdfastdb/holdfast/raft/confchange"
	"github.com/holdfastdb/holdfast/spec/raftcheck"
)

var program = raftcheck.Compile()

// actor reports whatever events a test asks for, also those that no correct core would.
type actor struct {
	*raftcheck.Replica
	group   *raftcheck.Group
	id      raft.ReplicaID
	voters  []raft.ReplicaID
	term    uint64
	vote    raft.ReplicaID
	role    raft.Role
	log     []raft.Entry
	commit  uint64
	members []confchange.Member
	seq     uint64
}

// cast is a group with the voters a, b and c, which have started with empty disks.
type cast struct {
	*raftcheck.Group
	a, b, c *actor
}

func newCast() *cast {
	g := raftcheck.NewGroup(program)
	start := func(id raft.ReplicaID) *actor {
		x := &actor{Replica: g.Replica(id), group: g, id: id, voters: ids(1, 2, 3)}
		x.restart(0, 0, nil)
		return x
	}
	return &cast{g, start(1), start(2), start(3)}
}

// newLedCast returns a group in which a leads term 1, and has committed one entry together with b.
// c has only heard of the term.
func newLedCast() *cast {
	s := newCast()
	s.a.win(s.b)
	s.a.propose("first")
	s.a.replicate(s.b)
	s.a.advance(1, 1, 2)
	s.c.follow(1)
	return s
}

func ids(ids ...raft.ReplicaID) []raft.ReplicaID { return ids }

func (x *actor) tell(e raft.Event) {
	e.Term = x.term
	x.Observe(e)
}

func (x *actor) last() (index, term uint64) {
	if len(x.log) == 0 {
		return 0, 0
	}
	return uint64(len(x.log)), x.log[len(x.log)-1].Term
}

func (x *actor) restart(term uint64, vote raft.ReplicaID, log []raft.Entry) {
	x.restartAt(term, vote, log, 0)
}

func (x *actor) restartAt(term uint64, vote raft.ReplicaID, log []raft.Entry, commit uint64) {
	x.term, x.vote, x.role, x.log, x.commit, x.seq = term, vote, raft.Follower, slices.Clone(log), commit, 0
	x.tell(raft.Event{
		Kind: raft.EventStart, Config: &raft.Config{Voters: x.voters},
		Restored: &raft.Restored{HardState: raft.HardState{Term: term, Vote: vote, Commit: commit}, LastIndex: uint64(len(log)), Tail: log},
	})
}

func (x *actor) follow(term uint64) {
	if term != x.term {
		x.term, x.vote = term, 0
	}
	x.role = raft.Follower
	x.tell(raft.Event{Kind: raft.EventFollow})
}

func (x *actor) send(m raft.Message) {
	m.Term = x.term
	x.tell(raft.Event{Kind: raft.EventSend, Message: &m})
}

// output ends a turn.
func (x *actor) output(e raft.Event) {
	e.Kind, e.State = raft.EventOutput, raft.ObservedState{Role: x.role, Vote: x.vote, Commit: x.commit, Members: x.members}
	e.State.LastIndex, e.State.LastTerm = x.last()
	x.tell(e)
}

// submit ends a turn with a write of the whole state.
func (x *actor) submit() *raft.Persist {
	x.seq++
	x.output(raft.Event{Seq: x.seq})
	return &raft.Persist{Seq: x.seq, State: raft.HardState{Term: x.term, Vote: x.vote}, Entries: slices.Clone(x.log)}
}

func (x *actor) sync() { x.Written(x.submit()) }

// syncAs completes a write that differs from what the replica has.
func (x *actor) syncAs(change func(*raft.Persist)) {
	p := x.submit()
	change(p)
	x.Written(p)
}

func (x *actor) becomeCandidate() {
	x.role, x.vote = raft.Candidate, x.id
	x.tell(raft.Event{Kind: raft.EventCampaign})
}

// campaign requests votes in the next term.
func (x *actor) campaign() {
	x.follow(x.term + 1)
	x.becomeCandidate()
	x.sync()
	x.send(raft.Message{Type: raft.MsgVote})
}

func (x *actor) grant(candidate *actor) {
	x.follow(candidate.term)
	x.vote = candidate.id
	x.tell(raft.Event{Kind: raft.EventVote, Peer: candidate.id})
}

func (x *actor) sendVote(to *actor) { x.send(raft.Message{Type: raft.MsgVoteResp, To: to.id}) }

func (x *actor) lead(quorum ...raft.ReplicaID) {
	x.role = raft.Leader
	x.tell(raft.Event{Kind: raft.EventLead, Quorum: quorum})
}

// win takes all steps of an election in the next term.
func (x *actor) win(voter *actor) {
	x.campaign()
	voter.grant(x)
	voter.sync()
	voter.sendVote(x)
	x.lead(x.id, voter.id)
}

func (x *actor) proposeEntry(e raft.Entry) {
	e.Index = uint64(len(x.log)) + 1
	x.log = append(x.log, e)
	x.tell(raft.Event{Kind: raft.EventPropose, Entries: []raft.Entry{e}})
}

func (x *actor) propose(data string) { x.proposeEntry(raft.Entry{Term: x.term, Data: []byte(data)}) }

// configure proposes a configuration, which is joint if it has outgoing voters.
func (x *actor) configure(voters, outgoing []raft.ReplicaID) {
	x.proposeEntry(raft.Entry{Term: x.term, Kind: raft.EntryConfig, Data: configOf(voters, outgoing).Append(nil)})
}

func configOf(voters, outgoing []raft.ReplicaID) *confchange.Config {
	var c confchange.Config
	for id := raft.ReplicaID(1); id < 10; id++ {
		if m := (confchange.Member{ID: uint64(id), Voter: slices.Contains(voters, id), Outgoing: slices.Contains(outgoing, id)}); m.Voter || m.Outgoing {
			c.Members = append(c.Members, m)
		}
	}
	return &c
}

func (x *actor) appendEntries(entries ...raft.Entry) {
	x.log = append(slices.Clone(x.log[:entries[0].Index-1]), entries...)
	x.tell(raft.Event{Kind: raft.EventAppend, Entries: entries})
}

func (x *actor) match(index uint64) { x.tell(raft.Event{Kind: raft.EventMatch, Index: index}) }

// learn commits up to an index, after the leader has sent its commit index.
func (x *actor) learn(index, sent uint64) {
	x.commit = index
	x.tell(raft.Event{Kind: raft.EventLearn, Index: sent, State: raft.ObservedState{Commit: index}})
}

// diverge gives the leader of term 1 an entry that the leader of term 2 replaces, and lets it
// follow that leader.
func (x *actor) diverge(successor, voter *actor) {
	x.propose("lost")
	successor.win(voter)
	successor.propose("kept")
	x.follow(successor.term)
}

func (x *actor) acknowledge(index uint64) {
	x.send(raft.Message{Type: raft.MsgAppendResp, LogIndex: index})
}

// replicate makes the leader's log durable on itself and on a follower that lacks some of it.
func (x *actor) replicate(follower *actor) {
	x.sync()
	follower.follow(x.term)
	follower.appendEntries(x.log...)
	follower.sync()
	follower.acknowledge(uint64(len(x.log)))
}

func (x *actor) advance(index uint64, quorum ...raft.ReplicaID) {
	x.commit = index
	x.tell(raft.Event{Kind: raft.EventCommit, Index: index, Quorum: quorum})
}

// restore installs a snapshot of these entries.
func (x *actor) restore(log []raft.Entry) {
	x.log = slices.Clone(log)
	index, term := x.last()
	x.tell(raft.Event{Kind: raft.EventRestore, Index: index, LogTerm: term})
}

func (x *actor) read(id uint64) { x.tell(raft.Event{Kind: raft.EventRead, ReadID: id}) }

func (x *actor) answerHeartbeat() { x.send(raft.Message{Type: raft.MsgHeartbeatResp, Round: 1}) }

func (x *actor) grantRead(id, index uint64, quorum ...raft.ReplicaID) {
	x.tell(raft.Event{Kind: raft.EventGrant, ReadIDs: []uint64{id}, Index: index, Quorum: quorum})
}

func (x *actor) grantLeaseRead(id, index uint64) {
	x.tell(raft.Event{Kind: raft.EventGrant, ReadIDs: []uint64{id}, Index: index, Lease: true})
}

func (x *actor) returnGrant(id, index uint64) {
	x.output(raft.Event{Grants: []raft.ReadGrant{{ID: id, Index: index}}})
}

// confirmedRead takes all steps of a read on the leader, up to its grant.
func (x *actor) confirmedRead(id uint64, follower *actor) {
	x.read(id)
	follower.answerHeartbeat()
	x.grantRead(id, x.commit, x.id, follower.id)
	x.returnGrant(id, x.commit)
}
