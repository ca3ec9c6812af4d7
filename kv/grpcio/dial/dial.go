package dial

import (
	"context"
	"net"
	"slices"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/backoff"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/keepalive"
)

const (
	// MaxRequestBytes is the largest message that a node accepts: a batch of requests or a frame
	// from a peer.
	MaxRequestBytes = 64 << 20
	// maxResponseBytes fits the response to one read with the largest number and size of values
	// allowed.
	maxResponseBytes = 256 << 20

	// StreamWindow and ConnWindow bound how far a sender may be ahead of the reader's
	// acknowledgements. Fixed windows avoid gRPC's pings that estimate them.
	StreamWindow = 4 << 20
	ConnWindow   = 16 << 20
	// BufferBytes is the size of the socket buffers in user space.
	BufferBytes = 64 << 10

	// DeadAfter is how long the other side's kernel may leave data unacknowledged before a
	// connection is closed.
	DeadAfter = 3 * time.Second
	// FirstRetry and LastRetry bound the pause between attempts to connect.
	FirstRetry = 20 * time.Millisecond
	LastRetry  = time.Second
)

// Func opens a network connection.
type Func func(ctx context.Context, address string) (net.Conn, error)

// Node returns a connection to the node at address ("host:port"), which is opened on first use. A
// nil open means TCP. open gets the address unresolved, so that every attempt resolves the name
// again.
func Node(address string, open Func, more ...grpc.DialOption) (*grpc.ClientConn, error) {
	if open == nil {
		open = (*Secure)(nil).Open(TCP, 0, DeadAfter)
	}
	return grpc.NewClient("passthrough:///"+address, slices.Concat((&renewer{address: address}).options(open), []grpc.DialOption{
		grpc.WithTransportCredentials(insecure.NewCredentials()),
		grpc.WithNoProxy(),
		grpc.WithDisableServiceConfig(),
		connectorBuilder{}.option(),
		grpc.WithDisableRetry(),
		grpc.WithIdleTimeout(0),
		grpc.WithStaticStreamWindowSize(StreamWindow),
		grpc.WithStaticConnWindowSize(ConnWindow),
		grpc.WithReadBufferSize(BufferBytes),
		grpc.WithWriteBufferSize(BufferBytes),
		grpc.WithDefaultCallOptions(
			grpc.ForceCodecV2(Codec{}),
			grpc.MaxCallRecvMsgSize(maxResponseBytes),
			grpc.MaxCallSendMsgSize(MaxRequestBytes),
		),
		KeepAlive(DeadAfter),
		// The first pauses are short, so that a restarted node is reached quickly.
		grpc.WithConnectParams(grpc.ConnectParams{
			Backoff:           backoff.Config{BaseDelay: FirstRetry, Multiplier: 1.6, Jitter: 0.2, MaxDelay: LastRetry},
			MinConnectTimeout: OpenTimeout,
		}),
	}, more)...)
}

// KeepAlive closes a connection whose other side has been silent for timeout. gRPC pings at most
// every 10 s. Secure.Open sets TCP_USER_TIMEOUT, which reacts earlier while data is
// unacknowledged.
func KeepAlive(timeout time.Duration) grpc.DialOption {
	return grpc.WithKeepaliveParams(keepalive.ClientParameters{Time: 10 * time.Second, Timeout: timeout, PermitWithoutStream: true})
}

// TCP is the default Func.
func TCP(ctx context.Context, address string) (net.Conn, error) {
	d := net.Dialer{
		KeepAliveConfig: net.KeepAliveConfig{Enable: true, Idle: 5 * time.Second, Interval: time.Second, Count: 3},
	}
	return d.DialContext(ctx, "tcp", address)
}
