package intake

import (
	"cmp"
	"context"
	"net"
	"slices"
	"sync"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/peer"
	"google.golang.org/grpc/status"
	"google.golang.org/grpc/tap"

	"github.com/holdfastdb/holdfast/kv/kvpb"
)

// Config configures the intake of a server.
type Config struct {
	// Credentials performs the handshake of new connections.
	Credentials credentials.TransportCredentials
	// Authorize may reject a call by its headers. It must not block. nil accepts all calls.
	Authorize tap.ServerInHandle
	// Untrusted reports whether the client of a connection from Credentials is unauthenticated.
	Untrusted func(net.Conn) bool
	// Connected is called for each connection before gRPC responds to its preface. It may block, and
	// an error closes the connection. It may be nil.
	Connected func(*Link) error
	// Limits returns the limits of a method, also of one that does not exist.
	Limits func(fullMethod string) *Limits
	// Status returns the gRPC error for a rejection.
	Status func(*kvpb.Response) error
	// Gzip accepts compressed requests. All limits also apply to their uncompressed sizes.
	Gzip bool
	// ReadBuffer is the size of each connection's read buffer.
	ReadBuffer int
	// Stalled is the time without progress after which a call may be ended to make room; 0 means 2
	// s.
	Stalled time.Duration
	// Grace is the time within which a client must read the end of such a call; 0 means 5 s.
	Grace time.Duration
}

// Intake accounts for the incoming calls of one server.
type Intake struct {
	cfg Config
	mu  sync.Mutex
}

// Server is a gRPC server whose calls pass through an Intake.
type Server struct{ *grpc.Server }

// NewServer returns a server. It overrides the credentials, the codec and the handler for unknown
// services in options. These must not set a tap, and must chain their stream interceptors.
func NewServer(cfg Config, options ...grpc.ServerOption) Server {
	cfg.Stalled, cfg.Grace = cmp.Or(cfg.Stalled, 2*time.Second), cmp.Or(cfg.Grace, 5*time.Second)
	in := &Intake{cfg: cfg}
	if cfg.Gzip {
		//lint:ignore SA1019 Its replacement is global. gRPC supports this option throughout version 1.
		options = append(slices.Clip(options), grpc.RPCDecompressor(deferredGzip{}))
	}
	return Server{grpc.NewServer(append(slices.Clip(options),
		grpc.Creds(handshaker{cfg.Credentials, in}), grpc.ReadBufferSize(0), grpc.InTapHandle(in.open),
		grpc.ForceServerCodecV2(codec{}), grpc.StreamInterceptor(interceptStream), grpc.UnknownServiceHandler(unknownMethod),
	)...)}
}

// handshaker wraps each connection after its handshake.
type handshaker struct {
	credentials.TransportCredentials
	intake *Intake
}

// ServerHandshake implements credentials.TransportCredentials.
func (h handshaker) ServerHandshake(raw net.Conn) (net.Conn, credentials.AuthInfo, error) {
	conn, info, err := h.TransportCredentials.ServerHandshake(raw)
	if err != nil {
		return nil, nil, err
	}
	n := h.intake.newConn(conn)
	if connected := h.intake.cfg.Connected; connected != nil {
		if err := n.announce(connected); err != nil {
			_ = n.Close() // the first error says more
			return nil, nil, err
		}
	}
	return n, info, nil
}

type callKey struct{}

func callOf(ctx context.Context) *call {
	c, _ := ctx.Value(callKey{}).(*call)
	return c
}

