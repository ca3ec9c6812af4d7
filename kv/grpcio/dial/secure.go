package dial

import (
	"context"
	"errors"
	"net"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/holdfastdb/holdfast/kv/secure"
)

// Secure encrypts connections to nodes and authenticates the node at the other end. A nil *Secure
// makes connections without TLS.
type Secure struct {
	Credentials *secure.Credentials
	// Optional accepts nodes that do not speak TLS yet.
	Optional bool
}

// Open wraps open with TLS. node is the expected node, or 0 for any node of the cluster. deadAfter
// is the timeout given to KeepAlive, which gRPC cannot apply to these connections itself.
//
// The handshake happens below gRPC, so that a node can fall back to a plain connection while its
// cluster migrates to TLS, and so that the error about a wrong certificate reaches the user.
func (s *Secure) Open(open Func, node uint64, deadAfter time.Duration) Func {
	if open == nil {
		open = TCP
	}
	plain := func(ctx context.Context, address string) (net.Conn, error) {
		conn, err := open(ctx, address)
		if err == nil {
			SetUserTimeout(conn, deadAfter)
		}
		return conn, err
	}
	if s == nil {
		return plain
	}
	return func(ctx context.Context, address string) (net.Conn, error) {
		raw, err := plain(ctx, address)
		if err != nil {
			return nil, err
		}
		conn, err := s.Credentials.ClientHandshake(ctx, raw, address, node)
		if refused, ok := errors.AsType[*secure.RefusedError](err); ok && refused.Plain && s.Optional {
			return plain(ctx, address)
		}
		return conn, err
	}
}

// The metadata of a call with a token.
const (
	TokenKey    = "authorization"
	TokenScheme = "Bearer "
)

// TokenOptions returns the options that send the client's token, if it has one, on connections from
// Open. A unary call that is rejected is retried if the token was replaced in its file. Callers of
// streams do that themselves, with Token and RetryWithNewToken.
func (s *Secure) TokenOptions() []grpc.DialOption {
	if s.Token() == "" {
		return nil
	}
	return []grpc.DialOption{grpc.WithPerRPCCredentials(bearer{s.Credentials}), grpc.WithChainUnaryInterceptor(s.invoke)}
}

// Token returns the token that calls send at present, or "" if they send none.
func (s *Secure) Token() string {
	if s == nil || s.Optional {
		return ""
	}
	return s.Credentials.Token()
}

// RetryWithNewToken reports whether a call failed because its token was rejected, and another token
// is available. It waits while the token file is being replaced. The node has executed nothing of a
// rejected call.
func (s *Secure) RetryWithNewToken(ctx context.Context, token string, err error) bool {
	return token != "" && status.Code(err) == codes.Unauthenticated && s.Credentials.AwaitToken(ctx, token)
}

// invoke is a grpc.UnaryClientInterceptor.
func (s *Secure) invoke(ctx context.Context, method string, req, reply any, conn *grpc.ClientConn, call grpc.UnaryInvoker, opts ...grpc.CallOption) error {
	for {
		token := s.Token()
		if err := call(ctx, method, req, reply, conn, opts...); !s.RetryWithNewToken(ctx, token, err) {
			return err
		}
	}
}

type bearer struct{ of *secure.Credentials }

// GetRequestMetadata implements credentials.PerRPCCredentials.
func (b bearer) GetRequestMetadata(context.Context, ...string) (map[string]string, error) {
	return map[string]string{TokenKey: TokenScheme + b.of.Token()}, nil
}

// RequireTransportSecurity implements credentials.PerRPCCredentials. gRPC does not see the TLS of
// Open.
func (bearer) RequireTransportSecurity() bool { return false }

// Refused reports whether a node rejected a call because the client is not authenticated or lacks a
// permission. The node has then executed nothing.
func Refused(err error) bool {
	code := status.Code(err)
	return code == codes.Unauthenticated || code == codes.PermissionDenied
}
