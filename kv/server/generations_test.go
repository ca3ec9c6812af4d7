package server

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/kv/client"
)

func restoreInto(ctx context.Context, t *testing.T, c *client.Client, pairs []client.Pair, base uint64) {
	r, err := c.Restore(ctx, 7, base)
	require.NoError(t, err)
	require.NoError(t, r.Put(ctx, pairs))
	require.NoError(t, r.Finish(ctx))
}

// A restore keeps TTLs, but no lock. Fencing tokens grow from each cluster to the next, also if
// both start from the same backup.
func TestRestoredClustersKeepTTLsAndGrowTokens(t *testing.T) {
	inVirtualTime(t, testRestoredClustersKeepTTLsAndGrowTokens)
}

func testRestoredClustersKeepTTLsAndGrowTokens(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), hang)
	defer cancel()
	old := startCluster(t, 1, withPartitions(0)).client(client.Config{})
	_, err := old.PutWithTTL(ctx, []byte("session"), nil, time.Hour)
	require.NoError(t, err)
	_, err = old.Put(ctx, []byte("setting"), nil)
	require.NoError(t, err)
	held, err := old.Lock(ctx, "busy", client.LockOptions{TTL: 2 * time.Hour})
	require.NoError(t, err)
	backup, base := backupOf(ctx, t, old)
	require.Len(t, backup, 3)
	require.True(t, backup[0].Leased)

	last := held.Token()
	for _, partitions := range []int{2, 0} {
		c := startCluster(t, 1, withPartitions(partitions)).client(client.Config{})
		restoreInto(ctx, t, c, backup, base)
		pairs, _ := backupOf(ctx, t, c)
		require.Len(t, pairs, 2)
		for i, want := range []time.Duration{time.Hour, 0} {
			require.LessOrEqual(t, pairs[i].TTL, want, "%s", pairs[i].Key)
			require.GreaterOrEqual(t, pairs[i].TTL, want/2, "%s", pairs[i].Key)
			require.False(t, pairs[i].Leased)
		}
		for range 3 {
			l, err := c.Lock(ctx, "job", client.LockOptions{TTL: time.Hour})
			require.NoError(t, err)
			require.Greater(t, l.Token(), last)
			last = l.Token()
			require.NoError(t, l.Unlock(ctx))
		}
		_, token, err := c.Holder(ctx, "busy")
		require.NoError(t, err)
		require.Zero(t, token)
	}
}

// Raising the versions of a cluster in use affects all partitions, and a watch that spans the raise
// reports each write with the version that its writer got.
func TestRaisingVersionsKeepsWatchesExact(t *testing.T) {
	inVirtualTime(t, testRaisingVersionsKeepsWatchesExact)
}

func testRaisingVersionsKeepsWatchesExact(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), hang)
	defer cancel()
	c := startCluster(t, 1, withPartitions(2)).client(client.Config{})
	var token []byte
	for changes, err := range c.Watch(ctx, client.WatchSpec{}) {
		require.NoError(t, err)
		token = changes.Token
		if changes.Synced {
			break
		}
	}
	written, floor := map[string]uint64{}, uint64(0)
	for round, next := range []uint64{1 << 40, 1 << 52, 1 << 52} {
		for i := range 8 {
			key := []byte{'a' + byte(round), '0' + byte(i)}
			res, err := c.Put(ctx, key, nil)
			require.NoError(t, err)
			require.Greater(t, res.Version, floor)
			written[string(key)] = res.Version
		}
		require.NoError(t, c.RaiseVersions(ctx, next))
		floor = next
	}
	require.ErrorIs(t, c.RaiseVersions(ctx, 1<<63), client.ErrInvalid)

	seen := map[string]uint64{}
	for changes, err := range c.Watch(ctx, client.WatchSpec{Token: token}) {
		require.NoError(t, err)
		for _, e := range changes.Events {
			require.Equal(t, client.EventPut, e.Kind)
			seen[string(e.Key)] = e.Version
		}
		if len(seen) == len(written) {
			break
		}
	}
	require.Equal(t, written, seen)
}
