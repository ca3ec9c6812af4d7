package node

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/kv/flow"
	"github.com/holdfastdb/holdfast/kv/health"
	"github.com/holdfastdb/holdfast/kv/kvpb"
)

// Goal: NODE-35, a renewal waits for a bounded number of writes, however many arrived before it.
// Method: 32 MiB of writes that are not large, in one partition or in transactions across two.
func TestRenewalsOvertakeTheBacklog(t *testing.T) {
	const writes, size = 1024, 32 << 10
	value := strings.Repeat("v", size)
	for _, inTxns := range []bool{false, true} {
		r, sessions, keys := txnRig(t)
		lease := &kvpb.Op{Kind: kvpb.OpKind_LEASE, Key: []byte(keys[1]), Lease: 1 << 63, TtlMs: 60000}
		require.Equal(t, kvpb.Code_OK, r.in(1, writing(lease)).Code)
		var calls []*call
		for i, n := 0, 0; len(calls) < writes; i++ {
			key := fmt.Sprint("bulk", i)
			if r.n.Table().Cluster.Partition([]byte(key)) != 1 {
				continue
			}
			req := putting(key, value)
			n++
			if inTxns {
				req = txnOf(1, sessions[1], uint64(n), op(kvpb.OpKind_PUT, key, value), op(kvpb.OpKind_GET, keys[2], ""))
			}
			calls = append(calls, r.call(req))
		}
		r.turn()
		ahead := -1
		r.n.Request(writing(&kvpb.Op{Kind: kvpb.OpKind_KEEP_LEASE, Key: lease.Key, Lease: lease.Lease}), func(resp *kvpb.Response) {
			require.Equal(t, kvpb.Code_OK, resp.Code)
			ahead = writes - len(slices.DeleteFunc(slices.Clone(calls), func(c *call) bool { return len(c.responses) > 0 }))
		})
		require.GreaterOrEqual(t, r.n.front.Usage().LargeBytes, writes*size-r.cfg.Large.Alone, "the others must not have been started")
		r.atRest()
		require.GreaterOrEqual(t, ahead, 0)
		require.LessOrEqual(t, ahead, r.cfg.Large.Alone/size)
		require.Equal(t, slices.Repeat([]kvpb.Code{kvpb.Code_OK}, writes), codes(calls))
		require.Zero(t, r.n.front.Usage().LargeBytes)
	}
}

// Goal: the writes in the backlog are rejected when the node stops, and so are those beyond its
// limit.
func TestWritesInTheBacklogGetTruthfulResponses(t *testing.T) {
	r := paced(t, 0)
	started, waiting, excess := r.call(putting("a", "")), r.call(putting("b", "")), r.call(putting("c", ""))
	r.turn()
	r.n.Stop()
	require.Equal(t, []kvpb.Code{kvpb.Code_OUTCOME_UNKNOWN, kvpb.Code_UNAVAILABLE, kvpb.Code_OVERLOADED}, codes([]*call{started, waiting, excess}))
}

// Goal: NODE-36, a write that expires in the backlog is not proposed, and the node says that it is
// overloaded until the waits are short again.
func TestExpiredWritesAreShedAndReported(t *testing.T) {
	r := newRig(t, 1).lead()
	write := func(timeoutMs uint32) *call {
		req := putting(fmt.Sprint(timeoutMs), strings.Repeat("v", flow.InitialWindow))
		req.TimeoutMs = timeoutMs
		return r.call(req)
	}
	started, impatient, released, patient := write(100), write(500), write(0), write(5000)
	r.turn()
	r.now = r.now.Add(time.Second)
	r.settle()

	require.Equal(t, kvpb.Reason_WAITED_TOO_LONG, impatient.responses[0].Reason)
	require.Equal(t, kvpb.Code_OVERLOADED, released.code())
	require.Equal(t, kvpb.Code_OK, started.code())
	require.Equal(t, kvpb.Code_OK, patient.code())
	require.False(t, r.do(reading("500")).Results[0].Found)
	require.EqualValues(t, 2, r.n.Counters().Shed)
	require.Equal(t, "writes wait 1s for their turn", health.TooManyWrites.Find(r.n.Status().Problems).GetMessage())
	r.now = r.now.Add(5 * time.Second)
	require.Empty(t, r.n.Status().Problems)
}
