package peer

import (
	"context"
	"errors"
	"net"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/grpcio/grpctest"
	"github.com/holdfastdb/holdfast/kv/kvpb"
)

// openStreams is the number of accepted streams, in both directions.
func (s *testNode) openStreams() (n int) {
	s.peers.verifier.mu.Lock()
	defer s.peers.verifier.mu.Unlock()
	for _, c := range s.peers.verifier.processes {
		n += c.streams
	}
	return n
}

func (s *testNode) temporaryPeers() int {
	d := s.peers.directory
	d.mu.Lock()
	defer d.mu.Unlock()
	n := 0
	for _, r := range *d.table.Load() {
		if r.temporary {
			n++
		}
	}
	return n
}

// SetPeers adds a peer, follows it to another address and removes it. Then its streams end and
// nothing is sent to it.
func TestSetPeers(t *testing.T) {
	addr := addresses(t, 3)
	a := startNode(t, Config{Self: 1}, addr[1])
	b := startNode(t, Config{Self: 2}, addr[2])
	a.send(t, 2, "to nobody")
	a.peers.SetPeers(map[env.NodeID]string{1: addr[1], 2: addr[2]})
	require.Equal(t, map[env.NodeID]string{2: addr[2]}, a.peers.Addresses())
	a.send(t, 2, "hello")
	eventually(t, func() bool { return len(b.deliveries(t)) == 1 && b.openStreams() == int(env.NumChannels) })

	moved := startNode(t, Config{Self: 2}, addr[3])
	a.peers.SetPeers(map[env.NodeID]string{2: addr[3]})
	eventually(t, func() bool { return b.openStreams() == 0 && moved.openStreams() == int(env.NumChannels) })
	a.send(t, 2, "there")
	eventually(t, func() bool { return len(moved.deliveries(t)) == 1 })
	require.Len(t, b.deliveries(t), 1)

	a.peers.SetPeers(map[env.NodeID]string{2: "nonsense"})
	require.Equal(t, map[env.NodeID]string{2: addr[3]}, a.peers.Addresses(), "an address that cannot be used changes nothing")
	require.Contains(t, a.log.String(), "invalid address")

	a.peers.SetPeers(nil)
	require.Empty(t, a.peers.Addresses())
	eventually(t, func() bool { return moved.openStreams() == 0 && a.openStreams() == 0 })
	a.send(t, 2, "gone")
	require.Zero(t, a.peers.Stats(2, env.ChannelControl))
}

// PEER-8: SetPeers may be called from any goroutine while messages flow and the transport closes
// (checked by the race detector and goleak). A peer that stays keeps its stream.
func TestSetPeersFromAnyGoroutine(t *testing.T) {
	addr := addresses(t, 4)
	a := startNode(t, Config{Self: 1, Addresses: addr}, addr[1])
	startNode(t, Config{Self: 2}, addr[2])
	eventually(t, func() bool { return a.peers.Stats(2, env.ChannelControl).Connected })
	change := func(rounds int) {
		for i := range rounds {
			set := map[env.NodeID]string{2: addr[2]}
			if i%2 == 0 {
				set[3], set[4] = addr[3], addr[4]
			}
			a.peers.SetPeers(set)
		}
	}
	var wg sync.WaitGroup
	for range 3 {
		wg.Go(func() { change(50) })
	}
	for range 100 {
		a.send(t, 2, "x")
		a.send(t, 3, "x")
	}
	wg.Wait()
	require.Equal(t, uint64(1), a.peers.Stats(2, env.ChannelControl).Connects)
	wg.Go(func() { change(50) })
	a.stop()
	wg.Wait()
}

// Messages from an unknown node are delivered, and it can be answered at the address it gives. Some
// time after it is gone it is forgotten.
func TestUnknownNodeIsHeardAndAnswered(t *testing.T) {
	addr := addresses(t, 2)
	a := startNode(t, Config{Self: 1, Address: addr[1], Addresses: addr}, addr[1])
	b := startNode(t, Config{Self: 2, Address: addr[2], TemporaryFor: 10 * time.Millisecond}, addr[2])
	a.send(t, 2, "let me join")
	eventually(t, func() bool { return len(b.deliveries(t)) == 1 })
	require.Equal(t, received{1, "let me join"}, b.deliveries(t)[0])
	require.Equal(t, map[env.NodeID]string{1: addr[1]}, b.peers.Addresses())
	b.send(t, 1, "you are in")
	eventually(t, func() bool { return len(a.deliveries(t)) == 1 })
	eventually(t, func() bool { return b.peers.Stats(1, env.ChannelControl).ReceivedMessages == 1 })
	time.Sleep(30 * time.Millisecond) // as long as it talks it stays
	require.Equal(t, 1, b.temporaryPeers())
	a.stop()
	eventually(t, func() bool { return len(b.peers.Addresses()) == 0 })
}

