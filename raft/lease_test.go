package raft

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/raft/confchange"
	"github.com/holdfastdb/holdfast/raft/quorum"
)

func leases(c *Config) { c.LeaseReads, c.MaxClockDrift = true, testDrift }

// testLease is how long a lease lasts with leases: two thirds of testElection.
const testLease = testElection * 8 / 12

// timed begins a timed round and returns it, with the time at which it began.
func (s *solo) timed() (uint64, time.Duration) {
	s.tick()
	m := of(s.flush(), MsgHeartbeat)
	require.NotEmpty(s.t, m)
	return m[0].Round, s.now
}

// grantsAt reports whether a read that comes at this time is granted without asking anybody.
func (s *solo) grantsAt(at time.Duration) bool {
	s.now = at
	s.Read(s.now, uint64(at))
	out := s.out()
	require.NotEqual(s.t, len(out.Reads) > 0, len(of(out.Messages, MsgHeartbeat)) > 0)
	return len(out.Reads) > 0
}

// Claim (LEASE-01, LEASE-10, dissertation §6.4.1): a lease counts from the start of the echoed
// round. Method: a late echo; reads just before and at the end.
func TestLeaseCountsFromTheBeginningOfTheRound(t *testing.T) {
	for _, late := range []time.Duration{0, testLease / 2, testLease - time.Nanosecond} {
		for _, over := range []bool{false, true} {
			s := leading(t, 5, leases)
			round, begun := s.timed()
			s.now += late
			s.echo(2, round)
			require.False(t, s.Status().Lease, "no quorum yet")
			s.echo(3, round)
			if over {
				require.False(t, s.grantsAt(begun+testLease))
			} else {
				require.True(t, s.grantsAt(begun+testLease-time.Nanosecond))
			}
		}
	}
}

// Claim (LEASE-10): the length allows for drift and does not overflow. Method: cases by hand.
func TestLeaseLength(t *testing.T) {
	for _, c := range []struct {
		timeout time.Duration
		drift   int
		want    time.Duration
	}{
		{time.Second, 0, time.Second},
		{time.Second, 500_000, time.Second / 3},
		{time.Second, 1000, 998_001_998},
		{24 * time.Hour, 250_000, 24 * time.Hour * 3 / 5},
	} {
		cfg := Config{ElectionTimeout: c.timeout, MaxClockDrift: c.drift}
		require.Equal(t, c.want, cfg.leaseLength())
	}
}

// Claim: leases need check-quorum and a drift that makes sense. Method: bad configurations.
func TestLeaseConfig(t *testing.T) {
	for _, change := range []func(*Config){
		func(c *Config) { c.CheckQuorum = false },
		func(c *Config) { c.MaxClockDrift = -1 },
		func(c *Config) { c.MaxClockDrift = 500_001 },
	} {
		cfg := testConfig(1, 3)
		leases(&cfg)
		_, err := New(cfg, Restored{}, 0)
		require.NoError(t, err)
		change(&cfg)
		_, err = New(cfg, Restored{}, 0)
		require.ErrorContains(t, err, "raft: config")
	}
}

// Claim (LEASE-09, READ-03): a new leader has no lease before it commits. Method: echoes, then the
// commit.
func TestLeaseWaitsForOwnCommit(t *testing.T) {
	s := newSolo(t, 3, leases, 5, 5, 5)
	s.leadDurably()
	s.echo(2, 1)
	s.echo(3, 1)
	require.True(t, s.Status().Lease)
	s.Read(s.now, 1)
	require.Empty(t, s.out().Reads)
	s.get(Message{Type: MsgAppendResp, From: 2, Term: 6, LogIndex: 3, Round: 1})
	require.Equal(t, []ReadGrant{{ID: 1, Index: 3}}, s.out().Reads)
}

// Claim: a leader without echoes has no lease. Method: a new leader, and a round it never began.
func TestNewLeaderHasNoLease(t *testing.T) {
	s := leading(t, 3, leases)
	s.echo(2, 1)
	require.True(t, s.Status().Lease)
	s.answer(Message{Type: MsgHeartbeat, From: 2, Term: 7})
	require.False(t, s.Status().Lease)
	s.leadDurably()
	s.ackAll(2)
	s.ackAll(3)
	require.False(t, s.Status().Lease)
	s.echo(2, 99)
	require.False(t, s.Status().Lease)
	s.echo(2, 1)
	require.True(t, s.Status().Lease)
}

// Claim (LEASE-06, READ-07): only voters' echoes count. Method: a round echoed by others only.
func TestOnlyVotersCountForReads(t *testing.T) {
	for _, lease := range []func(*Config){nil, leases} {
		s := leading(t, 5, lease)
		round, begun := s.timed()
		s.echo(4, round)
		s.echo(5, round)
		require.Equal(t, lease != nil, s.Status().Lease)
		s.config = quorum.Majority(1, 2, 3)
		require.False(t, s.grantsAt(begun+1), "4 and 5 were removed")
		s.echo(4, s.leading.round)
		s.echo(5, s.leading.round)
		require.Empty(t, s.out().Reads)
		s.echo(2, s.leading.round)
		require.Len(t, s.out().Reads, 1)
	}
}

