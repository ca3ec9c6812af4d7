package peer

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"log/slog"
	"net"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"google.golang.org/grpc"
	"google.golang.org/grpc/keepalive"

	"github.com/holdfastdb/holdfast/internal/output"
	"github.com/holdfastdb/holdfast/internal/testport"
	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/grpcio"
	"github.com/holdfastdb/holdfast/kv/grpcio/grpctest"
	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/kv/osio"
)

// received is one delivered payload.
type received struct {
	from    env.NodeID
	payload string
}

// testNode is one node's transport with its loop and server.
type testNode struct {
	id    env.NodeID
	peers *Transport
	loop  *osio.Loop
	log   *output.Buffer
	// got belongs to the loop.
	got  []received
	stop func()
}

func startNode(t *testing.T, cfg Config, address string) *testNode {
	t.Helper()
	return prepareNode(t, cfg, func(*Transport) {}, address)
}

// prepareNode starts a testNode after calling prepare.
func prepareNode(t *testing.T, cfg Config, prepare func(*Transport), address string) *testNode {
	t.Helper()
	s := &testNode{id: cfg.Self, log: &output.Buffer{}}
	cfg.Logger = slog.New(slog.NewTextHandler(s.log, nil))
	cfg.Cluster = cmp.Or(cfg.Cluster, 99)
	peers, err := New(cfg)
	require.NoError(t, err)
	s.peers = peers
	prepare(peers)
	loop, stopLoop := grpctest.StartLoop(t, peers)
	s.loop = loop
	peers.Start(loop, func(from env.NodeID, payload []byte) {
		s.got = append(s.got, received{from, string(payload)})
	})
	options := grpcio.ServerOptions()
	if cfg.deadAfter > 0 {
		options = append(options, grpc.KeepaliveParams(keepalive.ServerParameters{Timeout: cfg.deadAfter}))
	}
	l, err := net.Listen("tcp", address)
	require.NoError(t, err)
	stopServer := grpctest.Serve(t, l, func(srv *grpc.Server) { kvpb.RegisterPeerServer(srv, grpcio.NewPeerService(peers)) }, options...)
	s.stop = sync.OnceFunc(func() {
		peers.Close()
		stopServer()
		stopLoop()
	})
	t.Cleanup(s.stop)
	return s
}

func (s *testNode) send(t *testing.T, to env.NodeID, payloads ...string) {
	t.Helper()
	s.sendOn(t, to, env.ChannelControl, payloads...)
}

func (s *testNode) sendOn(t *testing.T, to env.NodeID, channel env.Channel, payloads ...string) {
	t.Helper()
	require.NoError(t, s.loop.Call(t.Context(), func() {
		for _, p := range payloads {
			s.peers.Send(to, channel, []byte(p))
		}
	}))
}

func (s *testNode) deliveries(t *testing.T) (got []received) {
	require.NoError(t, s.loop.Call(t.Context(), func() { got = append(got, s.got...) }))
	return got
}

// Messages that are encoded when they are sent arrive in order with the others, several in a frame.
func TestLateMessagesArriveInOrder(t *testing.T) {
	addr := addresses(t, 2)
	a, b := startNode(t, Config{Self: 1, Addresses: addr}, addr[1]), startNode(t, Config{Self: 2}, addr[2])
	eventually(t, func() bool { return a.peers.Stats(2, env.ChannelLog).Connected })
	require.NoError(t, a.loop.Call(t.Context(), func() {
		for i := range byte(30) {
			size := int(i) * 20 << 10
			if i%3 == 0 {
				a.peers.Send(2, env.ChannelLog, bytes.Repeat([]byte{i}, size))
				continue
			}
			a.loop.SendLate(2, env.ChannelLog, size, func(dst []byte) []byte { return append(dst, bytes.Repeat([]byte{i}, size)...) })
		}
	}))
	eventually(t, func() bool { return len(b.deliveries(t)) == 30 })
	for i, r := range b.deliveries(t) {
		require.True(t, r.payload == string(bytes.Repeat([]byte{byte(i)}, i*20<<10)), "message %d", i)
	}
}

// addresses reserves loopback ports for nodes 1..n.
func addresses(t *testing.T, n int) map[env.NodeID]string {
	m := make(map[env.NodeID]string)
	for id := 1; id <= n; id++ {
		m[env.NodeID(id)] = testport.Address(t)
	}
	return m
}

