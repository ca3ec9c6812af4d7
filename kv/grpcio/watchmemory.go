package grpcio

import (
	"context"
	"sync/atomic"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/holdfastdb/holdfast/kv/kvpb"
)

// watchAllowance is what a call of KV.Watch may hold even if the node is full, so that watches that
// keep up do not end because of others.
const watchAllowance = 16 << 10

// WatchCall is a call of KV.Watch. The events that wait for its client count against the memory for
// all clients (GRPC-10), like the responses on a Stream.
type WatchCall struct {
	kvpb.KV_WatchServer
	ctx  context.Context
	kv   *KV
	conn *conn
	// reserved is the size of the events that the call holds.
	reserved atomic.Int64
}

// Context implements grpc.ServerStream. It ends with the cause ErrCutOff if the node is cut off.
func (c *WatchCall) Context() context.Context { return c.ctx }

// Reserve reports whether the call may hold that many more bytes of events, and if so counts them.
func (c *WatchCall) Reserve(bytes int) bool {
	held := c.kv.held
	if held.full() {
		c.kv.cfg.Conns.closeSlowReaders(time.Now())
	}
	if held.overfull() && c.reserved.Load()+int64(bytes) > watchAllowance {
		return false
	}
	c.reserved.Add(int64(bytes))
	held.add(bytes)
	return true
}

// Release gives reserved bytes back.
func (c *WatchCall) Release(bytes int) {
	c.reserved.Add(-int64(bytes))
	c.kv.held.add(-bytes)
}

// Send implements kvpb.KV_WatchServer.
func (c *WatchCall) Send(resp *kvpb.WatchResponse) error {
	c.conn.addUnsent(proto.Size(resp))
	return c.conn.send(func() error { return c.KV_WatchServer.Send(resp) })
}
