package client

import (
	"context"
	"sync"

	"google.golang.org/grpc"

	"github.com/holdfastdb/holdfast/kv/grpcio/dial"
)

// bounded applies Config.RequestTimeout to a context that has no deadline.
func (c *Client) bounded(ctx context.Context) (context.Context, context.CancelFunc) {
	if _, has := ctx.Deadline(); has || c.cfg.RequestTimeout <= 0 {
		return context.WithCancel(ctx)
	}
	return context.WithTimeout(ctx, c.cfg.RequestTimeout)
}

// unary holds the connections for unary calls, by address. They are separate from the streams.
type unary struct {
	mu     sync.Mutex
	conns  map[string]*grpc.ClientConn
	closed bool
}

// to returns the connection to a node. After close it fails with ErrClosed.
func (u *unary) to(c *Client, address string) (*grpc.ClientConn, error) {
	u.mu.Lock()
	defer u.mu.Unlock()
	if u.closed {
		return nil, ErrClosed
	}
	if conn := u.conns[address]; conn != nil {
		return conn, nil
	}
	conn, err := dial.Node(address, c.secure.Open(c.cfg.Dialer, 0, dial.DeadAfter), c.secure.TokenOptions()...)
	if err != nil {
		return nil, err
	}
	if u.conns == nil {
		u.conns = map[string]*grpc.ClientConn{}
	}
	u.conns[address] = conn
	return conn, nil
}

// close closes all connections, which cancels the calls in progress.
func (u *unary) close() {
	u.mu.Lock()
	conns := u.conns
	u.conns, u.closed = nil, true
	u.mu.Unlock()
	for _, conn := range conns { // Close may wait for a dead node, which must not block other calls
		_ = conn.Close() // there is no buffered data to lose
	}
}