// Claim (LEASE-06, §6): a joint configuration needs both halves. Method: echoes of one, then of
// both.
func TestJointLeaseNeedsBothHalves(t *testing.T) {
	s := leading(t, 5, leases)
	s.mustChange(changed(confchange.Remove, 4), changed(confchange.Demote, 5))
	require.True(t, s.Configuration().Joint())
	round, begun := s.timed()
	s.echo(4, round)
	s.echo(5, round)
	require.False(t, s.grantsAt(begun+1))
	s.echo(2, round)
	require.True(t, s.Status().Lease)
	require.Len(t, s.out().Reads, 1)
}

// Claim: the number of remembered rounds is bounded, and a forgotten one gives no lease. Method: by
// hand.
func TestRoundStartsAreBounded(t *testing.T) {
	var s roundStarts
	for i := range uint64(100) {
		s.add(10*i, time.Duration(i))
	}
	_, ok := s.find(10*(100-leaseRounds) - 1)
	require.False(t, ok)
	start, ok := s.find(10*(100-leaseRounds) + 9)
	require.True(t, ok)
	require.Equal(t, time.Duration(100-leaseRounds), start.at)
	start, _ = s.find(1 << 40)
	require.Equal(t, time.Duration(99), start.at)
}

// Claim (LEASE-05): a replica that heard a leader answers no vote request for an ElectionTimeout,
// even after a higher term. Method: each message with that term, then requests.
func TestTermAloneDoesNotOpenTheDoor(t *testing.T) {
	for name, bump := range map[string]Message{
		"heartbeat answer": {Type: MsgHeartbeatResp, From: 3, Term: 9},
		"append answer":    {Type: MsgAppendResp, From: 3, Term: 9, Reject: true},
		"vote answer":      {Type: MsgVoteResp, From: 3, Term: 9, Reject: true},
		"pre-vote refusal": {Type: MsgPreVoteResp, From: 3, Term: 9, Reject: true},
		"request to read":  {Type: MsgReadIndex, From: 3, Term: 9, Round: 1},
		"read refusal":     {Type: MsgReadIndexResp, From: 3, Term: 9, Round: 1, Reject: true},
		"timeout now":      {Type: MsgTimeoutNow, From: 3, Term: 9},
	} {
		for _, ask := range []Message{
			{Type: MsgVote, From: 3, Term: 9, LogIndex: 9, LogTerm: 8},
			{Type: MsgVote, From: 3, Term: 10, LogIndex: 9, LogTerm: 8},
			{Type: MsgPreVote, From: 3, Term: 10, LogIndex: 9, LogTerm: 8},
		} {
			s := newSolo(t, 3, leases, 5, 5)
			s.now = 10 * time.Second
			s.answer(Message{Type: MsgHeartbeat, From: 2, Term: 5})
			s.answer(bump)
			require.Equal(t, uint64(9), s.Term(), name)
			s.now += testElection - 1
			require.Empty(t, s.answer(ask), name)
			require.Equal(t, uint64(9), s.Term(), name)
			s.now++
			m := s.answer(ask)
			require.Len(t, m, 1, name)
			require.False(t, m[0].Reject, name)
		}
	}
}

// Claim: nor does a replica that has just started. Method: requests to a new and a restarted
// replica.
func TestRestartedReplicaProtectsTheLease(t *testing.T) {
	for _, term := range []uint64{0, 5} {
		for _, typ := range []MessageType{MsgVote, MsgPreVote} {
			s := newSolo(t, 3, leases, term)
			s.now = testElection - 1
			ask := Message{Type: typ, From: 3, Term: 6}
			require.Empty(t, s.answer(ask))
			require.Equal(t, term, s.Term())
			s.now++
			require.False(t, s.answer(ask)[0].Reject)
		}
	}
	without := newSolo(t, 3, nil, 5)
	require.Len(t, without.answer(Message{Type: MsgVote, From: 3, Term: 6}), 1)
}

// Claim: nor does it campaign, however short its timer. Method: a single voter; a deadline set by
// hand.
func TestNobodyCampaignsInsideALease(t *testing.T) {
	lone := newSolo(t, 1, leases, 5, 5)
	lone.Tick(0)
	require.Equal(t, Follower, lone.Role())
	require.Equal(t, testElection, lone.Deadline())
	lone.tick()
	lone.flush()
	require.Equal(t, Leader, lone.Role())
	for _, preVote := range []bool{false, true} {
		s := newSolo(t, 3, func(c *Config) { leases(c); c.PreVote = preVote }, 5, 5)
		s.now = time.Second
		s.answer(Message{Type: MsgHeartbeat, From: 2, Term: 5})
		s.election.deadline = s.now
		s.Tick(s.now)
		require.Empty(t, s.flush())
		require.Equal(t, time.Second+testElection, s.Deadline())
		s.tick()
		require.NotEqual(t, Follower, s.Role())
	}
}

// Claim: a new lease also grants the reads that wait for a round. Method: a late echo of an older
// round.
func TestLeaseGrantsWhatWaits(t *testing.T) {
	s := leading(t, 3, leases)
	round, begun := s.timed()
	require.False(t, s.grantsAt(begun+1))
	s.Read(s.now, 2)
	require.Empty(t, s.out().Reads)
	s.echo(2, round)
	require.Equal(t, []ReadGrant{{ID: uint64(begun + 1), Index: 1}, {ID: 2, Index: 1}}, s.out().Reads)
}
