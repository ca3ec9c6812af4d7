package node

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/hashing"
	"github.com/holdfastdb/holdfast/kv/feature"
	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/netsim"
)

// Goal: a node that waits to be added to an unsharded cluster gives out no routing table, since the
// client would not learn the cluster's ID from it.
func TestSpareNodeHasNoTable(t *testing.T) {
	r := newRig(t, 1)
	r.disk = netsim.NewDisk(1, netsim.DiskConfig{})
	r.cfg.Start = StartAsIs
	r.cfg.Limits.MaxLevel = feature.MaxLevel
	require.NoError(t, r.start())
	resp := r.expect(kvpb.Code_UNAVAILABLE, &kvpb.Request{Kind: kvpb.RequestKind_TABLE})
	require.Contains(t, resp.Message, "not a member")
}

// Goal: a node rejects requests for another cluster, without effect, and its table has the ID of
// its own cluster.
func TestRequestsOfAnotherClusterAreRejected(t *testing.T) {
	r := formed(t, 2)
	table := r.in(0, &kvpb.Request{Kind: kvpb.RequestKind_TABLE, ClusterId: 5}).Table
	require.NotZero(t, table.ClusterId)
	for _, request := range []func() *kvpb.Request{
		func() *kvpb.Request { return putting(r.keyOf(1), "v") },
		func() *kvpb.Request { return reading(r.keyOf(1)) },
		func() *kvpb.Request { return &kvpb.Request{Kind: kvpb.RequestKind_SCAN} },
		func() *kvpb.Request { return &kvpb.Request{Kind: kvpb.RequestKind_OPEN_SESSION} },
		func() *kvpb.Request { return &kvpb.Request{Kind: kvpb.RequestKind_KEEP_ALIVE, Session: 3} },
	} {
		before, _ := r.n.Replica(1).Applied()
		req := request()
		req.ClusterId = table.ClusterId + 1
		resp := r.in(1, req)
		require.Equal(t, kvpb.Code_WRONG_CLUSTER, resp.Code, "%v", req)
		require.Contains(t, resp.Message, "another cluster")
		after, _ := r.n.Replica(1).Applied()
		require.Equal(t, before, after)
		for _, id := range []uint64{table.ClusterId, 0} {
			req = request()
			req.ClusterId = id
			require.NotEqual(t, kvpb.Code_WRONG_CLUSTER, r.in(1, req).Code)
		}
	}
}

// Goal: a client without support for key tags gets an error for tagged keys, in writes and scans.
func TestClientsThatDoNotKnowKeyTagsGetAnError(t *testing.T) {
	r := shard(t, 2)
	r.cfg.Sharding.KeyTags = true
	require.NoError(t, r.start())
	r.pass(5 * time.Second)
	c := r.n.Table().Cluster
	require.True(t, c.KeyTags)
	tagged := func(i int) string { return fmt.Sprintf("{tag}%d", i) }
	strayed := 0 // a key whose hash is elsewhere
	for hashing.Partition(c.Seed, 2, []byte(tagged(strayed))) == c.Partition([]byte("{tag}")) {
		strayed++
	}
	right := uint64(c.Partition([]byte("{tag}")))
	resp := r.in(3-right, putting(tagged(strayed), "v"))
	require.Equal(t, kvpb.Code_INVALID, resp.Code)
	require.Contains(t, resp.Message, "this cluster uses key tags")
	require.Equal(t, kvpb.Code_OK, r.in(right, putting(tagged(strayed), "v")).Code)
	for _, id := range []uint64{0, c.ID()} {
		resp = r.in(right, &kvpb.Request{Kind: kvpb.RequestKind_SCAN, ClusterId: id})
		if id == 0 {
			require.Equal(t, kvpb.Code_INVALID, resp.Code)
			require.Contains(t, resp.Message, "this cluster uses key tags")
			continue
		}
		require.Len(t, resp.Pairs, 1)
	}
}