// ENV-5, PEER-2: payloads reach the right node, unaltered and in order, between all pairs.
func TestPeersDeliverInOrder(t *testing.T) {
	const each = 500
	addr := addresses(t, 3)
	nodes := map[env.NodeID]*testNode{}
	for id := range addr {
		nodes[id] = startNode(t, Config{Self: id, Addresses: addr}, addr[id])
	}
	for _, s := range nodes {
		for to := range addr {
			if to != s.id {
				eventually(t, func() bool { return s.peers.Stats(to, env.ChannelControl).Connected })
			}
		}
	}
	number := func(from, to env.NodeID, i int) string {
		b := binary.BigEndian.AppendUint64([]byte{byte(from), byte(to)}, uint64(i))
		return string(append(b, make([]byte, i)...))
	}
	for from, s := range nodes {
		require.NoError(t, s.loop.Call(t.Context(), func() {
			for i := range each {
				for to := range addr {
					if to != from {
						s.loop.Send(to, env.ChannelControl, []byte(number(from, to, i)))
					}
				}
			}
		}))
	}
	for to, s := range nodes {
		eventually(t, func() bool { return len(s.deliveries(t)) == 2*each })
		next := map[env.NodeID]int{}
		for _, r := range s.deliveries(t) {
			require.Equal(t, number(r.from, to, next[r.from]), r.payload)
			next[r.from]++
		}
	}
}

// Messages of one turn travel in few frames, and frames stay bounded however much is queued.
func TestPeersBatch(t *testing.T) {
	addr := addresses(t, 2)
	a := startNode(t, Config{Self: 1, Addresses: addr}, addr[1])
	b := startNode(t, Config{Self: 2, Addresses: addr}, addr[2])
	eventually(t, func() bool { return a.peers.Stats(2, env.ChannelControl).Connected })
	small := slices.Repeat([]string{"heartbeat"}, 4000)
	a.send(t, 2, small...)
	eventually(t, func() bool { return len(b.deliveries(t)) == len(small) })
	eventually(t, func() bool { return a.peers.Stats(2, env.ChannelControl).SentMessages == uint64(len(small)) })
	frames := a.peers.Stats(2, env.ChannelControl).SentFrames
	require.LessOrEqual(t, frames, uint64(2))

	big := slices.Repeat([]string{string(make([]byte, 700<<10))}, 8)
	a.send(t, 2, big...)
	eventually(t, func() bool { return len(b.deliveries(t)) == len(small)+len(big) })
	eventually(t, func() bool { return a.peers.Stats(2, env.ChannelControl).SentMessages == uint64(len(small)+len(big)) })
	require.Equal(t, frames+8, a.peers.Stats(2, env.ChannelControl).SentFrames, "two of these payloads do not fit into one frame")
}

// PEER-1: while the peer is down the queue stays within its limits, the newest messages are kept,
// and the others are counted. Send does not block.
func TestQueueIsBoundedWhilePeerIsDown(t *testing.T) {
	addr := addresses(t, 2)
	cfg := Config{Self: 1, Addresses: addr, Queues: [env.NumChannels]QueueBounds{{Messages: 64 * disconnectedShare, Bytes: 1 << 20}}}
	a := startNode(t, cfg, addr[1])
	for i := range 1000 {
		a.send(t, 2, string(binary.BigEndian.AppendUint64(nil, uint64(i))))
	}
	s := a.peers.Stats(2, env.ChannelControl)
	require.False(t, s.Connected)
	require.LessOrEqual(t, s.QueuedMessages, 64)
	require.Positive(t, s.QueuedMessages)
	require.Equal(t, uint64(1000), s.Dropped+uint64(s.QueuedMessages))

	b := startNode(t, Config{Self: 2, Addresses: addr}, addr[2])
	eventually(t, func() bool { return len(b.deliveries(t)) == s.QueuedMessages })
	got := b.deliveries(t)
	require.Equal(t, uint64(999), binary.BigEndian.Uint64([]byte(got[len(got)-1].payload)))
}

// PEER-1: while connected a full queue drops the newest message and keeps the earlier ones.
func TestConnectedQueueDropsNewest(t *testing.T) {
	q := newSendQueue(QueueBounds{3, 100})
	q.connect()
	for _, p := range []string{"a", "b", "c", "d"} {
		q.put([]byte(p))
	}
	taken := q.take(nil, 1000)
	require.Len(t, taken, 3)
	for i, want := range []string{"a", "b", "c"} {
		require.Equal(t, want, string(taken[i].bytes(nil)))
	}
	q.put(make([]byte, 90))
	q.put(make([]byte, 20))
	require.Len(t, q.take(nil, 1000), 1, "bytes are bounded too")
	q.put(make([]byte, 500))
	require.Len(t, q.take(nil, 10), 1, "a message larger than the bounds goes alone")
	_, _, dropped := q.stats()
	require.Equal(t, uint64(2), dropped)
}

