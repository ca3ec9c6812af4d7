package raft_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"github.com/holdfastdb/holdfast/internal/property"
	"github.com/holdfastdb/holdfast/raft"
	"github.com/holdfastdb/holdfast/raft/rafttest"
)

// Goal: servers stay followers while they hear a leader (§5.2). Method: heartbeats, appends, then
// silence.
func TestPaper52_FollowerStaysWhileItHearsALeader(t *testing.T) {
	l := newLone(t, 3, 1, nil)
	require.Equal(t, raft.Follower, l.r.Role())
	for i := range 20 {
		typ := raft.MsgHeartbeat
		if i%2 == 1 {
			typ = raft.MsgAppend
		}
		l.receive(raft.Message{Type: typ, From: 2, Term: 1})
		l.wait(election - time.Nanosecond)
		require.Equal(t, raft.Follower, l.r.Role())
	}
	l.wait(election)
	require.Equal(t, raft.Candidate, l.r.Role())
	require.Equal(t, uint64(2), l.r.Term())
}

// Goal: a candidate raises its term, votes for itself and requests all votes (§5.2). Method: a
// timeout.
func TestPaper52_TimeoutStartsElection(t *testing.T) {
	for _, n := range []int{2, 3, 4, 5, 7} {
		l := newLone(t, n, 3, []uint64{1, 2, 2})
		sent := l.timeout()
		require.Equal(t, raft.Candidate, l.r.Role())
		require.Equal(t, uint64(4), l.r.Term())
		require.Equal(t, raft.ReplicaID(1), l.r.Vote())
		require.Len(t, sent, n-1)
		for i, m := range sent {
			want := raft.Message{Type: raft.MsgVote, Group: 1, From: 1, To: raft.ReplicaID(i + 2), Term: 4, LogIndex: 3, LogTerm: 2}
			require.Equal(t, want, m)
		}
	}
}

// Goal: election timeouts are uniformly random for each wait and server (§5.2). Method: count by
// tenths.
func TestPaper52_TimeoutsAreRandomised(t *testing.T) {
	const servers, waits = 5, 200
	const least, spread = election * 6 / 5, election * 2 / 5
	var tenths [10]int
	first := map[time.Duration]bool{}
	for id := 1; id <= servers; id++ {
		l := newLone(t, servers, 0, nil, func(c *raft.Config) { c.Seed = uint64(id) })
		for i := range waits {
			wait := l.r.Deadline() - l.now
			require.GreaterOrEqual(t, wait, least)
			require.Less(t, wait, least+spread)
			tenths[(wait-least)*10/spread]++
			if i == 0 {
				first[wait] = true
			}
			l.timeout()
			// Without a leader, the next timeout would be longer (RAFT-22).
			l.receive(raft.Message{Type: raft.MsgHeartbeat, From: 2, Term: l.r.Term(), Round: 1})
		}
	}
	require.Len(t, first, servers, "servers that start together must not time out together")
	for i, n := range tenths {
		require.InDelta(t, servers*waits/10, n, 50, "tenth %d of %v", i, tenths)
	}
}

// Goal: a server votes for one candidate per term, repeatedly (§5.2, Figure 2). Method: random
// requests and restarts.
func TestPaper52_VotesForAtMostOneCandidatePerTerm(t *testing.T) {
	property.Check(t, func(t *rapid.T) {
		l := newLone(t, 5, 1, nil)
		granted := map[uint64]raft.ReplicaID{}
		for range rapid.IntRange(1, 30).Draw(t, "requests") {
			if rapid.IntRange(0, 5).Draw(t, "restart") == 0 {
				l.start()
			}
			from := raft.ReplicaID(rapid.IntRange(2, 5).Draw(t, "candidate"))
			term := l.r.Term() + uint64(rapid.IntRange(0, 1).Draw(t, "ahead"))
			answer := only(t, raft.MsgVoteResp, l.receive(raft.Message{Type: raft.MsgVote, From: from, Term: term}))
			require.Equal(t, term, answer.Term)
			first, voted := granted[term]
			require.Equal(t, voted && first != from, answer.Reject, "candidate %d of term %d, vote %d", from, term, first)
			if !voted {
				granted[term] = from
			}
			require.Equal(t, granted[term], l.disk.State.Vote)
		}
	})
}

// Goal: a candidate needs votes of a majority (§5.2). Method: all sizes, random and duplicate
// responses.
func TestPaper52_MajorityOfDistinctVotersWins(t *testing.T) {
	property.Check(t, func(t *rapid.T) {
		n := rapid.IntRange(2, 7).Draw(t, "servers")
		l := newLone(t, n, 0, nil)
		l.timeout()
		granted, refused := map[raft.ReplicaID]bool{1: true}, 0
		answers := map[raft.ReplicaID]bool{}
		for range rapid.IntRange(0, 2*n).Draw(t, "answers") {
			from := raft.ReplicaID(rapid.IntRange(2, n).Draw(t, "from"))
			reject, again := answers[from]
			if !again {
				reject = rapid.Bool().Draw(t, "refused")
				answers[from] = reject
			}
			if l.r.Role() != raft.Candidate {
				break
			}
			l.receive(raft.Message{Type: raft.MsgVoteResp, From: from, Term: 1, Reject: reject})
			if reject && !again {
				refused++
			} else if !reject {
				granted[from] = true
			}
			switch {
			case len(granted) > n/2:
				require.Equal(t, raft.Leader, l.r.Role())
			case n-refused <= n/2:
				require.Equal(t, raft.Follower, l.r.Role(), "lost: no majority is left")
			default:
				require.Equal(t, raft.Candidate, l.r.Role())
			}
		}
	})
}