// A temporary peer that becomes a member, and a removed member that still talks to this node, keep
// their stream, so that they learn of their membership or removal without a gap.
func TestPeersBecomeTemporaryAndBack(t *testing.T) {
	addr := addresses(t, 2)
	a := startNode(t, Config{Self: 1, Address: addr[1], Addresses: addr}, addr[1])
	b := startNode(t, Config{Self: 2, Address: addr[2], TemporaryFor: time.Millisecond}, addr[2])
	eventually(t, func() bool { return b.peers.Stats(1, env.ChannelControl).Connected })
	for range 3 {
		b.peers.SetPeers(addr)
		require.Zero(t, b.temporaryPeers())
		b.peers.SetPeers(nil)
		require.Equal(t, 1, b.temporaryPeers())
	}
	require.Equal(t, uint64(1), b.peers.Stats(1, env.ChannelControl).Connects)
	b.peers.SetPeers(addr)
	a.stop()
	eventually(t, func() bool { return b.openStreams() == 0 })
	require.Equal(t, map[env.NodeID]string{1: addr[1]}, b.peers.Addresses(), "a member does not expire")
}

// A removed node has no metrics. It is connected to until its own streams end, so that it learns of
// its removal.
func TestRemovedNodeLeavesNothing(t *testing.T) {
	addr := addresses(t, 2)
	a := startNode(t, Config{Self: 1, Address: addr[1], Addresses: addr}, addr[1])
	b := startNode(t, Config{Self: 2, Address: addr[2], Addresses: addr, TemporaryFor: time.Hour}, addr[2])
	registry := prometheus.NewRegistry()
	registry.MustRegister(b.peers.Collector())
	series := func() int {
		families, err := registry.Gather()
		require.NoError(t, err)
		return len(families)
	}
	eventually(t, func() bool { return a.openStreams() == 6 && b.openStreams() == 6 })
	require.Equal(t, len(peerMetrics), series())
	b.peers.SetPeers(nil)
	require.Zero(t, series())
	b.send(t, 1, "you are removed")
	eventually(t, func() bool { return len(a.deliveries(t)) == 1 })
	a.stop()
	eventually(t, func() bool { return len(b.peers.Addresses()) == 0 })
}

// A node that moved is answered at the address it gives, before the configuration knows it. A hint
// is tried if the first address fails.
func TestOtherAddressesAreTried(t *testing.T) {
	addr := addresses(t, 4)
	a := startNode(t, Config{Self: 1, Addresses: map[env.NodeID]string{2: addr[3]}}, addr[1])
	b := startNode(t, Config{Self: 2, Address: addr[2], Addresses: addr}, addr[2])
	eventually(t, func() bool { return b.peers.Stats(1, env.ChannelControl).Connected })
	a.send(t, 2, "found you")
	eventually(t, func() bool { return len(b.deliveries(t)) == 1 })

	c := startNode(t, Config{Self: 3, Addresses: map[env.NodeID]string{2: addr[4]}, Hints: map[env.NodeID]string{2: addr[2]}}, addr[3])
	c.send(t, 2, "found you too")
	eventually(t, func() bool { return len(b.deliveries(t)) == 2 })
}

// connectUnknown opens a stream to a testNode as an unknown node.
func connectUnknown(t *testing.T, client kvpb.PeerClient, h *kvpb.Hello) (end func()) {
	t.Helper()
	h.Protocol, h.Cluster = Protocol, 99
	ctx, cancel := context.WithCancel(t.Context())
	stream, err := client.Connect(ctx)
	require.NoError(t, err)
	require.NoError(t, stream.Send(&kvpb.PeerFrame{Hello: h}))
	response, err := stream.Recv()
	require.NoError(t, err)
	require.Empty(t, response.Hello.Refused)
	require.NoError(t, stream.Send(&kvpb.PeerFrame{Payloads: [][]byte{[]byte("x")}}))
	return cancel
}

