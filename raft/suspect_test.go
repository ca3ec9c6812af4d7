package raft

import (
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/raft/confchange"
)

// suspecting is a follower that heard its leader just now, and was then told that the leader's
// process has ended.
func suspecting(t *testing.T, change func(*Config)) *solo {
	s := newSolo(t, 3, change, 5, 5)
	s.now = 10 * time.Second
	s.answer(Message{Type: MsgHeartbeat, From: 2, Term: 5})
	s.SuspectLeader(s.now, s.now)
	s.check()
	return s
}

// requestsOf3 are requests for the vote of replica 1.
var requestsOf3 = []Message{
	{Type: MsgPreVote, From: 3, Term: 6, LogIndex: 1, LogTerm: 5},
	{Type: MsgVote, From: 3, Term: 6, LogIndex: 1, LogTerm: 5},
}

// Claim (RAFT-21): a suspicion makes a follower campaign, and vote for others, once the leader is
// late with a heartbeat. Method: the time of both.
func TestSuspectedLeaderIsReplacedWithoutAnElectionTimeout(t *testing.T) {
	patience := testHeartbeat * 5 / 4
	s := suspecting(t, nil)
	heard := s.now
	s.tick()
	require.Len(t, of(s.flush(), MsgPreVote), 2)
	require.Greater(t, s.now, heard+patience)
	require.Less(t, s.now, heard+patience+2*testHeartbeat)
	for _, ask := range requestsOf3 {
		s := suspecting(t, nil)
		s.now += patience - 1
		require.Empty(t, s.answer(ask), "the heartbeat may be on its way")
		s.now++
		require.False(t, s.answer(ask)[0].Reject)
	}
}

// Claim (RAFT-21): any message of the leader ends the suspicion: it neither campaigns early nor
// votes for others. Method: false reports, repeated after each heartbeat.
func TestLeaderThatIsHeardIsNotReplaced(t *testing.T) {
	for _, heard := range []Message{
		{Type: MsgHeartbeat, From: 2, Term: 5}, {Type: MsgAppend, From: 2, Term: 5, LogIndex: 1, LogTerm: 5},
	} {
		s := suspecting(t, nil)
		for range 100 {
			s.now += testHeartbeat
			s.Tick(s.now)
			s.answer(heard)
			require.Equal(t, Follower, s.Role())
			require.GreaterOrEqual(t, s.Deadline(), s.now+testElection)
			s.SuspectLeader(s.now, s.now)
			s.SuspectLeader(s.now, s.now)
		}
		s.answer(heard)
		s.now += testElection - 1
		for _, ask := range requestsOf3 {
			require.Empty(t, s.answer(ask))
		}
		require.Equal(t, uint64(5), s.Term())
	}
}

// Claim (RAFT-21, LEASE-11): a replica that may back a lease neither votes nor campaigns, though
// the leader seems to be gone. Afterwards it does both soon. Method: requests throughout.
func TestSuspicionBreaksNoLease(t *testing.T) {
	for _, ask := range requestsOf3 {
		s := suspecting(t, leases)
		end := s.now + testElection
		require.Greater(t, s.Deadline(), end)
		require.Less(t, s.Deadline(), end+2*testHeartbeat)
		for ; s.now < end; s.now += testElection / 100 {
			s.Tick(s.now)
			s.SuspectLeader(s.now, s.now)
			require.Empty(t, s.answer(ask))
		}
		s.now = end
		require.False(t, s.answer(ask)[0].Reject)
	}
}

// Claim: a quiescent follower asks its leader for a heartbeat, and campaigns if none comes. Method:
// with an answer and without.
func TestSuspicionWakesAQuiescentFollower(t *testing.T) {
	for _, lives := range []bool{true, false} {
		s := quiescentFollower(t, nil)
		s.SuspectLeader(s.now, s.now-testHeartbeat)
		require.Equal(t, MsgHeartbeatResp, only2(t, s.flush()))
		require.Greater(t, s.Deadline(), s.now+testHeartbeat, "the leader can answer")
		require.Less(t, s.Deadline(), s.now+testElection)
		if lives {
			s.answer(Message{Type: MsgHeartbeat, From: 2, Term: 5})
			require.GreaterOrEqual(t, s.Deadline(), s.now+testElection)
			continue
		}
		s.tick()
		require.Equal(t, PreCandidate, s.Role())
	}
}

// Claim: who follows nobody ignores reports. Method: a leader, and a pre-candidate, whose next
// attempt must not come earlier.
func TestOnlyFollowersSuspectTheirLeader(t *testing.T) {
	s := leading(t, 3, nil)
	s.SuspectLeader(s.now, s.now)
	s.check()
	require.Equal(t, Leader, s.Role())
	s = suspecting(t, nil)
	s.tick()
	require.Equal(t, PreCandidate, s.Role())
	next := s.Deadline()
	s.SuspectLeader(s.now, s.now)
	s.check()
	require.Equal(t, next, s.Deadline())
}

// Claim: the voters campaign one after the other, those of a higher priority first, and otherwise
// each first in as many groups. Method: the deadlines of all followers of node 5 in many groups.
func TestVotersReplaceASuspectedLeaderInTurn(t *testing.T) {
	const groups = 400
	for _, ranked := range []bool{false, true} {
		voters := confchange.Initial([]uint64{1, 2, 3, 4, 5})
		for i := range voters.Members {
			if ranked {
				voters.Members[i].Priority = uint8(i)
			}
		}
		start := Restored{HardState: HardState{Term: 1}, SnapIndex: 1, SnapTerm: 1, SnapConfig: voters.Append(nil), LastIndex: 1, Applied: 1}
		first := map[ReplicaID]int{}
		for group := GroupID(1); group <= groups; group++ {
			var waits []time.Duration
			for id := ReplicaID(1); id < 5; id++ {
				cfg := testConfig(id, 5)
				cfg.Group = group
				r, err := New(cfg, start, 0)
				require.NoError(t, err)
				r.Receive(0, Message{Type: MsgHeartbeat, Group: group, From: 5, To: id, Term: 1})
				r.SuspectLeader(0, 0)
				waits = append(waits, r.Deadline())
				if r.Deadline() < 2*testHeartbeat {
					first[id]++
				}
			}
			slices.Sort(waits)
			for i, wait := range waits {
				require.Equal(t, testHeartbeat*3/2+time.Duration(i)*testHeartbeat, wait)
			}
		}
		if ranked {
			require.Equal(t, map[ReplicaID]int{4: groups}, first)
			continue
		}
		for id := ReplicaID(1); id < 5; id++ {
			require.InDelta(t, groups/4, first[id], groups/10)
		}
	}
}