// Goal: a duplicated vote counts once (§5.2, §5.5). Method: deliver it five times.
func TestPaper52_DuplicatedVoteCountsOnce(t *testing.T) {
	l := newLone(t, 5, 0, nil)
	l.timeout()
	for range 5 {
		l.receive(raft.Message{Type: raft.MsgVoteResp, From: 2, Term: 1})
	}
	require.Equal(t, raft.Candidate, l.r.Role())
	l.receive(raft.Message{Type: raft.MsgVoteResp, From: 3, Term: 1})
	require.Equal(t, raft.Leader, l.r.Role())
}

// Goal: a winner's heartbeats prevent elections (§5.2). Method: ten seconds of an idle cluster.
func TestPaper52_LeaderAssertsItsAuthority(t *testing.T) {
	l := newLone(t, 5, 0, nil)
	require.Len(t, of(raft.MsgAppend, l.lead()), 4)
	for range 10 {
		require.Len(t, of(raft.MsgHeartbeat, l.wait(heartbeat)), 4)
	}

	c := group(t, 5, plain)
	elect(t, c, 3)
	c.Run(c.Now() + 10*time.Second)
	for id := raft.ReplicaID(1); id <= 5; id++ {
		require.Equal(t, uint64(1), c.Raft(id).Term())
		require.Equal(t, raft.ReplicaID(3), c.Raft(id).Leader())
	}
}

// Goal: a candidate follows a leader of its own or a later term only (§5.2). Method: appends and
// heartbeats of terms around its own.
func TestPaper52_CandidateStepsBackForALegitimateLeader(t *testing.T) {
	for _, typ := range []raft.MessageType{raft.MsgAppend, raft.MsgHeartbeat} {
		for _, term := range []uint64{4, 5, 6} {
			t.Run(fmt.Sprint(typ, term), func(t *testing.T) {
				l := newLone(t, 3, 4, nil)
				l.timeout()
				l.receive(raft.Message{Type: typ, From: 2, Term: term})
				if term < 5 {
					require.Equal(t, raft.Candidate, l.r.Role())
					return
				}
				require.Equal(t, raft.Follower, l.r.Role())
				require.Equal(t, raft.ReplicaID(2), l.r.Leader())
				require.Equal(t, term, l.r.Term())
			})
		}
	}
}

// Goal: candidates retry after a split vote (§5.2). Method: four voters, two votes each.
func TestPaper52_SplitVoteIsRetriedWithANewTimeout(t *testing.T) {
	c := group(t, 4, plain)
	c.Tick(1)
	c.Tick(2)
	c.Deliver(rafttest.Selection{From: 1, To: 3})
	c.Deliver(rafttest.Selection{From: 2, To: 4})
	c.Stabilize()
	require.Nil(t, leaderOf(c, 4))
	a, b := c.Raft(1).Deadline(), c.Raft(2).Deadline()
	require.NotEqual(t, a, b)
	require.Less(t, max(a, b), c.Now()+election, "nobody needs to wait for more votes")
	winner := raft.ReplicaID(1)
	if b < a {
		winner = 2
	}
	c.Run(min(a, b), 1, 2)
	c.Stabilize()
	require.NotNil(t, leaderOf(c, 4))
	require.Equal(t, winner, leaderOf(c, 4).ID())
	require.Equal(t, uint64(2), leaderOf(c, 4).Term())
}

// Goal: a candidate that cannot win does not take each new term from the one that can. Method: the
// third voter is down, and the requests of the candidate with the shorter log are lost.
func TestCandidateYieldsToARivalWithALongerLog(t *testing.T) {
	c := group(t, 3, plain)
	reset(t, c, 1, 1, 1)
	reset(t, c, 2, 1, 1, 1)
	c.Crash(3)
	c.Tick(1)
	c.Drop(rafttest.Selection{From: 1})
	c.Tick(2)
	c.Stabilize()
	require.Equal(t, raft.Candidate, c.Raft(2).Role())
	require.Less(t, c.Raft(2).Deadline(), c.Raft(1).Deadline())
	c.Tick(2)
	c.Stabilize()
	require.Equal(t, raft.Leader, c.Raft(2).Role())
}

// Goal: random timeouts resolve elections fast (§5.2). Method: 200 seeds of five servers that start
// together on a network with 10 ms; count terms until there is a leader.
func TestPaper52_SplitVotesAreRare(t *testing.T) {
	terms := 0
	for seed := range uint64(200) {
		c := group(t, 5, plain, func(c *raft.Config) { c.Seed = seed + 1 })
		for leaderOf(c, 5) == nil {
			c.TickTo(c.Now() + 10*time.Millisecond)
			c.Deliver(rafttest.Selection{})
			require.Less(t, c.Now(), 20*election, "seed %d", seed)
		}
		terms += int(leaderOf(c, 5).Term())
	}
	require.Less(t, terms, 400, "terms for 200 elections")
}

// Goal: a new candidacy starts without votes (§5.2). Method: one vote in each of two terms of five
// servers.
func TestPaper52_VotesDoNotAddUpOverTerms(t *testing.T) {
	l := newLone(t, 5, 0, nil)
	for term := uint64(1); term <= 4; term++ {
		l.timeout()
		require.Equal(t, term, l.r.Term())
		l.receive(raft.Message{Type: raft.MsgVoteResp, From: raft.ReplicaID(term + 1), Term: term})
		require.Equal(t, raft.Candidate, l.r.Role())
	}
}
