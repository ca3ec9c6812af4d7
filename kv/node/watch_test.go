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

func watching(after uint64, keys ...string) *kvpb.Request {
	req := &kvpb.Request{Id: 8, Kind: kvpb.RequestKind_WATCH, WatchAfter: after, WatchWaitMs: 1000}
	for _, key := range keys {
		req.WatchKeys = append(req.WatchKeys, []byte(key))
	}
	return req
}

// NODE-22: a watch gets each change of its keys after its index, or is rejected with the reason.
func TestWatchGetsAllChangesOrIsRejected(t *testing.T) {
	r := newRig(t, 1).lead()
	start := r.status().Last
	waiting := r.call(watching(start, "a"))
	r.settle()
	require.Empty(t, waiting.responses, "nothing has changed")
	for _, key := range []string{"b", "a", "a"} {
		require.Equal(t, kvpb.Code_CODE_UNSPECIFIED, r.call(putting(key, "v")).code())
		r.settle()
	}
	r.tickAfter(2 * time.Second)
	require.Equal(t, kvpb.Code_OK, waiting.code())
	all := r.call(watching(start, "a"))
	r.settle()
	require.Equal(t, kvpb.Code_OK, all.code())
	require.Len(t, all.responses[0].Changes, 2)

	for message, req := range map[string]*kvpb.Request{
		"got 0":              watching(start, ""),
		"split it":           watching(start, strings.Split(strings.Repeat("k ", front.MaxWatchKeys), " ")...),
		"the limit for keys": {Kind: kvpb.RequestKind_WATCH, ScanPrefix: make([]byte, r.cfg.Limits.MaxKey+1)},
	} {
		got := r.call(req)
		require.Equal(t, kvpb.Code_INVALID, got.code(), message)
		require.Contains(t, got.responses[0].Message, message)
	}
}

// NODE-22: a watch with credit gets a series of responses, each starting after the previous one.
// The response that uses up the credit is complete, and is the last.
func TestWatchGetsResponsesUntilItsCreditIsUsedUp(t *testing.T) {
	r := newRig(t, 1).lead()
	req := watching(r.status().Last, "a")
	req.WatchCredit = 20
	w := r.call(req)
	last := req.WatchAfter
	for i, size := range []int{5, 5, 50, 5} {
		require.Equal(t, kvpb.Code_CODE_UNSPECIFIED, r.call(putting("a", strings.Repeat("v", size))).code())
		r.settle()
		if i == 3 {
			break
		}
		require.Len(t, w.responses, i+1)
		got := w.responses[i]
		require.Equal(t, []any{last, i < 2, 1, size}, []any{got.ChangesAfter, got.Watching, len(got.Changes), len(got.Changes[0].Value)})
		last = got.Index
	}
	require.Len(t, w.responses, 3)
	require.Zero(t, r.n.front.Usage().Watches)
}

// A watch with credit ends in time, and when the leader changes.
func TestWatchesWithCreditEnd(t *testing.T) {
	for _, nodes := range []int{1, 3} {
		r := newRig(t, nodes).lead()
		req := watching(r.status().Last, "a")
		req.WatchCredit = 20
		w := r.call(req)
		r.settle()
		if nodes > 1 {
			r.depose()
			require.Equal(t, kvpb.Code_NOT_LEADER, w.code())
		} else {
			r.tickAfter(2 * time.Second)
			require.Equal(t, kvpb.Code_OK, w.code())
			require.False(t, w.responses[0].Watching)
		}
		require.Zero(t, r.n.front.Usage().Watches)
	}
}

// A position beyond the log of a confirmed leader belongs to another history. The watch is reset,
// instead of skipping changes until the log has grown that far. A leader that cannot confirm its
// leadership may merely be out of date, and does not reset the watch.
func TestWatchFromBeyondTheLogIsReset(t *testing.T) {
	r := newRig(t, 3).lead()
	w := r.call(watching(r.status().Last+100, "a"))
	r.settle()
	require.Empty(t, w.responses)
	r.acceptAllFrom(2, 3)
	r.settle()
	require.Equal(t, kvpb.Code_HISTORY_GONE, w.code())
	require.Zero(t, r.n.front.Usage().Watches)
}

// A new watch starts after every write that may have been acknowledged. The leader therefore
// confirms its leadership first, because a successor may have committed more.
func TestNewWatchStartsAtAConfirmedIndex(t *testing.T) {
	r := newRig(t, 3).lead()
	w := r.call(watching(0, "a"))
	r.settle()
	require.Empty(t, w.responses)
	r.acceptAllFrom(2, 3)
	r.settle()
	require.Equal(t, kvpb.Code_OK, w.code())
	require.Equal(t, r.status().Last, w.responses[0].Index)

	w = r.call(watching(0, "a"))
	r.settle()
	r.depose()
	require.Equal(t, kvpb.Code_NOT_LEADER, w.code())
	require.Zero(t, r.n.front.Usage().Watches)
}

// A transaction is acknowledged before its participants have applied it. A watch that starts in
// between must not report it.
func TestNewWatchStartsAfterAnAcknowledgedTransaction(t *testing.T) {
	r, s, k := txnRig(t)
	txn := r.call(txnOf(2, s[2], 1, op(kvpb.OpKind_PUT, k[1], "v"), op(kvpb.OpKind_PUT, k[2], "v")))
	r.turn()
	for lane := env.Lane(0); len(txn.responses) == 0; lane = (lane + 1) % env.NumLanes {
		r.run(lane)
	}
	require.Equal(t, kvpb.Code_OK, txn.code())
	require.Equal(t, 1, r.n.Replica(1).Txns().Prepared)
	var starts []*call
	for _, req := range []*kvpb.Request{watching(0, k[1]), watching(0)} {
		req.Partition = 1
		starts = append(starts, r.call(req))
	}
	r.atRest()
	for _, start := range starts {
		require.Equal(t, kvpb.Code_OK, start.code())
		req := watching(start.responses[0].Index, k[1])
		req.Partition, req.WatchWaitMs = 1, 0
		require.Empty(t, r.in(1, req).Changes)
	}
}
