package grpcio

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"path"
	"strings"

	"github.com/prometheus/client_golang/prometheus"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials"
	grpcpeer "google.golang.org/grpc/peer"
	"google.golang.org/grpc/status"
	"google.golang.org/grpc/tap"

	"github.com/holdfastdb/holdfast/kv/auth"
	"github.com/holdfastdb/holdfast/kv/grpcio/dial"
	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/kv/secure"
)

// Gate decides who may call a node (GRPC-12). Without credentials the node is open, and everybody
// may.
type Gate struct {
	// Secure has the node's credentials, nil if it is open. With Optional, callers without TLS are
	// accepted as who they say they are.
	Secure *dial.Secure
	// Guard judges callers; it is needed with Secure.
	Guard *auth.Guard
}

// NewDenied registers the metric of refused calls, and returns what counts one.
func NewDenied(reg prometheus.Registerer) func(auth.Reason) {
	denied := prometheus.NewCounterVec(prometheus.CounterOpts{
		Name: "holdfast_denied_total",
		Help: "Calls that were refused, by reason: no certificate, an invalid one, a wrong token or password, or missing rights.",
	}, []string{"reason"})
	reg.MustRegister(denied)
	for _, reason := range []auth.Reason{auth.NoTLS, auth.BadCertificate, auth.BadSecret, auth.NoRights} {
		denied.WithLabelValues(string(reason))
	}
	return func(reason auth.Reason) { denied.WithLabelValues(string(reason)).Inc() }
}

// Caller is who made a call. It is the AuthInfo of accepted connections.
type Caller struct {
	credentials.CommonAuthInfo
	secure.Caller
	// Anyone: the caller did not have to prove who it is.
	Anyone bool
	// plain: the connection does not use TLS.
	plain bool
}

// AuthType implements credentials.AuthInfo.
func (*Caller) AuthType() string { return "holdfast" }

// callerOf returns who made a call.
func callerOf(ctx context.Context) *Caller {
	if p, ok := grpcpeer.FromContext(ctx); ok {
		if c, ok := p.AuthInfo.(*Caller); ok {
			return c
		}
	}
	return &Caller{Anyone: true}
}

// mayBeNode tells whether the caller is a node, or did not have to prove it.
func (c *Caller) mayBeNode() bool { return c.Anyone || c.Role == secure.Node }

// authorizeNode returns an error if the caller is not the node that it says it is.
func (c *Caller) authorizeNode(from uint64) error {
	if c.Anyone || c.NodeID() == from {
		return nil
	}
	return fmt.Errorf("your certificate is that of %s, and you say that you are node %d: give each node its own --tls-dir", c.Identity, from)
}

// needsTLS tells callers without TLS why they are refused.
const needsTLS = "this cluster accepts only callers with a certificate: set --tls-dir, or HOLDFAST_TLS_DIR, to a directory that `holdfast certs create` made"

// admit refuses a call by its name, before anything of its body is read. gRPC calls it on the
// goroutine that reads the connection.
func (g *Gate) admit(ctx context.Context, info *tap.Info) (context.Context, error) {
	caller := callerOf(ctx)
	if caller.Anyone {
		return ctx, nil
	}
	needs, public, known := auth.Method(info.FullMethodName)
	a := &admitted{guard: g.Guard, address: addressOf(ctx)}
	deny := func(reason auth.Reason, code codes.Code, why string) (context.Context, error) {
		g.Guard.Refused(a.who, a.address, reason)
		return nil, status.Error(code, why)
	}
	var err error
	switch token := info.Header.Get(dial.TokenKey); {
	case public:
		return ctx, nil
	case caller.plain:
		return deny(auth.NoTLS, codes.Unauthenticated, needsTLS)
	case len(token) > 0:
		a.who, err = g.Guard.Token(strings.TrimPrefix(token[0], dial.TokenScheme))
	case caller.Stranger != "":
		return deny(auth.BadCertificate, codes.Unauthenticated, caller.Stranger)
	default:
		a.who = &auth.Proof{Identity: caller.Identity}
	}
	if err == nil {
		err = a.refresh()
	}
	switch has := a.permit.Rights; {
	case errors.Is(err, auth.ErrNoList):
		return nil, status.Error(codes.Unavailable, err.Error())
	case errors.Is(err, auth.ErrSecret):
		return deny(auth.BadSecret, codes.Unauthenticated, err.Error())
	case err != nil:
		return deny(auth.NoRights, codes.PermissionDenied, err.Error())
	case !known:
		return deny(auth.NoRights, codes.PermissionDenied, fmt.Sprintf("there is no rule for %.200s", info.FullMethodName))
	case needs&^has != 0 && !mayExportUsers(info.FullMethodName, has):
		return deny(auth.NoRights, codes.PermissionDenied,
			fmt.Sprintf("%s may not call %s: use the certificate of %s", a.who.Identity, info.FullMethodName, auth.Missing(needs, has)))
	}
	g.Guard.Admitted(a.who, a.address)
	return context.WithValue(ctx, admittedKey{}, a), nil
}

