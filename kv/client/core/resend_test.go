package core

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/kv/kvpb"
)

func TestAttemptTimeoutsDouble(t *testing.T) {
	s := withSession(t, 1, nil)
	s.put()
	for _, timeout := range []time.Duration{time.Second, 2 * time.Second, 4 * time.Second, 5 * time.Second} {
		s.next()
		require.Equal(t, s.now.Add(timeout), s.c.Deadline())
		s.wait(timeout)
	}
}

// CORE-42: a silent leader costs a few resends, and all other writes follow once one of those has
// found its successor.
func TestResendsAreBudgetedUntilThereIsAnotherLeader(t *testing.T) {
	const writes = 200
	s := withSession(t, 2, nil)
	for range writes {
		s.put()
	}
	s.sent = nil
	s.wait(time.Second)
	require.Len(t, s.sent, maxResends+1)

	s.code(s.sent[0], kvpb.Code_OK)
	s.wait(0)
	require.Len(t, s.sent, writes)
	for _, sent := range s.sent {
		require.Equal(t, 1, sent.Endpoint)
	}
}

// CORE-43.
func TestReadWaitsForItsQueuedCopyUntilThatIsShed(t *testing.T) {
	s := withSession(t, 1, nil)
	s.submit(Op{Kind: Get, Key: []byte("k"), Deadline: s.now.Add(5 * time.Second)})
	first := s.next()
	require.EqualValues(t, 5000, first.Request.TimeoutMs)
	require.False(t, first.Request.Resent)

	s.wait(time.Second)
	second := s.next()
	require.EqualValues(t, 4000, second.Request.TimeoutMs)
	require.True(t, second.Request.Resent)
	s.answer(second, &kvpb.Response{Code: kvpb.Code_OVERLOADED, Reason: kvpb.Reason_ALREADY_QUEUED})
	s.wait(900 * time.Millisecond)
	s.idle()

	s.answer(first, &kvpb.Response{Code: kvpb.Code_OVERLOADED, Reason: kvpb.Reason_WAITED_TOO_LONG})
	s.ended(Failed, ReasonDeadline)
}
