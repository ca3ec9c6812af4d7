package raft

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// Claim: a new commit index alone is not written. Method: the writes after each input.
func TestOnlyPromisesCauseWrites(t *testing.T) {
	s := newSolo(t, 3, nil, 5, 5)
	s.get(app(5, 1, 5, 1))
	require.False(t, s.out().HasPersist, "a commit index alone")
	s.get(app(5, 1, 5, 1, 5))
	p := s.out().Persist
	require.Equal(t, HardState{Term: 5, Commit: 1}, p.State)
	require.Equal(t, uint64(1), p.Seq)
	require.Len(t, p.Entries, 1)
	require.False(t, s.out().HasPersist, "once")
	s.get(Message{Type: MsgHeartbeat, From: 3, Term: 6})
	p = s.out().Persist
	require.Equal(t, uint64(6), p.State.Term)
	require.Empty(t, p.Entries)
}

// Claim: the commit hint only covers durable entries. Method: commit entries that are being
// written.
func TestCommitHintNamesOnlyDurableEntries(t *testing.T) {
	s := newSolo(t, 3, nil, 5, 1, 1, 1)
	s.get(app(5, 1, 1, 3, 5, 5))
	require.Equal(t, uint64(3), s.Commit())
	require.Equal(t, HardState{Term: 5, Commit: 1}, s.out().Persist.State)
}

// Claim: completing a write completes all earlier ones. Method: complete the second of three.
func TestCompletionCoversEarlierHandOffs(t *testing.T) {
	s := newSolo(t, 3, nil, 5)
	for i := range uint64(3) {
		s.get(app(5, i, min(i, 1)*5, 0, 5))
		s.out()
	}
	s.Persisted(2)
	require.Equal(t, uint64(2), s.Durable())
	s.Persisted(1)
	s.Persisted(2)
	require.Equal(t, uint64(2), s.Durable())
	s.Persisted(3)
	require.Equal(t, uint64(3), s.Durable())
	require.Panics(t, func() { s.Persisted(4) })
}

// Claim: returned entries never change. Method: keep a write and a slice, and replace their
// entries.
func TestHandedOutEntriesDoNotChange(t *testing.T) {
	s := newSolo(t, 3, nil, 5)
	s.get(app(5, 0, 0, 0, 5, 5, 5))
	handed := s.out().Persist.Entries
	slice, ok := s.Slice(1, 3, 1<<20)
	require.True(t, ok)
	m := app(6, 1, 5, 0, 6, 6)
	s.answer(m)
	want := app(5, 0, 0, 0, 5, 5, 5).Entries
	require.Equal(t, want, handed)
	require.Equal(t, want, slice)
	require.Equal(t, []uint64{5, 6, 6}, s.terms())
}

// Claim: Slice returns cached entries, bounded in bytes. Method: inside, outside and at the edges.
func TestSliceBounds(t *testing.T) {
	s := newSolo(t, 3, nil, 5, 5, 5, 5)
	es, ok := s.Slice(1, 3, 1)
	require.True(t, ok)
	require.Len(t, es, 1)
	es, ok = s.Slice(2, 3, 1<<20)
	require.True(t, ok)
	require.Len(t, es, 2)
	for _, bounds := range [][2]uint64{{0, 1}, {3, 4}, {3, 2}} {
		_, ok = s.Slice(bounds[0], bounds[1], 1)
		require.False(t, ok)
	}
}

// Claim: the status shows the replica as it is. Method: a leader of three at work.
func TestStatusShowsTheReplica(t *testing.T) {
	s := leading(t, 3, nil)
	s.mustPropose(2)
	s.Read(s.now, 1)
	s.flush()
	s.SetApplied(1)
	st := s.Status()
	require.Equal(t, "leader", st.Role.String())
	require.Equal(t, []uint64{6, 1, 3, 3, 1}, []uint64{st.Term, st.Commit, st.LastIndex, st.Durable, st.Applied})
	require.Equal(t, []int{200, 1}, []int{st.UncommittedBytes, st.PendingReads})
	require.Positive(t, st.CacheBytes)
	require.Equal(t, []ReplicaID{2, 3}, []ReplicaID{st.Peers[0].ID, st.Peers[1].ID})
	require.Equal(t, uint64(1), st.Peers[0].Match)
	require.Equal(t, []ReplicaID{1, 2, 3}, s.Voters())
	require.Equal(t, []ReplicaID{1, 1}, []ReplicaID{s.Vote(), s.Leader()})
	require.Empty(t, newSolo(t, 3, nil, 5).Status().Peers)
}

