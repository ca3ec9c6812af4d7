package testnode

import (
	"context"
	"sync"

	"github.com/stretchr/testify/require"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"

	"github.com/holdfastdb/holdfast/kv/grpcio/grpctest"
	"github.com/holdfastdb/holdfast/kv/kvpb"
)

// Interceptor sees each request before the node does. If it returns a response, the client gets
// that response and the node never sees the request. It is called concurrently.
type Interceptor func(*kvpb.Request) *kvpb.Response

// Drop makes the proxy discard a request without responding, when an Interceptor returns it.
var Drop = &kvpb.Response{}

// Reject returns the response of a node that finds a request invalid.
func Reject(message string) *kvpb.Response {
	return &kvpb.Response{Code: kvpb.Code_INVALID, Message: message}
}

// Unreachable is an Interceptor that drops all requests. A client cannot even open a session, so
// its writes time out without having been sent.
func Unreachable(*kvpb.Request) *kvpb.Response { return Drop }

// SmallPages is an Interceptor that limits the pages of scans to three pairs, so that a few keys
// take several pages.
func SmallPages(req *kvpb.Request) *kvpb.Response {
	if req.Kind == kvpb.RequestKind_SCAN && (req.ScanLimit == 0 || req.ScanLimit > 3) {
		req.ScanLimit = 3
	}
	return nil
}

// OnWrite returns an Interceptor that applies intercept to writes and forwards everything else.
func OnWrite(intercept Interceptor) Interceptor {
	return func(req *kvpb.Request) *kvpb.Response {
		if req.Kind != kvpb.RequestKind_WRITE {
			return nil
		}
		return intercept(req)
	}
}

// LoseWrites returns an Interceptor that drops each write and then calls cancel. If that cancels
// the client's context, the outcome is unknown, without the test depending on a timeout.
func LoseWrites(cancel func()) Interceptor {
	return OnWrite(func(*kvpb.Request) *kvpb.Response {
		cancel()
		return Drop
	})
}

// Proxy starts a proxy for the node's KV service, and returns its address.
func (n *Node) Proxy(intercept Interceptor) string {
	conn, err := grpc.NewClient(n.Address, grpc.WithTransportCredentials(insecure.NewCredentials()))
	require.NoError(n.t, err)
	n.t.Cleanup(func() { _ = conn.Close() })
	return grpctest.Start(n.t, func(s *grpc.Server) {
		kvpb.RegisterKVServer(s, &proxy{node: kvpb.NewKVClient(conn), intercept: intercept})
		if n.ProxyStatus {
			kvpb.RegisterClusterServer(s, &statusProxy{node: kvpb.NewClusterClient(conn)})
		}
	}, grpc.WaitForHandlers(true))
}

type statusProxy struct {
	kvpb.UnimplementedClusterServer
	node kvpb.ClusterClient
}

// Status implements kvpb.ClusterServer.
func (p *statusProxy) Status(ctx context.Context, req *kvpb.StatusRequest) (*kvpb.NodeStatus, error) {
	return p.node.Status(ctx, req)
}

// Access implements kvpb.ClusterServer.
func (p *statusProxy) Access(ctx context.Context, req *kvpb.AccessRequest) (*kvpb.AccessResponse, error) {
	return p.node.Access(ctx, req)
}

type proxy struct {
	kvpb.UnimplementedKVServer
	node      kvpb.KVClient
	intercept Interceptor
}

// Do implements kvpb.KVServer.
func (p *proxy) Do(ctx context.Context, req *kvpb.Request) (*kvpb.Response, error) {
	switch resp := p.intercept(req); resp {
	case nil:
		return p.node.Do(ctx, req)
	case Drop:
		<-ctx.Done()
		return nil, ctx.Err()
	default:
		return resp, nil
	}
}

// Stream implements kvpb.KVServer.
func (p *proxy) Stream(stream kvpb.KV_StreamServer) error {
	var sending sync.Mutex
	var requests sync.WaitGroup
	defer requests.Wait()
	ctx, cancel := context.WithCancel(stream.Context())
	defer cancel()
	for {
		batch, err := stream.Recv()
		if err != nil {
			return err
		}
		for _, req := range batch.Requests {
			requests.Go(func() {
				resp, err := p.Do(ctx, req)
				if err != nil {
					return // The client retries or times out.
				}
				resp.Id = req.Id
				sending.Lock()
				defer sending.Unlock()
				_ = stream.Send(&kvpb.ResponseBatch{Responses: []*kvpb.Response{resp}}) // Recv reports a broken stream.
			})
		}
	}
}
