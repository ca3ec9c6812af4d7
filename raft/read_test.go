package raft

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
)

func (s *solo) echo(from ReplicaID, round uint64) {
	s.get(Message{Type: MsgHeartbeatResp, From: from, Term: s.Term(), Round: round, LogIndex: s.LastIndex()})
}

// leading returns a leader of n that has committed its no-op, at rest.
func leading(t *testing.T, n int, change func(*Config)) *solo {
	s := newSolo(t, n, change, 5)
	s.leadDurably()
	for i := range n / 2 {
		s.ackAll(ReplicaID(i + 2))
	}
	require.Equal(t, uint64(1), s.Commit())
	return s
}

// Claim (dissertation §6.4, READ-01, READ-02): a read needs a quorum's echo of a later round.
// Method: five replicas; old echoes, too few, enough.
func TestReadIsGrantedAfterQuorumEchoed(t *testing.T) {
	s := leading(t, 5, nil)
	s.tick()
	old := of(s.flush(), MsgHeartbeat)[0].Round
	s.Read(s.now, 42)
	out := s.out()
	require.Len(t, of(out.Messages, MsgHeartbeat), 4)
	round := out.Messages[0].Round
	require.Greater(t, round, old)
	for _, from := range []ReplicaID{2, 3, 4, 5} {
		s.echo(from, old)
	}
	s.echo(2, round)
	s.echo(2, round)
	require.Empty(t, s.out().Reads)
	s.echo(3, round+7)
	require.Empty(t, s.out().Reads, "a round that never began")
	s.echo(3, round)
	require.Equal(t, []ReadGrant{{ID: 42, Index: 1}}, s.out().Reads)
}

// Goal: RAFT-10 where the shell confirms rounds: a quorum must have had no newer term after the
// read arrived. Method: five replicas; others, old rounds and terms, too few, enough.
func TestShellConfirmsReads(t *testing.T) {
	s := leading(t, 5, func(c *Config) { c.HostConfirmsReads = true })
	s.tick()
	s.flush()
	require.Zero(t, s.ReadRound())
	s.Read(s.now, 42)
	require.Empty(t, s.out().Messages, "no heartbeats")
	round := s.ReadRound()
	require.NotZero(t, round)
	for _, c := range []struct {
		from        ReplicaID
		term, round uint64
	}{
		{2, s.Term(), round - 1},
		{3, s.Term(), round + 1},
		{4, s.Term() - 1, round},
		{5, s.Term() + 1, round},
		{6, s.Term(), round},
		{2, s.Term(), round},
		{2, s.Term(), round},
	} {
		s.ConfirmRound(s.now, c.from, c.term, c.round)
		require.Empty(t, s.out().Reads, "%+v", c)
	}
	s.AnnounceRound(s.now)
	require.Len(t, of(s.out().Messages, MsgHeartbeat), 4)
	s.echo(3, round)
	require.Equal(t, []ReadGrant{{ID: 42, Index: 1}}, s.out().Reads, "one answer and one echo")
	require.Zero(t, s.ReadRound())
	s.AnnounceRound(s.now)
	require.Empty(t, s.out().Messages, "nothing waits")
	has := func(ids ...ReplicaID) func(ReplicaID) bool {
		return func(id ReplicaID) bool { return slices.Contains(ids, id) }
	}
	require.False(t, s.QuorumWith(has(2, 6)))
	require.True(t, s.QuorumWith(has(2, 4)))
}

// Goal: the shell's confirmations give no lease, and with leases heartbeats confirm reads.
func TestLeasesNeedHeartbeats(t *testing.T) {
	s := leading(t, 3, func(c *Config) { c.HostConfirmsReads, c.CheckQuorum, c.LeaseReads = true, true, true })
	s.advance(s.now + s.cfg.ElectionTimeout)
	s.Read(s.now, 1)
	require.Len(t, of(s.out().Messages, MsgHeartbeat), 2)
	require.Zero(t, s.ReadRound())
	end := s.LeaseEnd()
	s.ConfirmRound(s.now, 2, s.Term(), s.leading.round)
	require.Equal(t, end, s.LeaseEnd())
}

