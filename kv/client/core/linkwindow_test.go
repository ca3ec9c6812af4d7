package core

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/kvpb"
)

const writeSize = 8 << 10

// saturate keeps writes waiting for a connection that carries one in each perWrite, to a node that
// holds each one for some time. It returns the writes per second and the longest wait in the
// connection, both of the last 10 s of 20.
func saturate(t *testing.T, perWrite, held time.Duration, reportsHeld bool) (rate float64, longest time.Duration) {
	s := withSession(t, 1, func(cfg *Config) { cfg.AttemptTimeout, cfg.MaxAttemptTimeout = time.Minute, time.Minute })
	type response struct {
		to Send
		at env.Instant
	}
	var pending []response
	var linkFree env.Instant
	measureAt := s.now.Add(10 * time.Second)
	for end := measureAt.Add(10 * time.Second); s.now < end; s.wait(time.Millisecond) {
		if s.c.linkOf(0).waiting.n == 0 {
			s.submit(Op{Kind: Put, Key: []byte("k"), Value: make([]byte, writeSize), Deadline: s.now.Add(time.Minute)})
		}
		for len(s.sent) > 0 {
			if s.now >= measureAt {
				longest = max(longest, linkFree.Sub(s.now))
			}
			linkFree = max(linkFree, s.now).Add(perWrite)
			pending = append(pending, response{s.next(), linkFree.Add(held)})
		}
		for ; len(pending) > 0 && pending[0].at <= s.now; pending = pending[1:] {
			resp := &kvpb.Response{Code: kvpb.Code_OK, Results: []*kvpb.OpResult{{}}}
			if reportsHeld {
				resp.HeldMs = uint64(held.Milliseconds())
			}
			s.answer(pending[0].to, resp)
			if s.now >= measureAt {
				rate += 0.1
			}
		}
	}
	return rate, longest
}

// CORE-43: the connection is kept busy with a short queue, however slow the node is.
func TestLinkWindowFollowsTheConnection(t *testing.T) {
	for _, perWrite := range []time.Duration{5 * time.Millisecond, 50 * time.Millisecond} {
		for _, held := range []time.Duration{0, 200 * time.Millisecond, time.Second} {
			for _, reportsHeld := range []bool{true, false} {
				rate, longest := saturate(t, perWrite, held, reportsHeld)
				least := 0.95
				if !reportsHeld {
					least = 0.7 // The rate grows by less in each round trip.
				}
				require.Greater(t, rate, least/perWrite.Seconds(), "%v %v %v", perWrite, held, reportsHeld)
				require.Less(t, longest, 2*maxQueueing, "%v %v %v", perWrite, held, reportsHeld)
			}
		}
	}
}

// CORE-43: the time for which a connection was idle cannot be used later.
func TestLateResponsesDoNotReleaseABurst(t *testing.T) {
	s := withSession(t, 1, func(cfg *Config) { cfg.AttemptTimeout, cfg.MaxAttemptTimeout = time.Minute, time.Minute })
	s.c.resetLink(0)
	put := func() {
		s.submit(Op{Kind: Put, Key: []byte("k"), Value: make([]byte, writeSize), Deadline: s.now.Add(time.Minute)})
	}
	const early, interval = 20, 100 * time.Millisecond
	var held []Send
	for range early {
		put()
		held = append(held, s.next())
		s.wait(interval)
	}
	s.wait(5 * time.Second)
	for range 100 {
		put()
	}
	for i, request := range held {
		const transit = 50 * time.Millisecond
		latency := 5*time.Second + time.Duration(early-i)*interval
		s.answer(request, &kvpb.Response{Code: kvpb.Code_OK, Results: []*kvpb.OpResult{{}}, HeldMs: uint64((latency - transit).Milliseconds())})
	}
	require.Less(t, s.c.linkOf(0).timeFor(len(s.sent)*writeSize), 2*maxQueueing)
}

// withFullWindow returns a client that has writes waiting for its window, and those in flight.
func withFullWindow(t *testing.T) (s *script, ids []OpID, inFlight []Send) {
	s = withSession(t, 2, nil)
	s.c.resetLink(0) // The first responses have taken no time.
	for range 20 {
		ids = append(ids, s.submit(Op{Kind: Put, Key: []byte("k"), Value: make([]byte, writeSize), Deadline: s.now.Add(3 * time.Second)}))
	}
	for len(s.sent) > 0 {
		inFlight = append(inFlight, s.next())
	}
	require.Less(t, len(inFlight), len(ids))
	return s, ids[:len(inFlight)], inFlight
}

// CORE-43: a canceled request still takes its time on the link.
func TestCanceledRequestsStillCount(t *testing.T) {
	s, ids, _ := withFullWindow(t)
	for _, id := range ids {
		s.cancel(id)
	}
	require.Empty(t, s.sent)
}

// CORE-43: requests that wait on the node, for example for key locks, do not hold up others.
func TestOvertakenRequestsLeaveTheWindow(t *testing.T) {
	s, ids, inFlight := withFullWindow(t)
	s.wait(time.Millisecond)
	s.ok(inFlight[len(inFlight)-1])
	require.Len(t, s.sent, 20-len(ids))
}

// CORE-43: the node must not start a request that has used up its time in the connection.
func TestTimeoutExcludesTheWaitInTheConnection(t *testing.T) {
	s, _, inFlight := withFullWindow(t)
	require.EqualValues(t, 3000, inFlight[0].Request.TimeoutMs)
	s.wait(100 * time.Millisecond)
	require.Less(t, s.next().Request.TimeoutMs, uint32(2750))
}

func TestWaitingRequestsLeaveABrokenConnection(t *testing.T) {
	s, _, inFlight := withFullWindow(t)
	s.c.Disconnected(s.now, inFlight[0].Endpoint, nil)
	s.take()
	require.Zero(t, s.c.linkOf(inFlight[0].Endpoint).waiting.n)
}
