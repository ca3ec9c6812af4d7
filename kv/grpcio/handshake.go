package grpcio

import (
	"context"
	"errors"
	"io"
	"net"

	"google.golang.org/grpc/credentials"
	grpcpeer "google.golang.org/grpc/peer"

	"github.com/holdfastdb/holdfast/kv/auth"
	"github.com/holdfastdb/holdfast/kv/grpcio/dial"
	"github.com/holdfastdb/holdfast/kv/secure"
)

// clientInfo describes the client of an incoming connection. It is the connection's
// credentials.AuthInfo.
type clientInfo struct {
	credentials.CommonAuthInfo
	certificate secure.Client
	// trusted is set if the client does not have to authenticate, because the node is insecure or
	// TLS is optional.
	trusted bool
	// plaintext is set if the connection does not use TLS.
	plaintext bool
	// listener is PortClient.Listener.
	listener int
}

// AuthType implements credentials.AuthInfo.
func (*clientInfo) AuthType() string { return "holdfast" }

// clientOf returns the client of a call.
func clientOf(ctx context.Context) *clientInfo {
	if p, ok := grpcpeer.FromContext(ctx); ok {
		if c, ok := p.AuthInfo.(*clientInfo); ok {
			return c
		}
	}
	return &clientInfo{trusted: true}
}

// mayBeNode reports whether the client is a node, or does not have to prove that it is.
func (c *clientInfo) mayBeNode() bool { return c.trusted || c.certificate.Role == secure.Node }

// authorizeNode returns an error if the client may not act as a node.
func (c *clientInfo) authorizeNode(node uint64) error {
	if c.trusted {
		return nil
	}
	return auth.CheckNodeID(c.certificate.Identity, node)
}

// handshaker identifies the client of each new connection, with or without TLS. It implements the
// server side of credentials.TransportCredentials. A connection takes little memory until its
// handshake has finished.
type handshaker struct {
	// secure is nil if the node is insecure.
	secure *dial.Secure
	// protocols are offered in a TLS handshake. nil stands for gRPC alone.
	protocols []string
}

// ServerHandshake implements credentials.TransportCredentials. gRPC bounds its duration.
func (h *handshaker) ServerHandshake(raw net.Conn) (net.Conn, credentials.AuthInfo, error) {
	conn, tls, err := secure.DetectTLS(raw)
	if err != nil {
		return nil, nil, err
	}
	from := connFrom(raw.RemoteAddr())
	switch {
	case !tls && (h.secure == nil || h.secure.Optional):
		from.handshakeDone(connOther)
		return conn, &clientInfo{trusted: true, plaintext: true}, nil
	case !tls:
		from.handshakeDone(connUnauthenticated)
		return conn, &clientInfo{plaintext: true}, nil
	case h.secure == nil:
		// This is not a TLS record, from which clients conclude that the node is insecure.
		_, _ = io.WriteString(raw, "this node does not use TLS\n")
		return nil, nil, errors.New("the client uses TLS, but this node was started without --tls-dir")
	}
	conn, certificate, err := h.secure.Credentials.ServerHandshakeFor(h.protocols, conn)
	if err != nil {
		return nil, nil, err
	}
	kind := connOther
	if certificate.Problem != "" {
		kind = connUnauthenticated
	}
	if from != nil {
		from.awaitsPreface.Store(true)
	}
	from.handshakeDone(kind)
	return conn, &clientInfo{certificate: certificate, CommonAuthInfo: credentials.CommonAuthInfo{SecurityLevel: credentials.PrivacyAndIntegrity}}, nil
}

// ClientHandshake implements credentials.TransportCredentials. Clients use package dial instead.
func (h *handshaker) ClientHandshake(context.Context, string, net.Conn) (net.Conn, credentials.AuthInfo, error) {
	return nil, nil, errors.New("grpcio: these credentials are for servers")
}

// Info implements credentials.TransportCredentials.
func (h *handshaker) Info() credentials.ProtocolInfo {
	if h.secure == nil {
		return credentials.ProtocolInfo{SecurityProtocol: "insecure"}
	}
	return credentials.ProtocolInfo{SecurityProtocol: "tls"}
}

// Clone implements credentials.TransportCredentials.
func (h *handshaker) Clone() credentials.TransportCredentials { return &handshaker{secure: h.secure} }

// OverrideServerName implements credentials.TransportCredentials.
func (h *handshaker) OverrideServerName(string) error { return nil }
