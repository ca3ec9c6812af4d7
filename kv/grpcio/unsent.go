package grpcio

import (
	"context"

	"github.com/holdfastdb/holdfast/kv/grpcio/intake"
	"github.com/holdfastdb/holdfast/kv/service"
)

// callConn is the service.Conn of one call. conn may be nil.
type callConn struct {
	*conn
	ctx context.Context
}

func callConnOf(ctx context.Context) callConn { return callConn{connOf(ctx), ctx} }

// Address implements service.Conn. It is empty for the node's own client.
func (c callConn) Address() string { return addressOf(c.ctx) }

// Enqueue implements service.Conn.
func (c callConn) Enqueue(size int) bool {
	return c.conn == nil || size < service.LargeBytes || !c.speaksGRPC.Load() || intake.Enqueue(c.ctx, size)
}

// AddUnsent records that size bytes are about to be sent. gRPC accepts any number of unary
// responses, and never writes the rest of one that its client gives up on. Only package intake sees
// what becomes of each.
func (c callConn) AddUnsent(size int) {
	if c.conn == nil || size < service.LargeBytes {
		return
	}
	c.addUnsent(size)
	if c.speaksGRPC.Load() {
		intake.TrackUnsent(c.ctx, size, c.conn)
	}
}