// Messages from all unknown nodes are delivered, but only a bounded number of them can be answered.
// A silent one makes room.
func TestTemporaryPeersAreBounded(t *testing.T) {
	addr := addresses(t, 1)
	nowhere := func(context.Context, string) (net.Conn, error) { return nil, errors.New("nobody is there") }
	s := startNode(t, Config{Self: 1, Dial: nowhere}, addr[1])
	client := kvpb.NewPeerClient(grpctest.Connect(t, addr[1]))
	var ends []func()
	greet := func(id uint64) {
		ends = append(ends, connectUnknown(t, client, &kvpb.Hello{From: id, To: 1, Address: "127.0.0.1:1"}))
	}
	for i := range MaxTemporary + 6 {
		greet(uint64(100 + i))
	}
	eventually(t, func() bool { return len(s.deliveries(t)) == MaxTemporary+6 })
	require.Equal(t, MaxTemporary, s.temporaryPeers())
	require.Contains(t, s.log.String(), "there are too many")
	for _, end := range ends {
		end()
	}
	eventually(t, func() bool { return s.openStreams() == 0 })
	greet(7)
	eventually(t, func() bool { return s.peers.directory.lookup(7) != nil })
	require.Equal(t, MaxTemporary, s.temporaryPeers())
}

// Two simultaneous processes with one node id and different logs are reported. One that returns
// later, or with the same log, is not.
func TestTwoProcessesWithOneIDAreReported(t *testing.T) {
	addr := addresses(t, 1)
	s := startNode(t, Config{Self: 1}, addr[1])
	client := kvpb.NewPeerClient(grpctest.Connect(t, addr[1]))
	end := connectUnknown(t, client, &kvpb.Hello{From: 5, To: 1, Store: 11})
	end2 := connectUnknown(t, client, &kvpb.Hello{From: 5, To: 1, Store: 11, Channel: 1})
	connectUnknown(t, client, &kvpb.Hello{From: 6, To: 1, Store: 12})
	connectUnknown(t, client, &kvpb.Hello{From: 5, To: 1, Store: 0})
	eventually(t, func() bool { return len(s.deliveries(t)) == 4 }) // the end of a stream drops unread frames
	end()
	end2()
	eventually(t, func() bool { return s.openStreams() == 2 })
	connectUnknown(t, client, &kvpb.Hello{From: 5, To: 1, Store: 13})
	eventually(t, func() bool { return s.openStreams() == 3 })
	require.NotContains(t, s.log.String(), "two processes")
	connectUnknown(t, client, &kvpb.Hello{From: 5, To: 1, Store: 14})
	eventually(t, func() bool { return strings.Contains(s.log.String(), "two processes say that they are the same node") })
	eventually(t, func() bool { return len(s.deliveries(t)) == 6 })
}

// The Hellos of both sides have their addresses and logs, and the channel of the stream.
func TestHelloDescribesTheSender(t *testing.T) {
	p, err := New(Config{Self: 3, Cluster: 9, Address: "h:1"})
	require.NoError(t, err)
	t.Cleanup(p.Close)
	p.SetStore(77)
	h := p.verifier.hello(4, env.ChannelSnapshot)
	require.Equal(t, uint64(77), h.Store)
	require.Equal(t, "h:1", h.Address)
	require.Equal(t, uint32(2), h.Channel)
	require.Equal(t, uint32(2), h.Protocol)
	_, err = New(Config{Self: 1, Addresses: map[env.NodeID]string{2: "no port"}})
	require.ErrorContains(t, err, "must be HOST:PORT")
}

// Nodes that were started with different initial members reject each other. A node that joined
// later is accepted.
func TestOtherInitialMembersAreRejected(t *testing.T) {
	peers := func(initial ...env.NodeID) *Transport {
		p, err := New(Config{Self: 1, Cluster: 7, Address: "127.0.0.1:1"})
		require.NoError(t, err)
		t.Cleanup(p.Close)
		p.SetInitialMembers(initial)
		return p
	}
	ours := peers(1, 2, 3)
	hello := func(initial ...env.NodeID) *kvpb.Hello {
		h := peers(initial...).verifier.hello(1, env.ChannelControl)
		h.From = 2
		return h
	}
	require.ErrorContains(t, ours.local.checkHello(hello(1, 2)), "different initial members")
	require.NoError(t, ours.local.checkHello(hello(3, 1, 2)))
	require.NoError(t, ours.local.checkHello(hello()))
	require.NoError(t, peers().local.checkHello(hello(1, 2)))
}