// Claim (DISK-13): a leader whose disk hangs steps down. Method: complete nothing, or everything.
func TestLeaderWithHangingDiskStepsDown(t *testing.T) {
	for _, hangs := range []bool{false, true} {
		s := newSolo(t, 3, nil, 1, 1)
		s.lead()
		s.mustPropose(1)
		until := s.now + (diskStallTimeouts+1)*testElection
		for s.now < until && s.Role() == Leader {
			s.tick()
			for _, m := range of(s.out().Messages, MsgHeartbeat) {
				s.get(Message{Type: MsgHeartbeatResp, From: m.To, Term: s.Term(), LogIndex: 1, Round: m.Round})
			}
			if !hangs {
				s.complete()
			}
		}
		require.Equal(t, hangs, s.Role() != Leader)
	}
}

// Claim: a replica whose disk hangs does not campaign. Method: hold a write, then complete it.
func TestReplicaWithHangingDiskDoesNotCampaign(t *testing.T) {
	s := newSolo(t, 3, nil, 1, 1)
	s.get(Message{Type: MsgAppend, From: 2, Term: 1, LogIndex: 1, LogTerm: 1, Entries: []Entry{{Index: 2, Term: 1}}})
	s.out()
	until := s.now + (diskStallTimeouts+4)*testElection
	for s.now < until {
		s.tick()
		s.out()
	}
	require.Equal(t, Follower, s.Role())
	s.complete()
	s.tick()
	require.Equal(t, PreCandidate, s.Role())
}

// Claim: a write that waits behind another slow one ends no leadership, but prevents a campaign.
func TestOnlyALeaderAllowsForTwoSlowWrites(t *testing.T) {
	s := newSolo(t, 3, nil, 1, 1)
	s.lead()
	s.mustPropose(1)
	s.out()
	s.SetWriteLatency((diskStallTimeouts - 1) * testElection)
	s.SetWriteLatency(1) // A quick write between the two must not hide the first.
	for until := s.now + (diskStallTimeouts+2)*testElection; s.now < until; {
		s.tick()
		for _, m := range of(s.out().Messages, MsgHeartbeat) {
			s.get(Message{Type: MsgHeartbeatResp, From: m.To, Term: s.Term(), LogIndex: 1, Round: m.Round})
		}
	}
	require.Equal(t, Leader, s.Role())

	s.get(Message{Type: MsgHeartbeat, From: 2, Term: s.Term() + 1, Round: 1})
	s.tick()
	require.Equal(t, Follower, s.Role())
}

// Claim: an unfit replica does not lead, unless it is the only one. Method: a leader and a
// follower.
func TestUnfitReplicaDoesNotLead(t *testing.T) {
	s := newSolo(t, 3, nil, 1, 1)
	s.lead()
	s.SetUnfit(true)
	s.tick()
	require.Equal(t, Follower, s.Role())
	for range 5 {
		s.tick()
		require.Equal(t, Follower, s.Role())
	}
	s.SetUnfit(false)
	s.tick()
	require.Equal(t, PreCandidate, s.Role())

	lone := newSolo(t, 1, nil, 1, 1)
	lone.SetUnfit(true)
	lone.tick()
	lone.flush()
	require.Equal(t, Leader, lone.Role())
}

// Claim: if an old copy of a replica's disk is restored, the group loses acknowledged entries, and
// another replica reports the violation: the shell must detect this. Method: commit with two of
// three, restore the disk of one, and let it elect a leader with the third.
func TestOldDiskLosesWhatWasCommitted(t *testing.T) {
	violations := 0
	c := newCluster(t, 3, 1, func(cfg *Config) { cfg.OnViolation = func(string) { violations++ } })
	l := c.elect()
	c.agree("all begin alike")
	remembers := l.ID()
	forgets, lacks := remembers%3+1, (remembers+1)%3+1
	old, applied := *c.disks[forgets], c.applied[forgets]

	c.isolate(lacks, true)
	index := c.propose(l, "acknowledged")
	c.runUntil("two of three commit", func() bool { return l.Commit() == index && c.nodes[forgets].Commit() == index })
	c.crash(forgets)
	c.skipSpecification()
	c.disks[forgets], c.applied[forgets] = &old, applied
	c.start(forgets)
	c.isolate(lacks, false)
	c.isolate(remembers, true)

	audit := &verdict{}
	c.t = audit
	c.runUntil("the others elect a leader", func() bool { l := c.leader(); return l != nil && l.ID() != remembers })
	require.True(t, audit.failed, "it lacks a committed entry")
	c.isolate(remembers, false)
	for range 10_000 {
		if violations > 0 {
			break
		}
		c.step()
	}
	require.Positive(t, violations)
	require.Equal(t, index, l.Commit())
	e, ok := l.Slice(index, index, 1)
	require.True(t, ok)
	require.Equal(t, "acknowledged", string(e[0].Data))
}
