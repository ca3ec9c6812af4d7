package secure

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"time"
)

// RefusedError means that a client does not accept the server at an address.
type RefusedError struct {
	// Reason names the address, the problem and what to do.
	Reason string
	// Plain is set if the server does not speak TLS.
	Plain bool
}

func (e *RefusedError) Error() string { return e.Reason }

// ClientHandshake encrypts a new connection to the node at address, and authenticates the node
// (SEC-1). node is the expected ID, or 0 for any node of the cluster. If it fails, it closes the
// connection, and the error is a *RefusedError unless the connection broke.
func (c *Credentials) ClientHandshake(ctx context.Context, raw net.Conn, address string, node uint64) (net.Conn, error) {
	c.Refresh()
	l := c.loaded.Load()
	var refused *RefusedError
	var peer Validity
	conn := tls.Client(raw, &tls.Config{
		MinVersion: tls.VersionTLS13, NextProtos: protocols,
		// The certificate is empty for a client with a token.
		GetClientCertificate: func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return &l.certificate, nil },
		// VerifyConnection does all the verification, and ignores host names.
		InsecureSkipVerify: true,
		VerifyConnection: func(s tls.ConnectionState) error {
			var why string
			peer, why = c.checkNode(l, s.PeerCertificates, address, node)
			if why != "" && c.follow(s.PeerCertificates, x509.ExtKeyUsageServerAuth) {
				l = c.loaded.Load() // the client certificate is sent after this check
				c.reviewConns()
				peer, why = c.checkNode(l, s.PeerCertificates, address, node)
			}
			if why != "" {
				refused = &RefusedError{Reason: why}
				return refused
			}
			return nil
		},
		DynamicRecordSizingDisabled: true,
	})
	err := conn.HandshakeContext(ctx)
	if err == nil {
		return c.track(l, conn, x509.ExtKeyUsageServerAuth, peer), nil
	}
	_ = raw.Close() // the handshake has failed already
	if _, plain := errors.AsType[tls.RecordHeaderError](err); plain {
		return nil, &RefusedError{Plain: true, Reason: address + " does not speak TLS: start that node with --tls-dir, or connect without"}
	}
	if refused != nil {
		return nil, refused
	}
	return nil, err
}

// checkNode returns the validity of the chain of the node at address, or why it is rejected.
func (c *Credentials) checkNode(l *loaded, chain []*x509.Certificate, address string, node uint64) (Validity, string) {
	if len(chain) == 0 {
		return Validity{}, address + " has no certificate"
	}
	v, why := l.cas.verifyPeer(chain, time.Now(), x509.ExtKeyUsageServerAuth)
	if why != "" {
		return v, address + " " + why
	}
	return v, c.checkNodeIdentity(l, chain[0], address, node)
}

// checkNodeIdentity returns the problem if a valid certificate does not name the expected node, and
// otherwise "".
func (c *Credentials) checkNodeIdentity(l *loaded, cert *x509.Certificate, address string, node uint64) string {
	is, err := IdentityOf(cert)
	switch {
	case err != nil:
		return fmt.Sprintf("%s has a certificate that names no node: %v", address, err)
	case is.Role != Node:
		return fmt.Sprintf("%s has the certificate of %s, not of a node: start it with the --tls-dir of its node", address, is)
	case is.Cluster != l.identity.Cluster && c.tokenFile != "":
		return fmt.Sprintf("%s belongs to cluster %q, and the token in %s to cluster %q", address, is.Cluster, c.tokenFile, l.identity.Cluster)
	case is.Cluster != l.identity.Cluster:
		return fmt.Sprintf("%s belongs to cluster %q, and the certificate in %s to cluster %q: use the certificates of one cluster",
			address, is.Cluster, c.dir, l.identity.Cluster)
	case node != 0 && is.NodeID() != node:
		return fmt.Sprintf("%s has the certificate of node %d, not of node %d: check the addresses in --peers", address, is.NodeID(), node)
	}
	return ""
}
