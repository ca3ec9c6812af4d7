package grpcio

import (
	"context"
	"fmt"
	"sync"

	"google.golang.org/grpc"
	"google.golang.org/grpc/connectivity"
	"google.golang.org/grpc/metadata"

	"github.com/holdfastdb/holdfast/kv/grpcio/dial"
	"github.com/holdfastdb/holdfast/kv/kvpb"
)

// forwarder passes calls on to other nodes, over connections that are opened on first use.
type forwarder struct {
	open dial.Func

	mu     sync.Mutex
	conns  map[string]*grpc.ClientConn
	closed bool
}

func newForwarder(open dial.Func) *forwarder {
	return &forwarder{open: open, conns: make(map[string]*grpc.ClientConn)}
}

// do sends a request to another node and returns its response. If the node did not respond, the
// result is nil if the node has certainly not executed the request, and a lostResponse otherwise.
func (f *forwarder) do(ctx context.Context, to *kvpb.RoutingNode, req *kvpb.Request) (resp *kvpb.Response, responded bool) {
	conn, err := f.conn(to.Address)
	if err != nil || !awaitReady(ctx, conn) {
		return nil, false
	}
	ctx, cancel := context.WithCancel(metadata.AppendToOutgoingContext(ctx, forwardedKey, "1"))
	defer cancel()
	// Unlike Invoke, this reveals whether the call failed before the request was sent.
	call, err := conn.NewStream(ctx, &grpc.StreamDesc{}, kvpb.KV_Do_FullMethodName)
	if err != nil {
		return nil, false
	}
	resp = &kvpb.Response{}
	if err = call.SendMsg(req); err == nil {
		err = call.RecvMsg(resp)
	}
	if err == nil {
		return resp, true
	}
	if dial.Refused(err) {
		return nil, false // the node has not read the request
	}
	if rejected := responseOf(err); rejected != nil {
		return rejected, true
	}
	return lostResponse(req, fmt.Sprintf("forwarded to node %d at %s, which did not answer: %v", to.Node, to.Address, err)), false
}

// awaitReady waits until the connection is ready, an attempt failed or ctx ends.
func awaitReady(ctx context.Context, conn *grpc.ClientConn) bool {
	for {
		state := conn.GetState()
		switch state {
		case connectivity.Ready:
			return true
		case connectivity.TransientFailure, connectivity.Shutdown:
			return false
		case connectivity.Idle:
			conn.Connect()
		}
		if !conn.WaitForStateChange(ctx, state) {
			return false
		}
	}
}

func (f *forwarder) conn(address string) (*grpc.ClientConn, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.closed {
		return nil, errStopping
	}
	if conn := f.conns[address]; conn != nil {
		return conn, nil
	}
	conn, err := dial.Node(address, f.open)
	if err != nil {
		return nil, err
	}
	f.conns[address] = conn
	return conn, nil
}

func (f *forwarder) close() {
	f.mu.Lock()
	conns := f.conns
	f.conns, f.closed = nil, true
	f.mu.Unlock()
	for _, conn := range conns { // Close may wait for a dead node, which must not block other calls
		_ = conn.Close() // pending calls fail in any case
	}
}
