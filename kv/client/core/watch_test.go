package core

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/kv/kvpb"
)

// changesUpTo is a response with the changes from after+1 to index.
func changesUpTo(after, index uint64, more bool) *kvpb.Response {
	resp := &kvpb.Response{Code: kvpb.Code_OK, Index: index, ChangesAfter: after, Watching: more}
	for i := after + 1; i <= index; i++ {
		resp.Changes = append(resp.Changes, &kvpb.Change{Key: []byte("k"), Version: i, Index: i})
	}
	return resp
}

// watchScript watches the changes after index 5.
func watchScript(t *testing.T) (*script, Send) {
	s := newScript(t, 3, nil)
	s.submit(Op{Kind: Watch, Watch: &WatchOp{Keys: [][]byte{[]byte("k")}, After: 5, Wait: time.Second, Credit: 100}})
	sent := s.next()
	require.Equal(t, uint32(100), sent.Request.WatchCredit)
	return s, sent
}

// results are the indexes of the changes that came, and whether the last result has More.
func (s *script) results() (indexes []uint64, more bool) {
	for _, d := range s.done {
		require.Equal(s.t, OK, d.Outcome)
		for _, c := range d.Result.Watched.Changes {
			indexes = append(indexes, c.Index)
		}
		more = d.Result.Watched.More
	}
	s.done = nil
	return indexes, more
}

// CORE-22: a watch gets several responses to one request. With a new leader it resumes after the
// last response.
func TestWatchAdvancesWithEachResponse(t *testing.T) {
	s, sent := watchScript(t)
	s.answer(sent, changesUpTo(5, 6, true))
	s.answer(sent, changesUpTo(6, 8, true))
	indexes, more := s.results()
	require.Equal(t, []uint64{6, 7, 8}, indexes)
	require.True(t, more)

	s.code(sent, kvpb.Code_NOT_LEADER)
	s.answer(sent, changesUpTo(8, 9, true)) // nothing comes after the last response
	s.wait(time.Second)
	again := s.next()
	require.Equal(t, uint64(8), again.Request.WatchAfter)
	s.answer(again, changesUpTo(8, 9, false))
	indexes, more = s.results()
	require.Equal(t, []uint64{9}, indexes)
	require.False(t, more)
	require.Zero(t, s.c.Pending())
}

// CORE-22: lost, late or duplicated responses neither lose changes nor repeat them.
func TestWatchRequestsLostChangesAgain(t *testing.T) {
	for _, last := range []bool{false, true} {
		s, sent := watchScript(t)
		s.answer(sent, changesUpTo(5, 6, true))
		s.answer(sent, changesUpTo(5, 6, true))
		s.answer(sent, changesUpTo(7, 8, !last))
		again := s.next()
		require.Equal(t, uint64(6), again.Request.WatchAfter)
		s.answer(sent, changesUpTo(6, 7, true))
		s.answer(sent, changesUpTo(8, 9, false))
		s.answer(again, changesUpTo(6, 9, false))
		indexes, _ := s.results()
		require.Equal(t, []uint64{6, 7, 8, 9}, indexes)
		require.Zero(t, s.c.Pending())
	}
}

// Nodes that do not support credit respond once, and do not say after which index their changes
// start.
func TestWatchAcceptsTheSingleResponseOfOlderNodes(t *testing.T) {
	s, sent := watchScript(t)
	resp := changesUpTo(5, 7, false)
	resp.ChangesAfter = 0
	s.answer(sent, resp)
	indexes, more := s.results()
	require.Equal(t, []uint64{6, 7}, indexes)
	require.False(t, more)
	require.Zero(t, s.c.Pending())
}

// CORE-22: a client that only watches leaves a leader that has gone silent, and follows the hint of
// another node.
func TestWatchLeavesASilentLeader(t *testing.T) {
	s, sent := watchScript(t)
	s.answer(sent, changesUpTo(5, 6, true))
	s.wait(time.Second + s.c.cfg.AttemptTimeout)
	other := s.next()
	require.NotEqual(t, sent.Endpoint, other.Endpoint)

	leader := 3 - sent.Endpoint - other.Endpoint
	s.answer(other, &kvpb.Response{Code: kvpb.Code_NOT_LEADER, LeaderAddress: s.c.cfg.Addresses[leader]})
	again := s.next()
	require.Equal(t, leader, again.Endpoint)
	require.Equal(t, uint64(6), again.Request.WatchAfter)
}

// A leader that has just responded is alive: only the watch's last response was lost.
func TestWatchStaysWithALeaderThatResponds(t *testing.T) {
	s, sent := watchScript(t)
	s.wait(time.Second + s.c.cfg.AttemptTimeout/2)
	s.answer(sent, changesUpTo(5, 6, true))
	s.wait(s.c.cfg.AttemptTimeout / 2)
	require.Equal(t, sent.Endpoint, s.next().Endpoint)
}

// A watch with patience survives a change of leaders, but not a leader that stays silent.
func TestWatchGivesUpWhenItsPatienceEnds(t *testing.T) {
	for _, responds := range []bool{true, false} {
		s := newScript(t, 3, nil)
		s.submit(Op{Kind: Watch, Watch: &WatchOp{After: 5, Wait: time.Minute, Patience: 10 * time.Second}})
		sent := s.next()
		s.wait(30 * time.Second)
		require.Empty(t, s.done, "waiting for changes needs no patience")
		s.code(sent, kvpb.Code_NOT_LEADER)
		again, _ := s.until(time.Second)
		require.Zero(t, again.Request.WatchWaitMs)
		if responds {
			s.answer(again, changesUpTo(5, 6, false))
			indexes, _ := s.results()
			require.Equal(t, []uint64{6}, indexes)
		} else {
			s.wait(10 * time.Second)
			s.ended(Failed, ReasonDeadline)
		}
	}
}
