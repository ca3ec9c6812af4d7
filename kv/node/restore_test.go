package node

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/kv/feature"
	"github.com/holdfastdb/holdfast/kv/kvop"
	"github.com/holdfastdb/holdfast/kv/kvpb"
)

func restoring(kind kvpb.RequestKind, ops ...*kvpb.Op) *kvpb.Request {
	return &kvpb.Request{Kind: kind, Restore: 7, Ops: ops}
}

func restored(key string, version uint64) *kvpb.Op {
	return &kvpb.Op{Kind: kvpb.OpKind_PUT, Key: []byte(key), Value: []byte("old"), Version: version}
}

func expiring(key string, ttlMs uint64) *kvpb.Op {
	op := restored(key, 5)
	op.Kind, op.TtlMs = kvpb.OpKind_LEASED_PUT, ttlMs
	return op
}

// Goal: a restore needs the feature level, valid requests and an empty cluster, and rejects
// everything else as not applied until its end. Method: each request before, during and after it.
func TestRestoreBlocksTheClusterUntilItsEnd(t *testing.T) {
	const begin, put, end = kvpb.RequestKind_RESTORE_BEGIN, kvpb.RequestKind_RESTORE_PUT, kvpb.RequestKind_RESTORE_END
	low := newRig(t, 1)
	require.Equal(t, kvpb.Code_NOT_LEADER, low.call(restoring(begin)).code())
	rejected := low.lead().call(restoring(begin))
	require.Equal(t, kvpb.Code_INVALID, rejected.code())
	require.Contains(t, rejected.responses[0].Message, "holdfast cluster upgrade")

	r := leaderAt(t, feature.MaxLevel)
	conditional, deletion := restored("k", 5), restored("k", 5)
	conditional.Cond, deletion.Kind = kvpb.Condition_ABSENT, kvpb.OpKind_ERASE
	leased, endless := expiring("k", 0), expiring("k", 1<<63)
	leased.Lease = kvop.LeaseBit
	for _, req := range []*kvpb.Request{
		{Kind: begin},
		{Kind: begin, Restore: 7, RestoreBase: 1 << 63},
		restoring(put), restoring(put, restored("", 5)),
		restoring(put, restored("k", 0)), restoring(put, conditional), restoring(put, deletion), restoring(put, nil),
		restoring(put, restored("k", 5)), restoring(end),
	} {
		r.expect(kvpb.Code_INVALID, req)
	}
	first := restoring(begin)
	first.RestoreBase = 100
	for range 2 {
		require.False(t, r.expect(kvpb.Code_OK, first).Restored)
		require.False(t, r.expect(kvpb.Code_OK, restoring(put, restored("k", 5))).Restored)
	}
	for _, op := range []*kvpb.Op{leased, endless, expiring("k", 0)} {
		r.expect(kvpb.Code_INVALID, restoring(put, op))
	}
	status := r.n.Status().Groups[0]
	require.True(t, status.Restoring)
	require.EqualValues(t, 7, status.RestoreId)
	stale := reading("k")
	stale.Stale = true
	for _, req := range []*kvpb.Request{
		putting("k", "new"), reading("k"), stale, {Kind: kvpb.RequestKind_SCAN}, {Kind: kvpb.RequestKind_OPEN_SESSION},
	} {
		require.Contains(t, r.expect(kvpb.Code_UNAVAILABLE, req).Message, "the cluster is being restored from a backup")
	}
	require.False(t, r.expect(kvpb.Code_OK, restoring(end)).Restored)
	require.True(t, r.expect(kvpb.Code_OK, restoring(end)).Restored)
	require.True(t, r.expect(kvpb.Code_OK, first).Restored)
	require.False(t, r.n.Status().Groups[0].Restoring)
	require.EqualValues(t, 5, r.expect(kvpb.Code_OK, reading("k")).Results[0].Version)

	// A write remains an ordinary write, even if it carries the ID of a restore.
	write := putting("k", "new")
	write.Restore = 7
	resp := r.expect(kvpb.Code_OK, write)
	require.Equal(t, resp.Index+100, resp.Results[0].Version)
}

// Goal: below LevelBounds, TTLs in a restore and raises of versions are rejected with the next
// step, and never reach the log.
func TestTTLsAndRaisesRequireTheirLevel(t *testing.T) {
	r := leaderAt(t, feature.LevelExpiry)
	for _, req := range []*kvpb.Request{
		restoring(kvpb.RequestKind_RESTORE_PUT, expiring("k", 1000)), {Kind: kvpb.RequestKind_RAISE_VERSIONS, VersionFloor: 9},
	} {
		resp := r.expect(kvpb.Code_INVALID, req)
		require.Contains(t, resp.Message, "feature level 7")
		require.Contains(t, resp.Message, "holdfast cluster upgrade")
	}
}
