package grpcio

import (
	"context"
	"fmt"

	"google.golang.org/grpc"
	"google.golang.org/grpc/connectivity"
	"google.golang.org/grpc/metadata"

	"github.com/holdfastdb/holdfast/kv/grpcio/dial"
	"github.com/holdfastdb/holdfast/kv/kvpb"
)

// forwarder passes calls on to other nodes, over connections that are opened on first use.
type forwarder struct{ conns dial.Pool }

func newForwarder(open dial.Func) *forwarder {
	connect := func(address string) (*grpc.ClientConn, error) { return dial.Node(address, open) }
	return &forwarder{conns: dial.Pool{New: connect}}
}

// do sends a request to another node and returns its response. If the node did not respond, the
// result is nil if the node has certainly not executed the request, and a lostResponse otherwise.
func (f *forwarder) do(ctx context.Context, to *kvpb.RoutingNode, req *kvpb.Request) (resp *kvpb.Response, responded bool) {
	conn, err := f.conns.Get(to.Address)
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
