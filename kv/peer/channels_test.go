package peer

import (
	"context"
	"fmt"
	"net"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"google.golang.org/protobuf/proto"

	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/grpcio/dial"
	"github.com/holdfastdb/holdfast/kv/kvpb"
)

// slowLink passes the same number of bytes on each connection, when the test says so, like a
// network that is fair between flows. Each connection has a send buffer, like the kernel's.
type slowLink struct {
	mu        sync.Mutex
	freed     *sync.Cond
	throttled bool
	conns     []*slowConn
}

// sendBuffer is the size of the buffers, and roundBytes the bytes passed in a round of the test
// below.
const (
	sendBuffer = 64 << 10
	roundBytes = 16 << 10
)

func newSlowLink() *slowLink {
	l := &slowLink{}
	l.freed = sync.NewCond(&l.mu)
	return l
}

func (l *slowLink) dial(ctx context.Context, address string) (net.Conn, error) {
	conn, err := dial.TCP(ctx, address)
	if err != nil {
		return nil, err
	}
	c := &slowConn{Conn: conn, link: l}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.conns = append(l.conns, c)
	return c, nil
}

// slowConn is a connection over a slowLink. The link's mutex guards its fields.
type slowConn struct {
	net.Conn
	link   *slowLink
	buf    []byte
	credit int
	closed bool
}

func (c *slowConn) Write(b []byte) (int, error) {
	l := c.link
	l.mu.Lock()
	defer l.mu.Unlock()
	for written := 0; written < len(b); {
		for l.throttled && len(c.buf) == sendBuffer && !c.closed {
			l.freed.Wait()
		}
		if c.closed {
			return written, net.ErrClosed
		}
		n := len(b) - written
		if l.throttled {
			n = min(n, sendBuffer-len(c.buf))
		}
		c.buf = append(c.buf, b[written:written+n]...)
		written += n
		if err := c.pass(); err != nil {
			return written, err
		}
	}
	return len(b), nil
}

// pass sends what may pass.
func (c *slowConn) pass() error {
	n := len(c.buf)
	if c.link.throttled {
		n = min(n, c.credit)
		c.credit -= n
	}
	_, err := c.Conn.Write(c.buf[:n])
	c.buf = slices.Delete(c.buf, 0, n)
	c.link.freed.Broadcast()
	return err
}

func (c *slowConn) Close() error {
	c.link.mu.Lock()
	c.closed = true
	c.link.freed.Broadcast()
	c.link.mu.Unlock()
	return c.Conn.Close()
}

// throttle stops the link or releases it.
func (l *slowLink) throttle(on bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.throttled = on
	for _, c := range l.conns {
		_ = c.pass()
	}
}

// grant lets up to n bytes pass on each connection, and cancels earlier grants.
func (l *slowLink) grant(n int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, c := range l.conns {
		c.credit = n
		_ = c.pass()
	}
}

// full counts the connections whose send buffer is full.
func (l *slowLink) full() (n int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, c := range l.conns {
		if len(c.buf) == sendBuffer {
			n++
		}
	}
	return n
}

// PEER-7: a control message needs only its own bytes of a slow link, even while an entry of 60 MiB
// and a snapshot are being sent to the same peer. Both are stuck in full send buffers. Each round
// passes 16 KiB per connection, and the round's control message must arrive. The buffers stay full
// to the end, and a message queued after the entry does not arrive, which shows that there was
// something to wait for.
func TestBulkDelaysNoControlMessage(t *testing.T) {
	const rounds = 50 // fewer bytes in all than a piece of the snapshot has
	addr := addresses(t, 2)
	slow := newSlowLink()
	const deadAfter = time.Hour // pings wait in the buffers, too
	a := startNode(t, Config{Self: 1, Addresses: addr, Dial: slow.dial, deadAfter: deadAfter}, addr[1])
	b := startNode(t, Config{Self: 2, deadAfter: deadAfter}, addr[2])
	eventually(t, func() bool {
		return a.peers.Stats(2, env.ChannelControl).Connected && a.peers.Stats(2, env.ChannelLog).Connected && a.peers.Stats(2, env.ChannelSnapshot).Connected
	})
	slow.throttle(true)
	a.sendOn(t, 2, env.ChannelLog, string(make([]byte, 60<<20)))
	a.sendOn(t, 2, env.ChannelSnapshot, slices.Repeat([]string{string(make([]byte, 1<<20))}, 8)...)
	eventually(t, func() bool { return slow.full() == 2 })
	a.sendOn(t, 2, env.ChannelLog, "after the entry")
	for i := range rounds {
		a.send(t, 2, fmt.Sprint("heartbeat ", i))
		slow.grant(roundBytes)
		eventually(t, func() bool { return len(b.deliveries(t)) == i+1 })
	}
	for i, r := range b.deliveries(t) {
		require.Equal(t, fmt.Sprint("heartbeat ", i), r.payload)
	}
	eventually(t, func() bool { return slow.full() == 2 })
	slow.throttle(false)
	eventually(t, func() bool { return len(b.deliveries(t)) == rounds+10 })
}

// Snapshots let log entries go first.
func TestSnapshotWaitsForLog(t *testing.T) {
	q := newSendQueue(DefaultQueues[env.ChannelLog])
	q.connect()
	require.True(t, q.awaitEmpty(t.Context(), 0), "nothing to wait for")
	q.put([]byte("x"))
	waited := make(chan int, 1)
	go func() {
		q.awaitEmpty(context.Background(), helloTimeout*1000)
		left, _, _ := q.stats()
		waited <- left
	}()
	q.take(nil, 1)
	require.Zero(t, <-waited)
	q.put([]byte("x"))
	require.True(t, q.awaitEmpty(t.Context(), 0), "the wait times out")
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	require.False(t, q.awaitEmpty(ctx, helloTimeout*1000))
}

// PEER-1: a payload that no peer would accept is dropped and counted instead of breaking the
// connection. The largest that is sent is accepted.
func TestOversizedPayloadIsDropped(t *testing.T) {
	q := newSendQueue(DefaultQueues[env.ChannelLog])
	q.connect()
	largest := make([]byte, MaxPayloadBytes)
	q.put(make([]byte, MaxPayloadBytes+1))
	q.put(largest)
	messages, _, dropped := q.stats()
	require.Equal(t, 1, messages)
	require.Equal(t, uint64(1), dropped)
	require.LessOrEqual(t, proto.Size(&kvpb.PeerFrame{Payloads: [][]byte{largest}}), dial.MaxRequestBytes)
}

func (q *sendQueue) put(payload []byte) { q.add(message{payload: payload, size: len(payload)}) }
