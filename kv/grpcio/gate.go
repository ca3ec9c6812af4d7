package grpcio

import (
	"context"
	"strings"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	grpcpeer "google.golang.org/grpc/peer"
	"google.golang.org/grpc/status"
	"google.golang.org/grpc/tap"
	"google.golang.org/protobuf/proto"

	"github.com/holdfastdb/holdfast/kv/auth"
	"github.com/holdfastdb/holdfast/kv/etcdpb"
	"github.com/holdfastdb/holdfast/kv/grpcio/dial"
	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/kv/service"
)

// Gate connects the calls of a gRPC server to package auth (GRPC-12). The zero Gate belongs to an
// insecure node, and allows every call.
type Gate struct {
	// Secure has the node's credentials, or is nil if the node is insecure. With Secure.Optional,
	// clients without TLS are allowed everything, as on an insecure node.
	Secure *dial.Secure
	// Guard is required with Secure.
	Guard *auth.Guard
}

var errRevoked = status.Error(codes.Unavailable, "the permissions of this client have changed: connect again")

type callKey struct{}

// authenticatedCall returns the auth.Call of a gRPC call, or nil if the client did not have to
// authenticate.
func authenticatedCall(ctx context.Context) *auth.Call {
	call, _ := ctx.Value(callKey{}).(*auth.Call)
	return call
}

// authorize checks a call by its headers, before any of its body is read. gRPC calls it on the
// goroutine that reads the connection.
func (g *Gate) authorize(ctx context.Context, info *tap.Info) (context.Context, error) {
	client := clientOf(ctx)
	if client.trusted {
		return ctx, nil
	}
	credentials := auth.Credentials{Plaintext: client.plaintext, Certificate: client.certificate}
	if token := info.Header.Get(dial.TokenKey); len(token) > 0 {
		credentials.Token, credentials.HasToken = strings.TrimPrefix(token[0], dial.TokenScheme), true
	}
	call, err := g.Guard.BeginCall(info.FullMethodName, credentials, addressOf(ctx))
	switch {
	case err != nil:
		return nil, denialStatus(err)
	case call == nil:
		return ctx, nil
	}
	return context.WithValue(ctx, callKey{}, call), nil
}

// denialStatus returns the gRPC error for an error of package auth. If the error has a reason code,
// a kvpb.Response with that code is attached, which dial.RejectionReason reads. Other errors must
// not have one, because KV.Do would return it as a response in place of the error.
func denialStatus(err error) error {
	denial := service.Denial(err)
	switch {
	case denial.Code == service.Unavailable:
		return status.Error(codes.Unavailable, denial.Message)
	case denial.Code == service.Unauthenticated:
		return status.Error(codes.Unauthenticated, denial.Message)
	case denial.Reason != kvpb.Reason_REASON_UNSPECIFIED:
		return withResponse(status.New(codes.PermissionDenied, denial.Message), responseFor(denial))
	}
	return status.Error(codes.PermissionDenied, denial.Message)
}

// awaitCurrency delays a plain call, whose client may not retry, while a node that has just started
// confirms its list of users. If that fails, the request is rejected when it is authorized.
func (k *KV) awaitCurrency(ctx context.Context, req *kvpb.Request) {
	if call := authenticatedCall(ctx); call != nil && k.cfg.Service != nil {
		patience := k.cfg.RouteTimeout
		if deadline, ok := ctx.Deadline(); ok {
			patience = min(patience, time.Until(deadline)/2)
		}
		_ = k.cfg.Service.AwaitCurrency(ctx, service.CallerOf(call), auth.CurrencyFor(req), patience)
	}
}

// mayForward reports whether a call may go on to another node. A stale read that was authorized
// with an old list of users must not, since that node may have new values (ACCESS-9).
func mayForward(ctx context.Context) bool {
	call := authenticatedCall(ctx)
	return call == nil || call.Currency() == auth.Confirmed
}

// hasNoPort reports whether the member list of a keyspace is empty. The node has just taken a
// snapshot as the leader of its partition, so its own replica will do.
func (k *KV) hasNoPort(ctx context.Context, name string) bool {
	query, _ := proto.Marshal(&etcdpb.Query{Members: true}) // This message cannot be invalid.
	resp := k.local(ctx, &kvpb.Request{Kind: kvpb.RequestKind_KEYSPACE_READ, Stale: true, Ops: []*kvpb.Op{{Key: []byte(name), Value: query}}})
	var reply etcdpb.Reply
	if len(resp.Results) != 1 || proto.Unmarshal(resp.Results[0].Value, &reply) != nil {
		return false
	}
	return reply.Failure == etcdpb.Failure_SUCCESS && len(reply.Members) == 0
}

func addressOf(ctx context.Context) string {
	if p, ok := grpcpeer.FromContext(ctx); ok {
		return p.Addr.String()
	}
	return ""
}

// audit is an interceptor that passes the calls of operators to the audit log.
func (g *Gate) audit(ctx context.Context, req any, info *grpc.UnaryServerInfo, handler grpc.UnaryHandler) (any, error) {
	resp, err := handler(ctx, req)
	if outcome, ok := resp.(interface{ GetCode() kvpb.Code }); ok && auth.IsAudited(info.FullMethod) {
		g.Guard.AuditCall(authenticatedCall(ctx), addressOf(ctx), info.FullMethod, req, outcome.GetCode())
	}
	return resp, err
}
