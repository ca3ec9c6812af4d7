package etcdtest

import (
	"bytes"
	"context"
	"net"
)

// queuedWrites is more than the windows of HTTP/2 let a test's client send.
const queuedWrites = 4096

// queuedConn is a connection whose writes do not block. Go's HTTP/2 client holds a mutex while it
// writes, and virtual time stands still for as long as a goroutine waits for a mutex.
type queuedConn struct {
	net.Conn
	queue  chan []byte
	closed context.Context
	cancel context.CancelFunc
}

func newQueuedConn(conn net.Conn) *queuedConn {
	c := &queuedConn{Conn: conn, queue: make(chan []byte, queuedWrites)}
	c.closed, c.cancel = context.WithCancel(context.Background())
	go c.flush()
	return c
}

func (c *queuedConn) flush() {
	defer c.cancel()
	for {
		select {
		case b := <-c.queue:
			if _, err := c.Conn.Write(b); err != nil {
				return // The next read reports it.
			}
		case <-c.closed.Done():
			return
		}
	}
}

func (c *queuedConn) Write(b []byte) (int, error) {
	select {
	case c.queue <- bytes.Clone(b):
		return len(b), nil
	case <-c.closed.Done():
		return 0, net.ErrClosed
	}
}

func (c *queuedConn) Close() error {
	c.cancel()
	return c.Conn.Close()
}
