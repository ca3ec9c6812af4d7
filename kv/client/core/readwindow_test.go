package core

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/kvpb"
)

func (s *script) timedGet() OpID {
	return s.submit(Op{Kind: Get, Key: []byte("k"), Deadline: s.now.Add(3 * time.Second)})
}

func (s *script) answerBulky(to Send) {
	s.answer(to, &kvpb.Response{Code: kvpb.Code_OK, Results: []*kvpb.OpResult{{Found: true, Value: make([]byte, bulkyBytes)}}})
}

// withFullReadWindow returns a client that has one read waiting for its window, and the reads that
// are in flight.
func withFullReadWindow(t *testing.T) (s *script, ids []OpID, inFlight []Send) {
	s = withSession(t, 2, func(cfg *Config) { cfg.AttemptTimeout = 2 * time.Second })
	for range 30 {
		ids = append(ids, s.timedGet())
		inFlight = append(inFlight, s.next())
	}
	const answered = 6
	for _, read := range inFlight[:answered] {
		s.wait(100 * time.Millisecond)
		s.answerBulky(read)
	}
	s.timedGet()
	require.Empty(t, s.sent)
	return s, ids[answered:], inFlight[answered:]
}

// CORE-45: the response to a canceled read still takes its time on the link.
func TestCanceledReadsCountUntilTheirResponsesArrive(t *testing.T) {
	s, ids, inFlight := withFullReadWindow(t)
	for _, id := range ids {
		s.cancel(id)
	}
	require.Empty(t, s.sent)
	for _, read := range inFlight {
		s.answerBulky(read)
	}
	require.Len(t, s.sent, 1)
}

// CORE-45: reads that wait on the node, such as long ranges, do not hold up others.
func TestOvertakenReadsLeaveTheWindow(t *testing.T) {
	s, _, _ := withFullReadWindow(t)
	s.put()
	s.ok(s.next())
	require.Equal(t, kvpb.RequestKind_READ, s.next().Request.Kind)
}

// CORE-45: under overload, the target of a patient read is not that of the reads behind it.
func TestPatientReadOpensTheWindowByOneStep(t *testing.T) {
	const limit, latency = 10, time.Second
	w := readWindow{limit: limit}
	w.floor.Add(0, latency/limit)
	resp := &kvpb.Response{Results: []*kvpb.OpResult{{Value: make([]byte, bulkyBytes)}}}
	now := env.Instant(0).Add(latency)
	patient := &sentRead{timeout: time.Minute, depth: limit}

	w.adapt(now, patient, resp, true)
	require.Equal(t, limit+1, w.limit)
	w.adapt(now, &sentRead{timeout: 3 * latency, depth: limit}, resp, true)
	require.Equal(t, limit, w.limit)
	w.adapt(now, patient, resp, false)
	require.Equal(t, 15, w.limit, "without an overload, the window opens at once")
}

func TestWaitingReadsLeaveABrokenConnection(t *testing.T) {
	s, _, inFlight := withFullReadWindow(t)
	s.c.Disconnected(s.now, inFlight[0].Endpoint, nil)
	s.take()
	require.Len(t, s.sent, len(inFlight)+1)
}
