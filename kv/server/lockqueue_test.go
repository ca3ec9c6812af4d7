package server

import (
	"context"
	"fmt"
	"net"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/kv/client"
)

// countedConn counts the bytes that a client receives.
type countedConn struct {
	net.Conn
	received *atomic.Int64
}

func (c countedConn) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	c.received.Add(int64(n))
	return n, err
}

// Neither joining a queue nor asking for its holder reads the queue. Method: a queue of more than
// 50 KB, whose keys have the lease of the holder.
func TestLongLockQueuesAreNotRead(t *testing.T) { inVirtualTime(t, testLongLockQueuesAreNotRead) }

func testLongLockQueuesAreNotRead(t *testing.T) {
	c := startCluster(t, 1, nil)
	ctx, o := t.Context(), client.LockOptions{TTL: 100 * hang, Value: []byte("first")}
	other := c.connect()
	holder, err := other.Lock(ctx, "job", o)
	require.NoError(t, err)
	waiters := make([]client.Item, 1000)
	value := queued(t, other, "job", 1).Value
	for i := range waiters {
		waiters[i] = client.Item{Kind: client.KindPut, Key: fmt.Appendf(nil, "lock/{job}/%016x", i), Value: value}
	}
	require.NoError(t, errOf(other.Do(ctx, client.Op{Kind: client.KindMultiPut, Items: waiters})))

	var received atomic.Int64
	cl := c.client(client.Config{
		RequestTimeout: hang,
		Dialer: func(ctx context.Context, address string) (net.Conn, error) {
			conn, err := c.env.dial(ctx, address)
			return countedConn{conn, &received}, err
		},
	})
	value, token, err := cl.Holder(ctx, "job")
	require.NoError(t, err)
	require.Equal(t, []any{"first", holder.Token()}, []any{string(value), token})
	require.ErrorIs(t, errOf(cl.TryLock(ctx, "job", o)), client.ErrLocked)
	require.Less(t, received.Load(), int64(10_000))
}
