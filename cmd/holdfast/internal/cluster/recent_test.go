package cluster

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/holdfastdb/holdfast/kv/grpcio"
	"github.com/holdfastdb/holdfast/kv/grpcio/grpctest"
	"github.com/holdfastdb/holdfast/kv/kvpb"
)

// measuring is a node with samples, or a node that rejects the request.
type measuring struct {
	kvpb.UnimplementedClusterServer
	recent *kvpb.RecentResponse
	err    error
}

func (m *measuring) Recent(context.Context, *kvpb.RecentRequest) (*kvpb.RecentResponse, error) {
	return m.recent, m.err
}

// CLUS-9: each node without measurements says why, and the others have theirs. Method: a slow node,
// an older insecure and an older secure one, one that denies permission, one at a wrong address,
// and a dead one.
func TestRecentSaysWhatIsMissing(t *testing.T) {
	c := newFakeShards(t, 7)
	serve := func(node int, s kvpb.ClusterServer) {
		register := func(server *grpc.Server) { kvpb.RegisterClusterServer(server, s) }
		c.shards.nodes[node-1].Address = grpctest.Start(t, register, grpcio.ServerOptions()...)
	}
	bounds := []float64{0.01, 0.1}
	serve(2, &measuring{recent: &kvpb.RecentResponse{
		Node: 2, LatencyBounds: bounds, CommitBounds: bounds, Samples: []*kvpb.Sample{{AgeMs: 10, LengthMs: 10_000, Commits: []uint32{0, 5}}},
	}})
	serve(3, &measuring{err: status.Error(codes.PermissionDenied, "there is no rule for /holdfast.v1.Cluster/Recent")})
	serve(4, &measuring{err: status.Error(codes.PermissionDenied, "use the certificate of a viewer")})
	serve(5, &measuring{recent: &kvpb.RecentResponse{Node: 6}})
	c.shards.nodes[5].Alive = false
	c.shards.nodes[6].State = stateRemoved
	r, err := (&Mover{Endpoints: c.addresses(1)}).Recent(t.Context(), &History{})
	require.NoError(t, err)
	var missing []string
	for _, n := range r.Nodes {
		missing = append(missing, n.Missing)
	}
	older := "its version does not report this: upgrade the node"
	require.Equal(t, []string{older, "", older, "no answer: use the certificate of a viewer", "node 6 responds at its address", "dead"}, missing)
	require.Len(t, r.Nodes[1].Points, 1)
	require.Equal(t, "slow disk: log commits take 99 ms on node 2 (99th percentile of 5 minutes)", r.Slow.Text)
	require.Nil(t, slowDisks(r.Nodes[:1]))
}

// Goal: samples become rates, percentiles and errors, and rows of 5 minutes. Method: two samples in
// one row, and one in the next.
func TestSamplesBecomePointsAndRows(t *testing.T) {
	now := time.Date(2026, 1, 2, 3, 6, 0, 0, time.UTC)
	ok := func(n uint32) []uint32 { return []uint32{0, n} }
	failing := ok(10)
	failing = append(failing, 0, 70, 4, 0, 1)
	r := &kvpb.RecentResponse{LatencyBounds: []float64{0.001, 0.002}, CommitBounds: []float64{0.001, 0.002}, Samples: []*kvpb.Sample{
		{AgeMs: 90_000, LengthMs: 10_000, Responses: ok(100), Latencies: []uint32{50, 50}},
		{AgeMs: 80_000, LengthMs: 10_000, Responses: failing, Latencies: []uint32{0, 0, 9}, Commits: []uint32{4}},
		{AgeMs: 10_000, LengthMs: 10_000},
	}}
	l := NodeLoad{DiskLevel: LevelOK}
	l.fill(r, now)
	require.Len(t, l.Points, 3)
	require.Equal(t, now.Add(-90*time.Second).UnixMilli(), l.Points[0].At)
	require.Equal(t, []float64{10, 1, 1.98}, []float64{l.Points[0].Requests, *l.Points[0].Median, *l.Points[0].P99})
	require.Nil(t, l.Points[0].Commit)
	require.Equal(t, "4 OVERLOADED, 1 OUTCOME_UNKNOWN", l.Points[1].Codes)
	require.Equal(t, 2.0, *l.Points[1].P99, "the last bucket has no bound")
	require.Equal(t, Point{At: now.Add(-10 * time.Second).UnixMilli()}, l.Points[2])

	require.Len(t, l.Rows, 2)
	require.Equal(t, now.Add(-6*time.Minute).UnixMilli(), l.Rows[0].At)
	require.Equal(t, 9.25, l.Rows[0].Requests)
	require.Equal(t, uint32(5), l.Rows[0].Errors)
	require.Equal(t, now.Add(-time.Minute).UnixMilli(), l.Rows[1].At)
	require.Equal(t, "1.0 ms", l.Disk)
	require.Equal(t, LevelOK, l.DiskLevel)

	require.Nil(t, quantile(0.5, []uint32{1}, nil), "a node that says nothing of its buckets")
}
