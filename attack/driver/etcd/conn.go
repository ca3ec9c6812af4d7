package etcd

import (
	"context"
	"errors"
	"fmt"
	"net"
	"strings"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/connectivity"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"github.com/holdfastdb/holdfast/attack/driver"
	"github.com/holdfastdb/holdfast/attack/internal/rpc"
	"github.com/holdfastdb/holdfast/internal/protosize"
	"github.com/holdfastdb/holdfast/kv/etcdpb"
)

// The methods that the driver calls.
const (
	methodRange     = "/etcdserverpb.KV/Range"
	methodPut       = "/etcdserverpb.KV/Put"
	methodTxn       = "/etcdserverpb.KV/Txn"
	methodGrant     = "/etcdserverpb.Lease/LeaseGrant"
	methodRevoke    = "/etcdserverpb.Lease/LeaseRevoke"
	methodKeepAlive = "/etcdserverpb.Lease/LeaseKeepAlive"
	methodStatus    = "/etcdserverpb.Maintenance/Status"
	methodLock      = "/v3lockpb.Lock/Lock"
	methodUnlock    = "/v3lockpb.Lock/Unlock"
)

// A response has at most maxResponse bytes, and its decoded elements take at most maxElements
// more. That is enough for a million keys.
const maxResponse, maxElements = 64 << 20, 160 << 20

// codec is protobuf with the bound maxElements.
type codec struct{}

func (codec) Name() string { return "proto" }

func (codec) Marshal(v any) ([]byte, error) { return proto.Marshal(v.(proto.Message)) }

func (codec) Unmarshal(data []byte, v any) error {
	m := v.(proto.Message)
	if _, err := protosize.Elements(m, data, maxElements); err != nil {
		return err
	}
	return proto.UnmarshalOptions{DiscardUnknown: true}.Unmarshal(data, m)
}

// conn is the connection of a client to its node. Operations and keep-alives use it concurrently.
type conn struct {
	address string
	dial    func(context.Context, string) (net.Conn, error)
	failed  []string
	// current holds the gRPC connection, or nil, except while a goroutine checks or replaces it.
	current chan *grpc.ClientConn
}

func newConn(settings *Driver, env driver.Env) *conn {
	c := &conn{address: env.Address(settings.Port), dial: env.Dial, failed: settings.Failed, current: make(chan *grpc.ClientConn, 1)}
	c.current <- nil
	return c
}

func (c *conn) close() {
	if cc := <-c.current; cc != nil {
		cc.Close()
	}
	c.current <- nil
}

// ready returns an established connection (ETCDAPI-1).
func (c *conn) ready(ctx context.Context) (cc *grpc.ClientConn, err error) {
	if ctx.Err() != nil {
		return nil, ctx.Err()
	}
	select {
	case cc = <-c.current:
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	if cc != nil && cc.GetState() != connectivity.Ready {
		cc.Close()
		cc = nil
	}
	if cc == nil {
		cc, err = c.connect(ctx)
	}
	c.current <- cc
	return cc, err
}

// connect gives gRPC a single socket, so that it neither reconnects nor backs off by itself. If the
// settings ask for TLS, the socket already has it.
func (c *conn) connect(ctx context.Context) (*grpc.ClientConn, error) {
	socket, err := c.dial(ctx, c.address)
	if err != nil {
		return nil, err
	}
	unused := make(chan net.Conn, 1)
	unused <- socket
	close(unused)
	cc, err := grpc.NewClient("passthrough:///"+c.address,
		grpc.WithContextDialer(func(context.Context, string) (net.Conn, error) {
			if socket, ok := <-unused; ok {
				return socket, nil
			}
			return nil, errors.New("the connection was lost")
		}),
		grpc.WithTransportCredentials(insecure.NewCredentials()), grpc.WithNoProxy(),
		grpc.WithDisableRetry(), grpc.WithDisableServiceConfig(), grpc.WithMaxHeaderListSize(1<<20),
		grpc.WithDefaultCallOptions(grpc.ForceCodec(codec{}), grpc.MaxCallRecvMsgSize(maxResponse), grpc.MaxRetryRPCBufferSize(0)))
	if err != nil {
		socket.Close()
		return nil, err
	}
	for {
		cc.Connect()
		state := cc.GetState()
		if state == connectivity.Ready {
			return cc, nil
		}
		if state == connectivity.TransientFailure || !cc.WaitForStateChange(ctx, state) {
			cc.Close()
			socket.Close()
			return nil, c.handshakeError(socket)
		}
	}
}

// handshakeError explains why gRPC has not become ready on a socket, which is closed. gRPC hides
// the socket's errors, but after a rejected TLS handshake every Read returns the same error.
func (c *conn) handshakeError(socket net.Conn) error {
	_, err := socket.Read(make([]byte, 1))
	if _, rejected := errors.AsType[*driver.FailedError](err); rejected {
		return err
	}
	return fmt.Errorf("%s did not complete the gRPC handshake", c.address)
}

// call makes a unary call.
func (c *conn) call(ctx context.Context, method string, request, response proto.Message) error {
	cc, err := c.ready(ctx)
	if err != nil {
		return driver.Unsent(err)
	}
	if err := cc.Invoke(ctx, method, request, response); err != nil {
		return classify(status.Convert(err), c.failed)
	}
	return nil
}

// perform performs a request of the workload etcd.
func (c *conn) perform(ctx context.Context, request rpc.Request) (any, error) {
	cc, err := c.ready(ctx)
	if err != nil {
		return nil, driver.Unsent(err)
	}
	response, err := request.Perform(ctx, cc)
	if s, ofGRPC := status.FromError(err); err != nil && ofGRPC {
		return nil, classify(s, c.failed)
	}
	return response, err
}

// keepAlive renews a lease once. A renewal that fails is not reported: the lease expires, which is
// what the test is about.
func (c *conn) keepAlive(ctx context.Context, lease int64) {
	cc, err := c.ready(ctx)
	if err != nil {
		return
	}
	stream, err := cc.NewStream(ctx, &grpc.StreamDesc{ClientStreams: true, ServerStreams: true}, methodKeepAlive)
	if err == nil && stream.SendMsg(&etcdpb.LeaseRequest{ID: lease}) == nil {
		_ = stream.RecvMsg(&etcdpb.Empty{})
	}
}

// rpcError is the status of a call that did not succeed.
type rpcError struct {
	code codes.Code
	text string
}

func (e *rpcError) Error() string { return fmt.Sprintf("%s: %.500s", e.code, e.text) }

func hasCode(err error, code codes.Code) bool {
	e, ok := errors.AsType[*rpcError](err)
	return ok && e.code == code
}

// classify returns the error for a status. Few of etcd's errors are definite: a write may take
// effect after a timeout, a change of the leader, and even after it has exceeded the quota.
func classify(s *status.Status, failed []string) error {
	err := &rpcError{s.Code(), s.Message()}
	if err.code == codes.Unimplemented {
		return driver.Fatalf("%w (is the setting port the client port of etcd 3?)", err)
	}
	if err.text == "etcdserver: too many requests" {
		return driver.Failed(err, "etcd reports too many requests before it proposes a write")
	}
	if rpc.FailureOf(err.text) != etcdpb.Failure_SUCCESS {
		return driver.Failed(err, "etcd checks a request before it changes anything")
	}
	for _, text := range failed {
		if strings.Contains(err.text, text) {
			return driver.Failed(err, fmt.Sprintf("%q is listed in the setting failed", text))
		}
	}
	return err
}
