package grpcio

import (
	"sync/atomic"
	"time"
)

const (
	// A client that reads fewer than slowReaderBytes of its responses in slowReaderAfter is
	// disconnected if the node has no memory for other clients (GRPC-10).
	slowReaderBytes = 64 << 10
	slowReaderAfter = 10 * time.Second
	// slowReaderCheckEvery is the minimum interval between two checks of all connections.
	slowReaderCheckEvery = time.Second
)

// outflow tracks whether a client reads its responses.
type outflow struct {
	// written counts the bytes written to the connection, and sending the streams that are in Send.
	written atomic.Int64
	sending atomic.Int32
	// Responses have been waiting at each check since waitingSince, when written was writtenThen.
	// Conns.mu guards both fields.
	waitingSince time.Time
	writtenThen  int64
}

// send calls a stream's Send, which blocks while the client does not read. n may be nil.
func (n *conn) send(send func() error) error {
	if n != nil {
		n.out.sending.Add(1)
		defer n.out.sending.Add(-1)
	}
	return send()
}

// closeSlowReaders disconnects the clients whose unread responses keep the node full. It is called
// for each request that finds the node full.
func (c *Conns) closeSlowReaders(now time.Time) {
	c.mu.Lock()
	var slow []*conn
	if since := now.Sub(c.readersChecked); since >= slowReaderCheckEvery {
		c.readersChecked = now
		slow = c.slowReaders(now, since > slowReaderAfter)
	}
	c.mu.Unlock()
	for _, n := range slow {
		c.log.Warn("disconnecting a client that does not read its responses, because the node needs their memory", "address", n.remote.Addr)
		n.drop()
	}
}

// slowReaders checks all connections, and returns those to disconnect. The caller holds mu.
//
// Closing a connection with a few unsent bytes gains little. Such connections are spared, unless
// together they take much of the node's memory.
func (c *Conns) slowReaders(now time.Time, restart bool) (slow []*conn) {
	var small []*conn
	var smallBytes int64
	for n := range c.clients {
		switch {
		case !n.readsSlowly(now, restart):
		case n.out.sending.Load() > 0 || n.Unsent() >= slowReaderBytes:
			slow = append(slow, n)
		default:
			small = append(small, n)
			smallBytes += int64(n.Unsent())
		}
	}
	if smallBytes > c.held.Capacity()/4 {
		return append(slow, small...)
	}
	return slow
}

// readsSlowly records one check of a connection. restart discards earlier checks, which are too old
// to show that responses have been waiting all the time. The caller holds Conns.mu.
func (n *conn) readsSlowly(now time.Time, restart bool) bool {
	out, written := &n.out, n.out.written.Load()
	switch {
	case out.sending.Load() == 0 && n.Unsent() == 0:
		out.waitingSince = time.Time{}
	case restart || out.waitingSince.IsZero() || written-out.writtenThen >= slowReaderBytes:
		out.waitingSince, out.writtenThen = now, written
	default:
		return now.Sub(out.waitingSince) >= slowReaderAfter
	}
	return false
}