// open begins a call. gRPC calls it on the goroutine that reads the connection, right after the
// call's headers.
//
// It leaves rejections to the handler. After an error from here gRPC does not cancel the call's
// context, whose timer would take memory until a deadline that the client has chosen.
func (in *Intake) open(ctx context.Context, info *tap.Info) (context.Context, error) {
	p, _ := peer.FromContext(ctx)
	n := p.LocalAddr.(*localAddr).conn
	c := &call{conn: n, limits: in.cfg.Limits(info.FullMethodName), ended: make(chan struct{}), closed: make(chan struct{})}
	var denied error
	if in.cfg.Authorize != nil {
		var authorized context.Context
		if authorized, denied = in.cfg.Authorize(ctx, info); denied == nil {
			ctx = authorized
		}
	}
	in.mu.Lock()
	defer in.mu.Unlock()
	c.usage = n.usage[c.limits.Budget]
	if c.usage == nil {
		c.usage = &usage{}
		n.usage[c.limits.Budget] = c.usage
	}
	switch {
	case denied != nil:
		c.end(denied)
	case !c.keep(c.limits.Call + headerMemory(info)):
		c.end(in.tooManyCalls())
	}
	if n.calls == nil {
		c.close()
	} else {
		n.calls[n.newest] = c
	}
	return context.WithValue(ctx, callKey{}, c), nil
}

// headerMemory is the memory that the headers of a call take.
func headerMemory(info *tap.Info) int {
	const perValue = 96
	size := len(info.FullMethodName)
	for key, values := range info.Header {
		for _, value := range values {
			size += perValue + len(key) + len(value)
		}
	}
	return size
}

// RegisterService implements grpc.ServiceRegistrar. Interceptors only see unary requests after they
// were decoded, so it wraps the handlers.
func (s Server) RegisterService(desc *grpc.ServiceDesc, service any) {
	wrapped := *desc
	wrapped.Methods = slices.Clone(desc.Methods)
	for i := range wrapped.Methods {
		handler := wrapped.Methods[i].Handler
		wrapped.Methods[i].Handler = func(srv any, ctx context.Context, recv func(any) error, next grpc.UnaryServerInterceptor) (any, error) {
			c := callOf(ctx)
			resp, err := any(nil), c.rejected()
			if err == nil {
				resp, err = handler(srv, ctx, func(message any) error { return c.receiveOnly(recv, message) }, next)
			}
			if err != nil && c.limits.Failed != nil {
				c.limits.Failed(ctx, err)
			}
			if err != nil && c.limits.Respond != nil {
				return c.limits.Respond(err)
			}
			return resp, err
		}
	}
	s.Server.RegisterService(&wrapped, service)
}

func interceptStream(srv any, stream grpc.ServerStream, info *grpc.StreamServerInfo, handler grpc.StreamHandler) error {
	c := callOf(stream.Context())
	if err := c.rejected(); err != nil {
		return err
	}
	if !info.IsClientStream {
		return handler(srv, receiver{stream, c.receiveOnly})
	}
	err := c.untilEnded(func() error { return handler(srv, receiver{stream, c.receiveNext}) })
	if err != nil && c.limits.End != nil {
		return c.limits.End(err)
	}
	return err
}

// receiver is a stream whose messages pass through receive.
type receiver struct {
	grpc.ServerStream
	receive func(recv func(any) error, message any) error
}

// RecvMsg implements grpc.ServerStream.
func (r receiver) RecvMsg(message any) error { return r.receive(r.ServerStream.RecvMsg, message) }

// unknownMethod exists so that the calls of unknown methods are authorized like all others.
func unknownMethod(_ any, stream grpc.ServerStream) error {
	method, _ := grpc.MethodFromServerStream(stream)
	return status.Errorf(codes.Unimplemented, "unknown method %.200s", method)
}

// Pressure returns a channel that is closed when connections wait for room in the Budget of a call.
// Its handler should then reject requests instead of waiting with them. The channel is nil if the
// call did not pass through an Intake.
func Pressure(ctx context.Context) <-chan struct{} {
	c := callOf(ctx)
	if c == nil {
		return nil
	}
	c.conn.intake.mu.Lock()
	defer c.conn.intake.mu.Unlock()
	return c.limits.Budget.pressureSignal()
}

// Keep charges a response of size bytes to a call until the client has read it. If there is no
// room, it returns the error to send instead.
func Keep(ctx context.Context, size int) error {
	c := callOf(ctx)
	if c == nil {
		return nil
	}
	c.conn.intake.mu.Lock()
	defer c.conn.intake.mu.Unlock()
	if !c.keep(size) {
		return c.conn.intake.tooManyCalls()
	}
	return nil
}