func addressOf(ctx context.Context) string {
	if p, ok := grpcpeer.FromContext(ctx); ok {
		return p.Addr.String()
	}
	return ""
}

// audit logs the calls that change nodes or rights.
func (g *Gate) audit(ctx context.Context, req any, info *grpc.UnaryServerInfo, handler grpc.UnaryHandler) (any, error) {
	resp, err := handler(ctx, req)
	answer, ok := resp.(interface{ GetCode() kvpb.Code })
	if needs, _, _ := auth.Method(info.FullMethod); !ok || needs&auth.Operate == 0 || answer.GetCode() == kvpb.Code_NOT_LEADER {
		return resp, err
	}
	if change, ok := req.(*kvpb.AccessRequest); ok {
		if change = auditedAccess(admittedOf(ctx), change); change == nil {
			return resp, err
		}
		req = change
	}
	var who *auth.Proof
	if a := admittedOf(ctx); a != nil {
		who = a.who
	}
	g.Guard.Changed(who, addressOf(ctx), fmt.Sprintf("%s %.4096v", path.Base(info.FullMethod), req), answer.GetCode().String())
	return resp, err
}

// greeter finds out who is at the other end of a new connection. It is gRPC's TransportCredentials
// of a server, with and without TLS. A connection costs little memory until it returns.
type greeter struct{ gate *Gate }

// ServerHandshake implements credentials.TransportCredentials. gRPC bounds its time.
func (g *greeter) ServerHandshake(raw net.Conn) (net.Conn, credentials.AuthInfo, error) {
	conn, tls, err := secure.Begin(raw)
	if err != nil {
		return nil, nil, err
	}
	from, s := connFrom(raw.RemoteAddr()), g.gate.Secure
	switch {
	case !tls && (s == nil || s.Optional):
		from.greeted(connOther)
		return conn, &Caller{Anyone: true, plain: true}, nil
	case !tls:
		from.greeted(connStranger)
		return conn, &Caller{plain: true}, nil
	case s == nil:
		// This is no TLS record, and callers understand it as that.
		_, _ = io.WriteString(raw, "this node does not use TLS\n")
		return nil, nil, errors.New("the caller uses TLS, and this node was started without --tls-dir")
	}
	conn, caller, err := s.Credentials.Answer(conn)
	if err != nil {
		return nil, nil, err
	}
	kind := connOther
	if caller.Stranger != "" {
		kind = connStranger
	}
	from.greeted(kind)
	return conn, &Caller{Caller: caller, CommonAuthInfo: credentials.CommonAuthInfo{SecurityLevel: credentials.PrivacyAndIntegrity}}, nil
}

// ClientHandshake implements credentials.TransportCredentials. Callers use package dial instead.
func (g *greeter) ClientHandshake(context.Context, string, net.Conn) (net.Conn, credentials.AuthInfo, error) {
	return nil, nil, errors.New("grpcio: these credentials are for servers")
}

// Info implements credentials.TransportCredentials.
func (g *greeter) Info() credentials.ProtocolInfo {
	if g.gate.Secure == nil {
		return credentials.ProtocolInfo{SecurityProtocol: "insecure"}
	}
	return credentials.ProtocolInfo{SecurityProtocol: "tls"}
}

// Clone implements credentials.TransportCredentials.
func (g *greeter) Clone() credentials.TransportCredentials { return &greeter{gate: g.gate} }

// OverrideServerName implements credentials.TransportCredentials.
func (g *greeter) OverrideServerName(string) error { return nil }
