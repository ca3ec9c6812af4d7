package grpcio

import (
	"io"
	"log/slog"
	"net"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/kv/kvpb"
)

// newReader returns the connection of a client that reads whatever is written to it.
func newReader(t *testing.T, conns *Conns) *conn {
	a, b := net.Pipe()
	go func() { _, _ = io.Copy(io.Discard, b) }()
	n := conns.add(a)
	t.Cleanup(n.drop)
	require.True(t, n.use())
	return n
}

// GRPC-10: a client that does not read cannot keep the node full. Clients that read, or have
// nothing to read, stay connected.
func TestSlowReadersGiveWayToOtherClients(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		conns := NewConns(8, slog.New(slog.DiscardHandler))
		kv := NewKV(KVConfig{Conns: conns, MaxHeld: 16 << 20})
		defer kv.Close()
		client := func() *conn { return newReader(t, conns) }
		stuck, blocked, reading, idle, modest := client(), client(), client(), client(), client()
		modest.addUnsent(slowReaderBytes - 1)
		stuck.addUnsent(20 << 20)
		reading.addUnsent(8 << 20)
		go func() { _ = blocked.send(func() error { <-t.Context().Done(); return nil }) }()
		synctest.Wait()
		begin := time.Now()
		for kv.admission.LacksMemoryFor(kvpb.RequestKind_READ, 0) {
			require.LessOrEqual(t, time.Since(begin), slowReaderAfter)
			time.Sleep(time.Second)
			_, err := reading.Write(make([]byte, slowReaderBytes/4))
			require.NoError(t, err)
		}
		require.GreaterOrEqual(t, time.Since(begin), slowReaderAfter)
		for n, kind := range map[*conn]connKind{
			stuck: connClosed, blocked: connClosed, reading: connClient, idle: connClient, modest: connClient,
		} {
			require.Equal(t, kind, connKind(n.kind.Load()))
		}
	})
}

// GRPC-10: many connections with a few unsent bytes each cannot keep the node full either.
func TestSmallBacklogsDoNotKeepTheNodeFull(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		conns := NewConns(32, slog.New(slog.DiscardHandler))
		kv := NewKV(KVConfig{Conns: conns, MaxHeld: 4 * slowReaderBytes})
		defer kv.Close()
		for range 10 {
			newReader(t, conns).addUnsent(slowReaderBytes / 2)
		}
		begin := time.Now()
		for kv.admission.LacksMemoryFor(kvpb.RequestKind_READ, 0) {
			require.LessOrEqual(t, time.Since(begin), slowReaderAfter)
			time.Sleep(time.Second)
		}
		require.GreaterOrEqual(t, time.Since(begin), slowReaderAfter)
	})
}