// A node whose loop hangs stops reading from its peers. A bounded number of frames waits for it,
// and none is lost when it continues.
func TestStuckLoopIsNotFlooded(t *testing.T) {
	const total = maxFramesWaiting + 4 // what is above the bound fits into the stream's window
	addr := addresses(t, 2)
	a := startNode(t, Config{Self: 1, Addresses: addr}, addr[1])
	b := startNode(t, Config{Self: 2, Addresses: addr}, addr[2])
	eventually(t, func() bool { return a.peers.Stats(2, env.ChannelLog).Connected })
	release := make(chan struct{})
	unstick := sync.OnceFunc(func() { close(release) })
	t.Cleanup(unstick)
	b.loop.Post(func() { <-release })
	for range total {
		a.sendOn(t, 2, env.ChannelLog, string(make([]byte, 600<<10)))
	}
	eventually(t, func() bool {
		return a.peers.Stats(2, env.ChannelLog).SentMessages == total && b.peers.Stats(1, env.ChannelLog).ReceivedMessages >= maxFramesWaiting
	})
	require.Equal(t, uint64(maxFramesWaiting), b.peers.Stats(1, env.ChannelLog).ReceivedMessages)
	unstick()
	eventually(t, func() bool { return len(b.deliveries(t)) == total })
}

// A node that returns at the same address is connected to again, and gets later messages.
func TestPeersReconnect(t *testing.T) {
	addr := addresses(t, 2)
	a := startNode(t, Config{Self: 1, Addresses: addr}, addr[1])
	for round := range 3 {
		b := startNode(t, Config{Self: 2, Addresses: addr}, addr[2])
		eventually(t, func() bool { return a.peers.Stats(2, env.ChannelControl).Connects == uint64(round+1) })
		a.send(t, 2, "hello again")
		eventually(t, func() bool { return len(b.deliveries(t)) == 1 })
		b.stop()
		eventually(t, func() bool { return !a.peers.Stats(2, env.ChannelControl).Connected })
	}
}

// PEER-3: each kind of mismatch is refused with its reason, nothing is delivered, and both sides
// log it.
func TestHelloRefusals(t *testing.T) {
	cases := []struct {
		name   string
		a, b   Config
		reason string
	}{
		{"cluster", Config{Self: 1, Cluster: 5}, Config{Self: 2}, "you belong to cluster 0000000000000005"},
		{"swapped address", Config{Self: 1}, Config{Self: 3}, "this is node 3, you asked for node 2"},
	}
	for _, c := range cases {
		t.Run(c.name, func(t *testing.T) {
			addr := addresses(t, 3)
			c.b.Addresses = addr
			b := startNode(t, c.b, addr[2])
			c.a.Addresses = map[env.NodeID]string{2: addr[2]}
			a := startNode(t, c.a, addr[1])
			a.send(t, 2, "must not arrive")
			eventually(t, func() bool { return bytes.Contains([]byte(a.log.String()), []byte(c.reason)) })
			eventually(t, func() bool { return bytes.Contains([]byte(b.log.String()), []byte("refused a peer")) })
			require.Zero(t, a.peers.Stats(2, env.ChannelControl).SentMessages)
			require.Empty(t, b.deliveries(t))
		})
	}
}

// PEER-3: other protocol versions and streams without a Hello are refused in the response.
func TestForeignStreamsAreRefused(t *testing.T) {
	addr := addresses(t, 2)
	b := startNode(t, Config{Self: 2, Addresses: addr}, addr[2])
	client := kvpb.NewPeerClient(grpctest.Connect(t, addr[2]))
	for reason, frame := range map[string]*kvpb.PeerFrame{
		"you use 1":               {Hello: &kvpb.Hello{Protocol: 1, Cluster: 99, From: 1, To: 2}},
		"must begin with a Hello": {Payloads: [][]byte{[]byte("x")}},
		"your id is 2, which":     {Hello: &kvpb.Hello{Protocol: 2, Cluster: 99, From: 2, To: 2}},
		"your id is 0: ids must":  {Hello: &kvpb.Hello{Protocol: 2, Cluster: 99, To: 2}},
		"your id is 4294967296:":  {Hello: &kvpb.Hello{Protocol: 2, Cluster: 99, From: 1 << 32, To: 2}},
		"unknown channel 3":       {Hello: &kvpb.Hello{Protocol: 2, Cluster: 99, From: 1, To: 2, Channel: 3}},
	} {
		stream, err := client.Connect(t.Context())
		require.NoError(t, err)
		require.NoError(t, stream.Send(frame))
		response, err := stream.Recv()
		require.NoError(t, err)
		require.Contains(t, response.Hello.Refused, reason)
		_, err = stream.Recv()
		require.Error(t, err, "the stream ends after a refusal")
	}
	require.Empty(t, b.deliveries(t))
}

// A refusal is not permanent: after the long pause the node tries again, and is accepted when the
// cause is gone.
func TestRefusedPeerComesBack(t *testing.T) {
	addr := addresses(t, 2)
	b := startNode(t, Config{Self: 2, Cluster: 1, Addresses: addr}, addr[2])
	a := startNode(t, Config{Self: 1, Addresses: addr, RejectedPause: 20 * time.Millisecond}, addr[1])
	eventually(t, func() bool { return bytes.Count([]byte(a.log.String()), []byte("peer refuses")) > 1 })
	b.stop()
	startNode(t, Config{Self: 2, Addresses: addr}, addr[2])
	eventually(t, func() bool { return a.peers.Stats(2, env.ChannelControl).Connected })
}
