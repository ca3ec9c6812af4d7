package node

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/kv/node/front"
)

// paced returns a leader for which writes of 8 bytes or more are large. It admits one at a time, or
// two while there are no small writes.
func paced(t *testing.T, pause int) *rig {
	r := newRig(t, 3)
	r.cfg.Large = Large{Bytes: 8, Alone: 20, Shared: 10, Pause: pause, Waiting: 50}
	require.NoError(t, r.start())
	return r.lead()
}

func large(key string) *kvpb.Request { return putting(key, strings.Repeat("x", 9)) }

func codes(calls []*call) (got []kvpb.Code) {
	for _, c := range calls {
		got = append(got, c.code())
	}
	return got
}

// Goal: NODE-16, large writes are proposed a few at a time, and small ones overtake them.
func TestLargeWritesAreAdmittedAFewAtATime(t *testing.T) {
	r := paced(t, 0)
	r.now = r.now.Add(time.Second)
	r.settle()
	r.acceptAll()
	before := r.status().Last
	encode := func() {
		for r.run(env.LaneFetch) {
		}
	}
	var calls []*call
	for _, key := range []string{"a", "b", "c", "d", "e", "f", "g"} {
		calls = append(calls, r.call(large(key)))
	}
	r.turn()
	encode()
	require.Equal(t, before+2, r.status().Last)
	small := r.call(putting("s", "v"))
	r.turn()
	encode()
	require.Equal(t, before+3, r.status().Last, "the small one only")
	r.settle()
	r.acceptAll()
	require.Equal(t, kvpb.Code_OK, small.code())
	const ok, rejected = kvpb.Code_OK, kvpb.Code_OVERLOADED
	require.Equal(t, []kvpb.Code{ok, ok, ok, ok, ok, rejected, rejected}, codes(calls), "the others exceed the limit of waiting bytes")
	require.Zero(t, r.n.front.Usage().LargeBytes)
}

// Goal: NODE-16, while there are small writes, the next large one is proposed after Pause times the
// duration of the last, or AloneAfter after the last small write.
func TestLargeWritesPause(t *testing.T) {
	for _, pause := range []int{3, 1000} {
		r := paced(t, pause)
		first, second := r.call(large("a")), r.call(large("b"))
		small := r.call(putting("s", "v"))
		r.turn()
		began := r.now
		r.now = began.Add(10 * time.Millisecond)
		r.settle()
		r.acceptAll()
		require.Equal(t, kvpb.Code_OK, first.code())
		require.Equal(t, kvpb.Code_OK, small.code())
		due := r.now.Add(30 * time.Millisecond)
		if pause == 1000 {
			due = began.Add(front.AloneAfter)
		}
		r.now = due - 1
		r.settle()
		r.acceptAll()
		require.Empty(t, second.responses)
		require.LessOrEqual(t, r.armed, due)
		r.now = due
		r.settle()
		r.acceptAll()
		require.Equal(t, kvpb.Code_OK, second.code())
	}
}

// Goal: a repeated large write joins the attempt that still waits (NODE-37).
func TestRepeatedLargeWriteWaitsOnce(t *testing.T) {
	r := paced(t, 0)
	open := r.call(&kvpb.Request{Kind: kvpb.RequestKind_OPEN_SESSION})
	r.settle()
	r.acceptAll()
	session := open.responses[0].Session
	r.call(large("a"))
	r.turn()
	again := func() *call {
		req := large("b")
		req.Session, req.Seq = session, 1
		return r.call(req)
	}
	first, second := again(), again()
	r.settle()
	r.acceptAll()
	require.Equal(t, kvpb.Code_OK, second.code())
	require.False(t, first.responses[0].Duplicate)
	require.True(t, second.responses[0].Duplicate)
	require.Equal(t, r.n.Replica(0).Raft().LastIndex(), second.responses[0].Index)
}

// Goal: waiting writes are rejected when the node stops or loses its leadership. Method: one
// proposed, one waiting.
func TestWaitingLargeWritesGetTruthfulResponses(t *testing.T) {
	for _, stops := range []bool{true, false} {
		r := paced(t, 0)
		proposed := r.call(writing(large("a").Ops[0], large("b").Ops[0]))
		r.turn()
		require.True(t, r.run(env.LaneFetch))
		waiting := r.call(large("c"))
		r.turn()
		require.Empty(t, waiting.responses)
		if stops {
			r.n.Stop()
			require.Equal(t, kvpb.Code_UNAVAILABLE, waiting.code())
		} else {
			r.depose()
			r.turn()
			require.Equal(t, kvpb.Code_NOT_LEADER, waiting.code())
			require.Equal(t, kvpb.Code_NOT_LEADER, r.call(large("d")).code())
		}
		require.Equal(t, kvpb.Code_OUTCOME_UNKNOWN, proposed.code())
	}
}

// Goal: NODE-16, a partition that completes no write does not hold up the large writes of the
// others, and starts no more of its own. Method: withhold the job that applies its first write.
func TestStuckPartitionDoesNotBlockLargeWritesOfOthers(t *testing.T) {
	r := formed(t, 2)
	put := func(partition uint64) *call {
		req := putting(r.keyOf(partition), strings.Repeat("x", r.cfg.Large.Bytes))
		req.TimeoutMs = 60_000
		return r.call(req)
	}
	stuck := put(1)
	r.turn()
	release := r.withholdApply()
	proposed := r.n.Replica(1).Raft().LastIndex()
	behind, other := put(1), put(2)

	r.pass(500 * time.Millisecond)
	require.Empty(t, other.responses, "the first write may only be slow")
	r.pass(time.Second)
	require.Equal(t, kvpb.Code_OK, other.code())
	next := put(2)
	r.pass(10 * time.Millisecond)
	require.Equal(t, kvpb.Code_OK, next.code(), "later writes do not wait again")
	require.Empty(t, stuck.responses)
	require.Equal(t, proposed, r.n.Replica(1).Raft().LastIndex())
	require.Greater(t, r.armed, r.now, "the write that still waits must not keep the loop busy")

	release()
	r.pass(time.Second)
	require.Equal(t, []kvpb.Code{kvpb.Code_OK, kvpb.Code_OK}, codes([]*call{stuck, behind}))
	require.Zero(t, r.n.front.Usage().LargeBytes)
}

// withholdApply runs the other jobs until there is one on an apply lane, and keeps that one from
// running until release is called.
func (r *rig) withholdApply() (release func()) {
	for range 100 {
		for lane := range env.NumLanes {
			if lane.Kind() != env.LaneApply {
				r.run(lane)
			} else if jobs := r.jobs[lane]; len(jobs) > 0 {
				r.jobs[lane] = nil
				return func() { r.jobs[lane] = append(jobs, r.jobs[lane]...) }
			}
		}
		r.now = r.now.Add(time.Millisecond)
		r.n.Tick()
	}
	require.Fail(r.t, "the node has submitted no apply job")
	return nil
}
