package core

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/kvpb"
)

func (s *script) large() OpID {
	return s.submit(Op{Kind: Put, Key: []byte("k"), Value: make([]byte, 1<<20)})
}

// CORE-18: a value is sent only to a leader, at the start and after a change of leaders.
func TestLargeWriteGoesToTheLeaderOnly(t *testing.T) {
	s := newScript(t, 3, nil)
	s.large()
	find := func(leader int, kind kvpb.RequestKind) Send {
		for {
			sent := s.next()
			require.Equal(t, kind, sent.Request.Kind)
			if sent.Endpoint == leader {
				s.answer(sent, &kvpb.Response{Code: kvpb.Code_OK, Session: 100})
				return s.next()
			}
			s.code(sent, kvpb.Code_NOT_LEADER)
			if len(s.sent) == 0 {
				s.wait(300 * time.Millisecond)
			}
		}
	}
	value := find(1, kvpb.RequestKind_OPEN_SESSION)
	require.Equal(t, kvpb.RequestKind_WRITE, value.Request.Kind)
	require.Equal(t, 1, value.Endpoint)
	s.answer(value, &kvpb.Response{Code: kvpb.Code_NOT_LEADER, LeaderAddress: "c"})
	value = find(0, kvpb.RequestKind_KEEP_ALIVE)
	require.Equal(t, kvpb.RequestKind_WRITE, value.Request.Kind)
	require.Equal(t, 0, value.Endpoint)
	s.code(value, kvpb.Code_OK)
	require.Equal(t, OK, s.completion().Outcome)
}

// CORE-18: large writes in flight are limited to what their connection carries, and at most to
// maxWriteBytes. Small writes are not held up.
func TestLargeWritesHaveAWindow(t *testing.T) {
	s := withSession(t, 1, nil)
	s.c.resetLink(0) // The first responses have taken no time.
	for range 20 {
		s.large()
	}
	first := s.next()
	require.Empty(t, s.sent)
	s.put()
	small := s.next()

	s.now = s.now.Add(100 * time.Millisecond)
	s.code(first, kvpb.Code_OK)
	s.code(small, kvpb.Code_OK)
	require.Len(t, s.sent, 3, "each takes 100 ms in the connection")
	s.wait(100 * time.Millisecond)
	require.Len(t, s.sent, 4)
	s.wait(2 * time.Second)
	require.Len(t, s.sent, maxWriteBytes>>20, "a large one may take longer than AttemptTimeout")
}

// A queued operation ends at its deadline, and makes room when it is cancelled.
func TestPacedWritesEnd(t *testing.T) {
	s := withSession(t, 1, nil)
	s.c.resetLink(0)
	s.large()
	first := s.next()
	s.submit(Op{Kind: Put, Key: []byte("k"), Value: make([]byte, 1<<20), Deadline: s.now.Add(time.Second)})
	second := s.large()
	third := s.large()
	s.wait(time.Second)
	require.ErrorContains(t, s.done[0].Err, "behind other large writes")
	s.ended(Failed, ReasonDeadline)
	s.cancel(second)
	s.ended(Failed, ReasonCanceled)
	s.code(first, kvpb.Code_OK)
	require.Equal(t, OK, s.completion().Outcome)
	s.code(s.next(), kvpb.Code_OK)
	require.Equal(t, third, s.completion().Op)
}

func TestCloseStopsTheTimerOfPacedWrites(t *testing.T) {
	s := withSession(t, 1, nil)
	s.c.resetLink(0)
	s.large()
	s.large()
	require.NotEqual(t, env.Never, s.c.windows.wakeAt)
	s.c.Close(s.now)
	require.Equal(t, env.Never, s.c.Deadline())
}
