package core

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/kv/kvpb"
)

// CORE-21: a request is retried until a leader has executed it or definitely rejected it. Pairs go
// to the partitions of their keys, in requests of bounded size.
func TestRestoreRequestsAreRepeatedUntilTheyAreDone(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	r := NewRestorer(7, []string{"a"})
	q := r.Table()
	address, req, pause, needed := q.Next(random)
	require.Equal(t, []any{"a", kvpb.RequestKind_TABLE, true}, []any{address, req.Kind, needed})
	require.Zero(t, pause)
	done, _, why := q.Answered(nil)
	require.False(t, done)
	require.Equal(t, "no response", why)
	_, _, pause, _ = q.Next(random)
	require.Positive(t, pause)
	done, reason, _ := q.Answered(&kvpb.Response{Code: kvpb.Code_OK, Table: &kvpb.RoutingTable{
		Partitions: 2, ClusterId: 9, Nodes: []*kvpb.RoutingNode{{Node: 1, Address: "a"}, {Node: 2, Address: "b"}},
	}})
	require.True(t, done)
	require.Zero(t, reason)

	begin := r.Begin(100)
	require.Len(t, begin, 2)
	_, req, _, _ = begin[1].Next(random)
	require.Equal(t, []uint64{2, 7, 9, 100}, []uint64{req.Partition, req.Restore, req.ClusterId, req.RestoreBase})
	done, _, why = begin[1].Answered(&kvpb.Response{Code: kvpb.Code_NOT_LEADER, LeaderAddress: "b"})
	require.False(t, done)
	require.Contains(t, why, "NOT_LEADER")
	address, _, _, _ = begin[1].Next(random)
	require.Equal(t, "b", address)
	done, reason, why = begin[1].Answered(&kvpb.Response{Code: kvpb.Code_INVALID, Message: "it has keys"})
	require.True(t, done)
	require.Equal(t, ReasonInvalid, reason)
	require.Equal(t, "it has keys", why)

	var pairs []*kvpb.Op
	for i := range 1000 {
		pairs = append(pairs, &kvpb.Op{Key: fmt.Append(nil, i), Value: make([]byte, 1000), Version: 1})
	}
	written := 0
	for _, q := range r.Put(pairs) {
		_, req, _, _ := q.Next(random)
		size := 0
		for _, op := range req.Ops {
			require.Equal(t, int(req.Partition), PartitionOf(r.table, op.Key))
			size += len(op.Key) + len(op.Value)
		}
		require.LessOrEqual(t, size, restoreBytes)
		written += len(req.Ops)
	}
	require.Equal(t, len(pairs), written)

	for _, q := range r.End() {
		require.False(t, r.Ended())
		_, _, _, _ = q.Next(random)
		done, _, _ = q.Answered(&kvpb.Response{Code: kvpb.Code_OK, Restored: true})
		require.True(t, done)
	}
	require.True(t, r.Ended())
	_, _, _, needed = r.Put(pairs)[0].Next(random)
	require.False(t, needed, "the restore has ended there")
}

// restorerOfOne is the Restorer of an unsharded cluster.
func restorerOfOne(id uint64) *Restorer {
	r := NewRestorer(id, []string{"a"})
	r.learn(nil)
	return r
}

// CORE-21: a restore that is resumed with another base continues where it has begun, but is still
// rejected where another restore has.
func TestARestoreIsResumedWithAnotherBase(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	other := &kvpb.Response{Code: kvpb.Code_INVALID, Message: "partition 1 was or is restored from another backup, or this restore has not begun"}
	for want, second := range map[Reason]*kvpb.Response{0: {Code: kvpb.Code_OK}, ReasonInvalid: other} {
		q := restorerOfOne(7).Begin(100)[0]
		q.Next(random)
		done, _, _ := q.Answered(other)
		require.False(t, done)
		_, req, _, _ := q.Next(random)
		require.Equal(t, []uint64{7, 0}, []uint64{req.Restore, req.RestoreBase})
		done, reason, _ := q.Answered(second)
		require.True(t, done)
		require.Equal(t, want, reason)
	}
}

// Released nodes reject TTLs and raises instead of ignoring them, and the error says what to do.
func TestOldNodesAreNamedAsTheReason(t *testing.T) {
	op := RestoreOp(&Pair{Key: []byte("k"), Version: 1, TTL: time.Microsecond, Leased: true})
	require.Equal(t, []any{kvpb.OpKind_LEASED_PUT, uint64(1), uint64(0)}, []any{op.Kind, op.TtlMs, op.Lease})
	for text, q := range map[string]*RestoreRequest{
		"a restore only has PUT operations with a version, and without a condition": restorerOfOne(7).Put([]*kvpb.Op{op})[0],
		"request kind 15 is not known": restorerOfOne(0).RaiseVersions(9)[0],
	} {
		done, reason, message := q.Answered(&kvpb.Response{Code: kvpb.Code_INVALID, Message: text})
		require.True(t, done)
		require.Equal(t, ReasonInvalid, reason)
		require.Contains(t, message, "requires feature level 7")
	}
}

// After a forwarded request, a restore addresses the leader itself, unless it cannot reach it.
func TestRestoreAvoidsForwardingIfItCan(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	r := NewRestorer(7, []string{"a"})
	r.learn(&kvpb.RoutingTable{Partitions: 1, Nodes: []*kvpb.RoutingNode{{Node: 1, Address: "a"}, {Node: 2, Address: "b"}}})
	r.parts[0].leader = "a"
	// put returns the addresses that one request tries. Node 2 leads, and node 1 forwards to it.
	put := func(reachesLeader bool) (tried []string) {
		q := r.Put([]*kvpb.Op{{Key: []byte("k"), Version: 1}})[0]
		for done := false; !done; {
			address, _, _, _ := q.Next(random)
			resp := &kvpb.Response{Code: kvpb.Code_OK, Node: 2}
			if address == "b" && !reachesLeader {
				resp = nil
			}
			done, _, _ = q.Answered(resp)
			tried = append(tried, address)
		}
		return tried
	}
	require.Equal(t, []string{"a"}, put(true))
	require.Equal(t, []string{"b"}, put(true))
	require.Equal(t, []string{"b", "a"}, put(false))
	require.Equal(t, []string{"a"}, put(false))
}
