package raft

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
)

// Claim (§5.4.2, Figure 8, COMM-01, COMM-04): older terms are committed only with an entry of the
// leader's term. Method: a quorum that has the old entries, then the new one.
func TestOldTermsAreCommittedOnlyAlongWithOwn(t *testing.T) {
	s := newSolo(t, 5, nil, 5, 2, 3, 5)
	s.leadDurably()
	for _, from := range []ReplicaID{2, 3, 4} {
		s.answer(Message{Type: MsgAppendResp, From: from, Term: 6, LogIndex: 3})
	}
	require.Zero(t, s.Commit())
	s.ackAll(2)
	require.Zero(t, s.Commit())
	s.ackAll(3)
	require.Equal(t, uint64(4), s.Commit())
}

// Claim (COMM-06, dissertation §10.2.1): a leader counts itself by its disk. Method: delay its
// disk.
func TestLeaderCountsItselfWhenDurable(t *testing.T) {
	s := newSolo(t, 3, nil, 5)
	s.leadDurably()
	s.mustPropose(1)
	s.out()
	s.get(Message{Type: MsgAppendResp, From: 2, Term: 6, LogIndex: 2})
	require.Equal(t, uint64(1), s.Durable())
	require.Equal(t, uint64(1), s.Commit(), "one follower and an unfinished disk are no quorum")
	s.complete()
	require.Equal(t, uint64(2), s.Commit())
	s.mustPropose(1)
	s.out()
	s.get(Message{Type: MsgAppendResp, From: 2, Term: 6, LogIndex: 3})
	s.get(Message{Type: MsgAppendResp, From: 3, Term: 6, LogIndex: 3})
	require.Equal(t, uint64(3), s.Commit(), "two followers are one")
	require.Equal(t, uint64(2), s.Applicable(), "but nothing is applied before it is durable here")
	s.complete()
	require.Equal(t, uint64(3), s.Applicable())
}

// Claim (COMM-07): a single voter commits only what is durable. Method: hold its disk.
func TestSingleVoterCommitsWhenDurable(t *testing.T) {
	s := newSolo(t, 1, nil, 5)
	s.leadDurably()
	s.mustPropose(3)
	s.out()
	require.Equal(t, uint64(1), s.Commit())
	s.complete()
	require.Equal(t, uint64(4), s.Commit())
}

// Claim (COMM-03): commit is what a majority holds. Method: all orders of four responses.
func TestCommitForAllOrdersOfAnswers(t *testing.T) {
	indexes := []uint64{3, 5, 7, 9}
	var permute func(rest []uint64, done []uint64)
	permute = func(rest []uint64, done []uint64) {
		if len(rest) > 0 {
			for i := range rest {
				permute(slices.Concat(rest[:i], rest[i+1:]), append(slices.Clone(done), rest[i]))
			}
			return
		}
		s := newSolo(t, 5, nil, 5)
		s.lead()
		s.mustPropose(9)
		s.flush()
		for i, index := range done {
			s.get(Message{Type: MsgAppendResp, From: ReplicaID(i + 2), Term: 6, LogIndex: index})
			held := make([]uint64, 5)
			held[0] = 10
			copy(held[1:], done[:i+1])
			slices.Sort(held)
			require.Equal(t, held[2], s.Commit(), "the median after %v", done[:i+1])
		}
	}
	permute(indexes, nil)
}

// Claim: SetApplied accepts only what is in order and applicable. Method: wrong reports panic.
func TestSetAppliedIsChecked(t *testing.T) {
	s := newSolo(t, 1, nil, 5)
	s.lead()
	s.mustPropose(3)
	s.flush()
	s.SetApplied(2)
	require.Equal(t, uint64(2), s.Applied())
	require.Panics(t, func() { s.SetApplied(1) })
	require.Panics(t, func() { s.SetApplied(5) })
	s.SetApplied(4)
}
