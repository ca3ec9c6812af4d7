package peer

import (
	"context"
	"net"
	"sync"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/internal/sleep"
	"github.com/holdfastdb/holdfast/internal/testos"
	"github.com/holdfastdb/holdfast/internal/testsize"
	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/grpcio/dial"
)

// refusals collects reports of refused connections on the loop.
type refusals struct {
	testNode *testNode
	by       []env.NodeID
}

func (r *refusals) add(id env.NodeID) { r.by = append(r.by, id) }

func (r *refusals) all(t *testing.T) (by []env.NodeID) {
	require.NoError(t, r.testNode.loop.Call(t.Context(), func() { by = append(by, r.by...) }))
	return by
}

// startRecording starts node 1, which records refused connections, and waits until it is connected
// to node 2.
func startRecording(t *testing.T, addr map[env.NodeID]string, dial dial.Func) *refusals {
	r := &refusals{}
	r.testNode = startNode(t, Config{Self: 1, Addresses: addr, OnRefused: r.add, Dial: dial}, addr[1])
	eventually(t, func() bool { return r.testNode.peers.Stats(2, env.ChannelControl).Connected })
	return r
}

// ENV-6, PEER-13: when a peer's process exits, its kernel refuses the next connection, and the
// transport reports that peer. A refusal by an address at which the peer never responded is not
// reported.
func TestEndOfAPeerIsReported(t *testing.T) {
	testos.RequireUnix(t, "the error ECONNREFUSED")
	addr := addresses(t, 3) // nobody listens as node 3
	b := startNode(t, Config{Self: 2}, addr[2])
	a := startRecording(t, addr, nil)
	eventually(t, func() bool { return a.testNode.peers.directory.lookup(3).failures.Load() > 2 })
	require.Empty(t, a.all(t))
	b.stop()
	eventually(t, func() bool { return len(a.all(t)) > 1 })
	require.NotContains(t, a.all(t), env.NodeID(3))
}

// breaking dials connections that break at the test's command. Until fail is nil again, the next
// ones fail with it.
type breaking struct {
	mu    sync.Mutex
	conns []net.Conn
	fail  error
}

func (b *breaking) dial(ctx context.Context, address string) (net.Conn, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.fail != nil {
		return nil, b.fail
	}
	conn, err := dial.TCP(ctx, address)
	if err == nil {
		b.conns = append(b.conns, conn)
	}
	return conn, err
}

func (b *breaking) breakAll(fail error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, c := range b.conns {
		_ = c.Close()
	}
	b.conns, b.fail = nil, fail
}

// PEER-13: neither a broken connection, nor one that cannot be opened for another reason, nor a
// refusal by another address says that the peer's process has ended. Method: each of them, while
// the peer lives; at last a refusal by its address.
func TestOnlyARefusalByThePeersAddressIsReported(t *testing.T) {
	addr := addresses(t, 2)
	startNode(t, Config{Self: 2}, addr[2])
	b := &breaking{}
	a := startRecording(t, addr, b.dial)
	peers := a.testNode.peers
	failed := func(address string, err error) error {
		at, resolveErr := net.ResolveTCPAddr("tcp", address)
		require.NoError(t, resolveErr)
		return &net.OpError{Op: "dial", Net: "tcp", Addr: at, Err: err}
	}
	for _, err := range []error{nil, failed(addr[2], syscall.ETIMEDOUT), failed(addr[2], syscall.ECONNRESET), failed(addr[1], syscall.ECONNREFUSED)} {
		connects, failures := peers.Stats(2, env.ChannelControl).Connects, peers.directory.lookup(2).failures.Load()
		b.breakAll(err)
		if err != nil {
			eventually(t, func() bool { return peers.directory.lookup(2).failures.Load() > failures+1 })
			b.breakAll(nil)
		}
		eventually(t, func() bool { return peers.Stats(2, env.ChannelControl).Connects > connects })
		require.Empty(t, a.all(t), "%v", err)
	}
	b.breakAll(failed(addr[2], syscall.ECONNREFUSED))
	eventually(t, func() bool { return len(a.all(t)) > 0 })
}

// A peer is reached on all channels although each connection is slow to open.
func TestSlowConnectionsOpen(t *testing.T) {
	testsize.Require(t, testsize.Full)
	addr := addresses(t, 2)
	startNode(t, Config{Self: 2}, addr[2])
	a := startRecording(t, addr, func(ctx context.Context, address string) (net.Conn, error) {
		sleep.For(ctx, 2*dial.SlowAfter)
		return dial.TCP(ctx, address)
	})
	eventually(t, func() bool { return a.testNode.peers.Stats(2, env.ChannelLog).Connected })
	require.Empty(t, a.all(t))
}
