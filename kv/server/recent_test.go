package server

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/internal/testsize"
	"github.com/holdfastdb/holdfast/kv/kvpb"
)

// Goal: a node reports its requests and log commits of the last hour. Method: write, and ask until
// there is a sample with both.
func TestNodesReportTheLastHour(t *testing.T) {
	testsize.Require(t, testsize.Full)
	inVirtualTime(t, testNodesReportTheLastHour)
}

func testNodesReportTheLastHour(t *testing.T) {
	c := newCluster(t, 1)
	s := c.start(1, true)
	c.awaitReady(1)
	conn := dialNode(t, s.Addr(), nil)
	c.put(1, "k", "v")
	eventually(t, func() bool {
		r, err := kvpb.NewClusterClient(conn).Recent(t.Context(), &kvpb.RecentRequest{})
		require.NoError(t, err)
		require.Equal(t, uint64(1), r.Node)
		require.Len(t, r.LatencyBounds, 18)
		require.Len(t, r.CommitBounds, 18)
		return slices.ContainsFunc(r.Samples, func(x *kvpb.Sample) bool {
			return len(x.Responses) > int(kvpb.Code_OK) && len(x.Latencies) > 0 && len(x.Commits) > 0
		})
	})
}
