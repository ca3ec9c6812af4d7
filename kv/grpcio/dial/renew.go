package dial

import (
	"context"
	"net"
	"sync"
	"sync/atomic"

	"google.golang.org/grpc"
	"google.golang.org/grpc/attributes"
	"google.golang.org/grpc/resolver"

	"github.com/holdfastdb/holdfast/kv/secure"
)

// renewer moves new calls to a new connection when the current one is stale, because certificates
// were renewed or are about to expire. Calls in progress finish on the old connection.
//
// It is the name resolver of one grpc.ClientConn, and passes the address through unresolved. When
// a resolver changes the attributes of an address, gRPC drains the connection and opens another.
type renewer struct {
	address string
	// current is the newest connection. It is nil without TLS, and while it is being replaced.
	current atomic.Pointer[secure.Conn]

	mu         sync.Mutex
	channel    resolver.ClientConn
	generation int
}

type generationKey struct{}

// options installs the renewer in a grpc.ClientConn that connects with open.
func (r *renewer) options(open Func) []grpc.DialOption {
	return []grpc.DialOption{
		grpc.WithResolvers(r),
		grpc.WithContextDialer(func(ctx context.Context, address string) (net.Conn, error) {
			conn, err := open(ctx, address)
			encrypted, _ := conn.(*secure.Conn)
			r.current.Store(encrypted)
			return conn, err
		}),
		grpc.WithChainUnaryInterceptor(func(ctx context.Context, method string, req, reply any, cc *grpc.ClientConn, invoke grpc.UnaryInvoker, opts ...grpc.CallOption) error {
			r.renew()
			return invoke(ctx, method, req, reply, cc, opts...)
		}),
		grpc.WithChainStreamInterceptor(func(ctx context.Context, desc *grpc.StreamDesc, cc *grpc.ClientConn, method string, start grpc.Streamer, opts ...grpc.CallOption) (grpc.ClientStream, error) {
			r.renew()
			return start(ctx, desc, cc, method, opts...)
		}),
	}
}

// renew replaces the connection if it is stale.
func (r *renewer) renew() {
	if conn := r.current.Load(); conn != nil && conn.Stale() && r.current.CompareAndSwap(conn, nil) {
		r.announce()
	}
}

func (r *renewer) announce() {
	r.mu.Lock()
	r.generation++
	channel, address := r.channel, resolver.Address{Addr: r.address, Attributes: attributes.New(generationKey{}, r.generation)}
	r.mu.Unlock()
	_ = channel.UpdateState(resolver.State{Addresses: []resolver.Address{address}}) // only an empty list is rejected
}

// Scheme implements resolver.Builder.
func (*renewer) Scheme() string { return "passthrough" }

// Build implements resolver.Builder.
func (r *renewer) Build(_ resolver.Target, channel resolver.ClientConn, _ resolver.BuildOptions) (resolver.Resolver, error) {
	r.mu.Lock()
	r.channel = channel
	r.mu.Unlock()
	r.announce()
	return r, nil
}

// ResolveNow implements resolver.Resolver.
func (*renewer) ResolveNow(resolver.ResolveNowOptions) {}

// Close implements resolver.Resolver.
func (*renewer) Close() {}
