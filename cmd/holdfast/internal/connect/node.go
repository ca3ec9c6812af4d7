package connect

import (
	"context"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/exit"
	"github.com/holdfastdb/holdfast/kv/grpcio/dial"
	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/kv/secure"
)

type dialerKey struct{}

// WithDialer returns a context in which commands open their connections with a function, instead of
// over TCP. Tests in virtual time use it.
func WithDialer(ctx context.Context, open dial.Func) context.Context {
	return context.WithValue(ctx, dialerKey{}, open)
}

func dialerOf(ctx context.Context) dial.Func {
	open, _ := ctx.Value(dialerKey{}).(dial.Func)
	return open
}

type secureKey struct{}

// WithTLS returns a context that makes Node authenticate with the certificate in dir, or with a
// token. If optional is set, Node also connects to nodes that do not use TLS.
func WithTLS(ctx context.Context, dir, tokenFile string, optional bool) (context.Context, error) {
	if dir == "" && tokenFile != "" {
		return ctx, exit.Usagef("set --tls-dir to a directory with the ca.crt of the cluster", "--%s needs --%s: tokens are only sent with TLS", TokenFlag, TLSFlag)
	}
	if dir == "" {
		return ctx, nil
	}
	credentials, err := secure.LoadClient(dir, tokenFile)
	if err != nil && tokenFile != "" {
		return ctx, exit.Usagef("check --tls-dir and --token-file", "%w", err)
	}
	if err != nil {
		return ctx, exit.Usagef("`holdfast certs create` creates certificates", "--%s: %w", TLSFlag, err)
	}
	return context.WithValue(ctx, secureKey{}, &dial.Secure{Credentials: credentials, Optional: optional}), nil
}

// Node returns a gRPC connection to one node, with the certificate or token of the context.
func Node(ctx context.Context, address string, more ...grpc.DialOption) (*grpc.ClientConn, error) {
	s, _ := ctx.Value(secureKey{}).(*dial.Secure)
	return dial.Node(address, s.Open(dialerOf(ctx), 0, dial.DeadAfter), append(more, s.TokenOptions()...)...)
}

// ClusterOf returns the name of the cluster that the context's certificate or token belongs to, or
// "" if the context has neither.
func ClusterOf(ctx context.Context) string {
	if s, ok := ctx.Value(secureKey{}).(*dial.Secure); ok {
		return s.Credentials.Identity().Cluster
	}
	return ""
}

// Unsupported reports whether a gRPC call failed because the node is too old to have the method.
func Unsupported(err error) bool {
	return dial.RejectionReason(err) == kvpb.Reason_UNSUPPORTED_METHOD
}

// Cause is like dial.Cause, but describes a call that was given up as having got no response.
func Cause(err error) string {
	if code := status.Code(err); code == codes.DeadlineExceeded || code == codes.Canceled {
		return "no response"
	}
	return dial.Cause(err)
}
