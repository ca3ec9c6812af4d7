package server

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/kv/server/usage"
)

// Goal: every node knows the totals of the cluster, also after a node has died and after a restart,
// and a status has measurements only if it asks for them.
func TestKeyTotalsCountEachPartitionOnce(t *testing.T) {
	t.Parallel()
	forPartitions(t, []int{0, 4}, func(t *testing.T, partitions int) {
		c := startCluster(t, 3, withPartitions(partitions))
		cl := c.patientClient()
		for i := range 10 {
			_, err := cl.Put(t.Context(), fmt.Append(nil, "k", i), []byte("value"))
			require.NoError(t, err)
		}
		_, err := cl.PutWithTTL(t.Context(), []byte("k0"), []byte("v"), time.Hour)
		require.NoError(t, err)
		requireTotals := func() {
			for _, s := range c.servers {
				eventually(t, func() bool {
					got, err := s.KeyTotals(t.Context())
					got.Age = 0
					return err == nil && got == usage.Totals{Keys: 10, Expiring: 1, Bytes: 9*7 + 3}
				})
			}
		}
		requireTotals()
		c.kill(1)
		requireTotals()
		c.start(1, false)
		requireTotals()

		node := kvpb.NewClusterClient(dialNode(t, c.members[2], nil))
		eventually(t, func() bool {
			status, err := node.Status(t.Context(), &kvpb.StatusRequest{Usage: true})
			return err == nil && status.Disk.GetUsed() > 0 && status.Disk.GetSize() > status.Disk.GetFree()
		})
		status, err := node.Status(t.Context(), &kvpb.StatusRequest{})
		require.NoError(t, err)
		require.Nil(t, status.Disk)
		require.Nil(t, status.Groups[0].KeyCount)
	})
}
