package node

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/feature"
	"github.com/holdfastdb/holdfast/kv/kvpb"
)

// Goal: REP-22, small writes with large results are applied a few at a time, also after a restart,
// and a read that was granted after them sees them all.
func TestLargeResultsAreAppliedAFewAtATime(t *testing.T) {
	const writes = 40
	r := newRig(t, 1).lead()
	r.call(putting("big", strings.Repeat("v", 1<<20)))
	r.settle()
	applied := func() uint64 { return r.status().Applied }
	var calls []*call
	for i := range writes {
		calls = append(calls, r.call(writing(op(kvpb.OpKind_PUT, "last", string(rune('A'+i))), op(kvpb.OpKind_GET, "big", ""))))
	}
	r.turn()
	last := applied() + writes
	// applyAll runs all lanes, and checks that no job applies more than a few entries.
	applyAll := func(afterFirst func()) {
		first := applied()
		for steps := 0; applied() < last; steps++ {
			require.Less(t, steps, 1000, "%v", r.n.Status())
			if r.status().Role != "leader" {
				r.now = r.now.Add(100 * time.Millisecond)
				r.n.Tick()
				r.turn()
			}
			for lane := range env.NumLanes {
				before := applied()
				r.run(lane)
				require.LessOrEqual(t, applied()-before, uint64(8))
			}
			if applied() > first && afterFirst != nil {
				afterFirst()
				afterFirst = nil
			}
		}
		r.settle()
	}
	var read *call
	applyAll(func() { read = r.call(reading("last")); r.turn() })
	for _, c := range calls {
		require.Equal(t, kvpb.Code_OK, c.code())
		require.Len(t, c.responses[0].Results[1].Value, 1<<20)
	}
	require.Equal(t, string(rune('A'+writes-1)), string(read.responses[0].Results[0].Value))

	require.NoError(t, r.start()) // the engine was not flushed, so the entries are applied again
	require.Less(t, applied(), last-writes)
	applyAll(nil)
}

// Goal: REP-22, a read that joins an apply job waits for all entries of the job, however often the
// job has to run.
func TestAReadWaitsForTheRestOfItsApplyJob(t *testing.T) {
	r := newRig(t, 1).lead()
	r.call(putting("big", strings.Repeat("v", 1<<20)))
	r.settle()
	r.call(reading("big")) // keeps the apply lane busy while the writes are committed
	r.turn()
	for range 20 {
		r.call(writing(op(kvpb.OpKind_GET, "big", "")))
	}
	r.call(putting("last", "done"))
	for r.turn(); r.run(env.LaneWAL); {
	}
	read := r.call(reading("last"))
	r.settle()
	require.Equal(t, "done", string(read.responses[0].Results[0].Value))
}

// Goal: a sequence number that is reused for a request with another number of operations is
// rejected, whatever the first request's result was.
func TestAReusedSequenceNumberIsRejected(t *testing.T) {
	r := leaderAt(t, feature.MaxLevel)
	session := r.do(&kvpb.Request{Kind: kvpb.RequestKind_OPEN_SESSION}).Session
	numbered := func(seq uint64, ops ...*kvpb.Op) *kvpb.Response {
		req := writing(ops...)
		req.Session, req.Seq = session, seq
		return r.do(req)
	}
	put := op(kvpb.OpKind_PUT, "a", "1")
	fails := &kvpb.Op{Kind: kvpb.OpKind_PUT, Key: []byte("b"), Cond: kvpb.Condition_VERSION_IS, CondVersion: 1}
	require.Equal(t, kvpb.Code_CONDITION_FAILED, numbered(1, put, fails).Code)
	require.Equal(t, kvpb.Code_OK, numbered(2, put, put).Code)
	for seq := uint64(1); seq <= 2; seq++ {
		for _, ops := range [][]*kvpb.Op{{put}, {put, put, put}} {
			resp := numbered(seq, ops...)
			require.Equal(t, kvpb.Code_INVALID, resp.Code)
			require.Contains(t, resp.Message, "was used for a request with 2 operations")
			require.Empty(t, resp.Results)
		}
	}
	require.True(t, numbered(2, put, put).Duplicate)
}
