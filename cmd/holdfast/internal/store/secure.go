package store

import (
	"context"

	"google.golang.org/grpc"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/exit"
	"github.com/holdfastdb/holdfast/kv/grpcio/dial"
	"github.com/holdfastdb/holdfast/kv/secure"
)

type secureKey struct{}

// WithTLS returns a context whose questions to nodes use the certificate in dir, or a token.
// If optional is set, nodes that do not speak TLS are asked, too.
func WithTLS(ctx context.Context, dir, tokenFile string, optional bool) (context.Context, error) {
	if dir == "" && tokenFile != "" {
		return ctx, exit.Usagef("set --tls-dir to a directory with the ca.crt of the cluster", "--%s needs --%s: tokens are only sent with TLS", TokenFlag, TLSFlag)
	}
	if dir == "" {
		return ctx, nil
	}
	credentials, err := secure.LoadCaller(dir, tokenFile)
	if err != nil && tokenFile != "" {
		return ctx, exit.Usagef("check --tls-dir and --token-file", "%w", err)
	}
	if err != nil {
		return ctx, exit.Usagef("`holdfast certs create` makes certificates", "--%s: %w", TLSFlag, err)
	}
	return context.WithValue(ctx, secureKey{}, &dial.Secure{Credentials: credentials, Optional: optional}), nil
}

// Connect returns a connection to a node, with the certificate or token of the context.
func Connect(ctx context.Context, address string, more ...grpc.DialOption) (*grpc.ClientConn, error) {
	s, _ := ctx.Value(secureKey{}).(*dial.Secure)
	return dial.Node(address, s.Open(nil, 0, dial.DeadAfter), append(more, s.TokenOptions()...)...)
}

// ClusterOf returns the cluster that the certificate or token of the context is for, "" without.
func ClusterOf(ctx context.Context) string {
	if s, ok := ctx.Value(secureKey{}).(*dial.Secure); ok {
		return s.Credentials.Identity().Cluster
	}
	return ""
}
