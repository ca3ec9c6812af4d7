package node

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/kv/node/front"
)

// NODE-20: failed attempts to take a cluster snapshot do not crowd out others, and abandoned
// snapshots are evicted after a while. A snapshot that is being read stays.
func TestAbandonedSnapshotsMakeRoom(t *testing.T) {
	r := newRig(t, 1).lead()
	ask := func(kind kvpb.RequestKind, snapshot uint64) kvpb.Code {
		return r.do(&kvpb.Request{Kind: kind, Snapshot: snapshot}).Code
	}
	take := func(snapshot uint64, confirm bool) kvpb.Code {
		r.pass(time.Second) // The write barrier rests between snapshots.
		code := ask(kvpb.RequestKind_SNAPSHOT_TAKE, snapshot)
		if confirm && code == kvpb.Code_OK {
			code = ask(kvpb.RequestKind_SNAPSHOT_CONFIRM, snapshot)
		}
		return code
	}
	for i := range uint64(3 * front.MaxSnapshots) {
		require.Equal(t, kvpb.Code_OK, take(100+i, false))
	}
	for i := range uint64(front.MaxSnapshots) {
		require.Equal(t, kvpb.Code_OK, take(1+i, true))
	}
	require.Equal(t, kvpb.Code_OVERLOADED, take(50, true))
	for range 3 {
		r.pass(front.SnapshotEvictAfter / 2)
		require.Equal(t, kvpb.Code_OK, ask(kvpb.RequestKind_SNAPSHOT_SCAN, 1))
	}
	require.Equal(t, kvpb.Code_OK, take(50, true))
	require.Equal(t, kvpb.Code_OK, ask(kvpb.RequestKind_SNAPSHOT_SCAN, 1))
	require.Equal(t, kvpb.Code_SNAPSHOT_GONE, ask(kvpb.RequestKind_SNAPSHOT_SCAN, 2))
	r.pass(front.SnapshotIdleTimeout)
	require.Equal(t, kvpb.Code_SNAPSHOT_GONE, ask(kvpb.RequestKind_SNAPSHOT_SCAN, 1))
	require.Zero(t, r.n.front.Usage().SnapshotViews)
}

// NODE-20: a client that takes a snapshot again, under the same id, reads the new state. A request
// that is repeated after the snapshot was confirmed, and perhaps read, changes nothing.
func TestASnapshotIsTakenAgainUntilItIsConfirmed(t *testing.T) {
	r := newRig(t, 1).lead()
	ask := func(kind kvpb.RequestKind, within time.Duration) *kvpb.Response {
		c := r.call(&kvpb.Request{Kind: kind, Snapshot: 1})
		r.pass(within)
		r.settle()
		require.Len(t, c.responses, 1)
		return c.responses[0]
	}
	first := ask(kvpb.RequestKind_SNAPSHOT_TAKE, 50*time.Millisecond)
	r.pass(950 * time.Millisecond) // The write barrier is lifted and rests, but the view is kept.
	r.call(writing(op(kvpb.OpKind_PUT, "k", "v")))
	r.settle()
	second := ask(kvpb.RequestKind_SNAPSHOT_TAKE, 0)
	require.Greater(t, second.Index, first.Index)
	require.Equal(t, second.Index, ask(kvpb.RequestKind_SNAPSHOT_SCAN, 0).Index)
	require.Equal(t, kvpb.Code_OK, ask(kvpb.RequestKind_SNAPSHOT_CONFIRM, 0).Code)

	r.call(writing(op(kvpb.OpKind_PUT, "k", "w")))
	r.pass(time.Second)
	require.Equal(t, kvpb.Code_INVALID, ask(kvpb.RequestKind_SNAPSHOT_TAKE, 0).Code)
	require.Equal(t, second.Index, ask(kvpb.RequestKind_SNAPSHOT_SCAN, 0).Index)
}

// NODE-20: the limit also holds if several partitions take their views for different cluster
// snapshots at the same time.
func TestConcurrentSnapshotsStayWithinTheLimit(t *testing.T) {
	r := formed(t, front.MaxSnapshots+2)
	var calls []*call
	for i := range uint64(front.MaxSnapshots + 2) {
		calls = append(calls, r.call(&kvpb.Request{Kind: kvpb.RequestKind_SNAPSHOT_TAKE, Partition: i + 1, Snapshot: i + 1}))
	}
	r.settle()
	codes := map[kvpb.Code]int{}
	for i, c := range calls {
		codes[c.code()]++
		if partition := uint64(i + 1); c.code() != kvpb.Code_OK {
			require.Equal(t, kvpb.Code_OK, r.in(partition, putting(r.keyOf(partition), "v")).Code, "writes are not paused")
		}
	}
	require.Equal(t, map[kvpb.Code]int{kvpb.Code_OK: front.MaxSnapshots, kvpb.Code_OVERLOADED: 2}, codes)
	require.Equal(t, front.MaxSnapshots, r.n.front.Usage().SnapshotViews)
}