// Claim: an append's answer echoes too. Method: a proposal shares the Output of a read.
func TestAppendAnswersEchoRounds(t *testing.T) {
	s := leading(t, 3, nil)
	s.mustPropose(1)
	s.Read(s.now, 1)
	m := only(t, to(s.flush(), 2), MsgAppend)
	s.get(Message{Type: MsgAppendResp, From: 2, Term: 6, LogIndex: m.LogIndex + 1, Round: m.Round})
	require.Equal(t, []ReadGrant{{ID: 1, Index: 1}}, s.out().Reads, "at the commit index when the round began")
}

// Claim: reads during a round share the next one. Method: three waves.
func TestReadsShareRounds(t *testing.T) {
	s := leading(t, 3, nil)
	s.Read(s.now, 1)
	first := s.out().Messages[0].Round
	for id := uint64(2); id < 10; id++ {
		s.Read(s.now, id)
		require.Empty(t, s.out().Messages)
	}
	s.echo(2, first)
	out := s.out()
	require.Len(t, out.Reads, 1)
	require.Len(t, of(out.Messages, MsgHeartbeat), 2, "the next round")
	second := out.Messages[0].Round
	s.echo(2, first)
	require.Empty(t, s.out().Reads)
	s.echo(3, second)
	require.Len(t, s.out().Reads, 8)
}

// Claim (READ-03): a new leader grants nothing before its first commit. Method: echoes before and
// after.
func TestReadWaitsForOwnCommit(t *testing.T) {
	s := newSolo(t, 3, nil, 5, 5, 5)
	s.leadDurably()
	s.Read(s.now, 1)
	require.Empty(t, s.out().Messages)
	s.echo(2, 1)
	s.echo(3, 1)
	require.Empty(t, s.out().Reads)
	s.get(Message{Type: MsgAppendResp, From: 2, Term: 6, LogIndex: 3, Round: 1})
	out := s.out()
	require.Empty(t, out.Reads)
	s.echo(2, of(out.Messages, MsgHeartbeat)[0].Round)
	require.Equal(t, []ReadGrant{{ID: 1, Index: 3}}, s.out().Reads)
}

// Claim: the next timed round replaces a lost one. Method: drop the first round's heartbeats.
func TestLostReadRoundIsRepeatedByTheClock(t *testing.T) {
	s := leading(t, 3, nil)
	s.Read(s.now, 1)
	s.out()
	s.tick()
	s.echo(2, of(s.flush(), MsgHeartbeat)[0].Round)
	require.Len(t, s.out().Reads, 1)
}

// Claim: reads that cannot be granted are dropped. Method: a follower, too many, a leader that
// steps down.
func TestReadsAreDroppedNotForgotten(t *testing.T) {
	s := newSolo(t, 3, nil, 5)
	s.Read(s.now, 1)
	require.Equal(t, []uint64{1}, s.out().DroppedReads)
	l := leading(t, 3, func(c *Config) { c.MaxPendingReads = 3 })
	l.Read(l.now, 1)
	l.out()
	for id := uint64(2); id < 5; id++ {
		l.Read(l.now, id)
	}
	require.Equal(t, []uint64{4}, l.out().DroppedReads)
	l.get(Message{Type: MsgHeartbeatResp, From: 2, Term: 9})
	require.Equal(t, []uint64{1, 2, 3}, l.out().DroppedReads)
	require.Empty(t, l.out().DroppedReads)
}

// Claim (READ-13): a single voter grants at once after its first commit. Method: before and after.
func TestSingleVoterGrantsAtOnce(t *testing.T) {
	s := newSolo(t, 1, nil, 5, 5, 5)
	s.tick()
	s.out()
	s.complete()
	require.Equal(t, Leader, s.Role())
	s.Read(s.now, 1)
	require.Empty(t, s.out().Reads)
	s.complete()
	require.Equal(t, []ReadGrant{{ID: 1, Index: 3}}, s.out().Reads)
	s.Read(s.now, 2)
	require.Equal(t, []ReadGrant{{ID: 2, Index: 3}}, s.out().Reads)
}

// Claim (READ-02): an isolated leader grants nothing. Method: isolate it, write elsewhere, read.
func TestIsolatedLeaderGrantsNoReads(t *testing.T) {
	c := newCluster(t, 3, 9, nil)
	old := c.elect()
	c.isolate(old.ID(), true)
	c.read(old, 1)
	c.runUntil("another leader commits", func() bool {
		l := c.leader()
		return l != nil && l != old && l.committedInTerm()
	})
	c.propose(c.leader(), "new")
	c.run(testElection)
	require.Empty(t, c.grants)
	require.Equal(t, []uint64{1}, c.droppedRd)
}
