package server

import (
	"context"
	"fmt"
	"io"
	"net"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/internal/testsize"
	"github.com/holdfastdb/holdfast/kv/client"
	"github.com/holdfastdb/holdfast/kv/env"
)

// fragile breaks all connections after some bytes were written to them, and then calls broke.
type fragile struct {
	left  atomic.Int64
	broke context.CancelFunc
}

func (f *fragile) dial(ctx context.Context, address string) (net.Conn, error) {
	conn, err := (&net.Dialer{}).DialContext(ctx, "tcp", address)
	return &fragileConn{conn, f}, err
}

type fragileConn struct {
	net.Conn
	f *fragile
}

func (c *fragileConn) Write(b []byte) (int, error) {
	if c.f.left.Add(-int64(len(b))) < 0 {
		c.f.broke()
		_ = c.Conn.Close()
		return 0, io.ErrClosedPipe
	}
	return c.Conn.Write(b)
}

// backupOf returns all keys of a cluster in order, and the highest version that it has given.
func backupOf(ctx context.Context, t *testing.T, c *client.Client) (pairs []client.RestoredPair, newest uint64) {
	snapshot, err := c.Snapshot(ctx)
	require.NoError(t, err)
	for p, err := range snapshot.Scan(ctx, nil, false) {
		require.NoError(t, err)
		pairs = append(pairs, p)
	}
	for _, p := range snapshot.Parts() {
		newest = max(newest, p.Newest)
	}
	require.NoError(t, snapshot.Close())
	return pairs, newest
}

// A backup goes into a cluster with other partitions, also after an interruption and beside the
// crash of a node; versions from before it stay valid.
func TestRestoreKeepsVersions(t *testing.T) {
	testsize.Require(t, testsize.Full)
	t.Parallel()
	ctx, cancel := context.WithTimeout(t.Context(), hang)
	defer cancel()
	old := startCluster(t, 1, withPartitions(2)).client(client.Config{})
	const keys = 10_000
	items := make([]client.Item, keys)
	for i := range items {
		items[i] = client.Item{Kind: client.KindPut, Key: fmt.Appendf(nil, "key%d", i), Value: fmt.Appendf(nil, "value%d", i)}
	}
	for chunk := range slices.Chunk(items, 1000) {
		_, err := old.MultiPut(ctx, chunk)
		require.NoError(t, err)
	}
	backup, base := backupOf(ctx, t, old)
	require.Len(t, backup, keys)
	_, err := old.Restore(ctx, 7, base)
	require.ErrorIs(t, err, client.ErrInvalid)
	require.ErrorContains(t, err, "has keys: restore into a new cluster")
	_, err = old.Put(ctx, items[0].Key, []byte("still in use"))
	require.NoError(t, err)

	brief, stop := context.WithCancel(ctx)
	network := &fragile{broke: stop}
	network.left.Store(250_000)
	c := startCluster(t, 3, withPartitions(5))
	first := c.client(client.Config{Dialer: network.dial})
	r, err := first.Restore(ctx, 7, base)
	require.NoError(t, err)
	err = r.Put(brief, backup)
	require.ErrorIs(t, err, client.ErrOutcomeUnknown)
	require.ErrorContains(t, err, "repeat the restore with the same id")
	require.NoError(t, first.Close())
	require.ErrorIs(t, r.Finish(ctx), client.ErrClosed)

	second := c.client(client.Config{RequestTimeout: -1})
	soon, stop := context.WithTimeout(ctx, 200*time.Millisecond)
	defer stop()
	_, err = second.Get(soon, items[0].Key, client.WithStale())
	require.ErrorIs(t, err, client.ErrUnavailable)
	_, err = second.Restore(ctx, 8, base)
	require.ErrorContains(t, err, "another backup")
	r, err = second.Restore(ctx, 7, base)
	require.NoError(t, err)
	c.kill(env.NodeID(3))
	require.NoError(t, r.Put(ctx, backup))
	require.NoError(t, r.Finish(ctx))
	require.NoError(t, r.Finish(ctx))
	_, err = second.Restore(ctx, 7, base)
	require.ErrorIs(t, err, client.ErrRestored)

	again, newest := backupOf(ctx, t, second)
	require.Equal(t, backup, again)
	require.Greater(t, newest, base)
	for _, p := range backup[:20] {
		res, err := second.CompareAndSetVersion(ctx, p.Key, p.Version, []byte("new"))
		require.NoError(t, err)
		require.True(t, res.Applied)
		require.Greater(t, res.Version, base)
	}
}
