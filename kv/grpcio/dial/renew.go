package dial

import (
	"context"
	"net"
	"sync"
	"sync/atomic"

	"google.golang.org/grpc"
	"google.golang.org/grpc/attributes"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/resolver"

	"github.com/holdfastdb/holdfast/kv/secure"
)

// renewer moves new calls to a new connection when the current one is stale, because certificates
// were renewed or are about to expire. Calls in progress finish on the old connection.
//
// It is the name resolver of one grpc.ClientConn, and passes the address through unresolved. When
// it announces the address again, the connector drains the connection and opens another.
type renewer struct {
	address string
	// current is the connection in use. It is nil without TLS, and while it is being replaced.
	current atomic.Pointer[secure.Conn]

	mu      sync.Mutex
	channel resolver.ClientConn
}

// These are the keys of the attributes of an address.
type (
	renewerKey struct{}
	attemptKey struct{}
)

// newAttempt returns the address for one of several concurrent attempts to connect, and a function
// that tells the renewer that its connection is the one in use.
func newAttempt(address resolver.Address) (_ resolver.Address, chosen func()) {
	r := address.Attributes.Value(renewerKey{}).(*renewer)
	opened := new(atomic.Pointer[secure.Conn])
	address.Attributes = attributes.New(attemptKey{}, opened)
	return address, func() { r.current.Store(opened.Load()) }
}

// options installs the renewer in a grpc.ClientConn that connects with open.
func (r *renewer) options(open Func) []grpc.DialOption {
	return []grpc.DialOption{
		grpc.WithResolvers(r),
		grpc.WithContextDialer(func(ctx context.Context, address string) (net.Conn, error) {
			conn, err := open(ctx, address)
			encrypted, _ := conn.(*secure.Conn)
			attempt := credentials.ClientHandshakeInfoFromContext(ctx).Attributes.Value(attemptKey{})
			attempt.(*atomic.Pointer[secure.Conn]).Store(encrypted)
			if err == nil && encrypted == nil {
				conn = greet(ctx, conn)
			}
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
	channel, address := r.channel, resolver.Address{Addr: r.address, Attributes: attributes.New(renewerKey{}, r)}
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
