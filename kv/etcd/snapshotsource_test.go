package etcd

import (
	"context"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"
)

// GATE-7: a snapshot waits for a replica that is a little behind, and does without one that lags.
func TestSnapshotReadsNoReplicaThatIsBehind(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var applied uint64
		open := 0
		sp := &space{Server: &Server{}}
		sp.cfg.OpenReplica = func(context.Context, []byte) (*Replica, error) {
			applied++
			open++
			return &Replica{Index: applied, Close: func() { open-- }}, nil
		}
		replica, err := sp.awaitReplica(t.Context(), 5)
		require.NoError(t, err)
		require.EqualValues(t, 5, replica.Index)
		replica.Close()

		replica, err = sp.awaitReplica(t.Context(), 1000)
		require.NoError(t, err)
		require.Nil(t, replica)
		require.Zero(t, open)
	})
}
