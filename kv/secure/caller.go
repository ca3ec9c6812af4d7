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

// RefusedError says why a caller does not talk to whoever is at an address.
type RefusedError struct {
	// Reason names the address, the mistake and what to do.
	Reason string
	// Plain: the other side does not speak TLS.
	Plain bool
}

func (e *RefusedError) Error() string { return e.Reason }

// Call encrypts a new connection to a node at address and checks who answers (SEC-1). node is the
// expected id, 0 if any node of the cluster will do. It closes the connection if it fails; the
// error is a *RefusedError unless the connection broke.
func (c *Credentials) Call(ctx context.Context, raw net.Conn, address string, node uint64) (net.Conn, error) {
	c.Refresh()
	l := c.loaded.Load()
	var refused *RefusedError
	conn := tls.Client(raw, &tls.Config{
		MinVersion: tls.VersionTLS13, NextProtos: protocols,
		// A caller with a token has an empty one.
		GetClientCertificate: func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return &l.certificate, nil },
		// VerifyConnection does all of it: host names do not count.
		InsecureSkipVerify: true,
		VerifyConnection: func(s tls.ConnectionState) error {
			if why := c.objection(l, s.PeerCertificates, address, node); why != "" {
				refused = &RefusedError{Reason: why}
				return refused
			}
			return nil
		},
		DynamicRecordSizingDisabled: true,
	})
	err := conn.HandshakeContext(ctx)
	if err == nil {
		return c.known(l, conn, conn.ConnectionState().PeerCertificates, x509.ExtKeyUsageServerAuth), nil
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

// objection says why a caller does not accept the node at address, or "".
func (c *Credentials) objection(l *loaded, chain []*x509.Certificate, address string, node uint64) string {
	if len(chain) == 0 {
		return address + " has no certificate"
	}
	if why := distrust(chain, l.authorities, c.now(), x509.ExtKeyUsageServerAuth); why != "" {
		return address + " " + why
	}
	is, err := identityOf(chain[0])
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

// distrust says what is wrong with a chain, as the predicate of a sentence, or "".
func distrust(chain []*x509.Certificate, authorities *x509.CertPool, now time.Time, usage x509.ExtKeyUsage) string {
	err := verify(chain, authorities, now, usage)
	if err == nil {
		return ""
	}
	if invalid, ok := errors.AsType[x509.CertificateInvalidError](err); ok {
		switch {
		case invalid.Reason == x509.Expired && now.Before(chain[0].NotBefore):
			return fmt.Sprintf("has a certificate that begins on %s: check the clocks", day(chain[0].NotBefore))
		case invalid.Reason == x509.Expired:
			return fmt.Sprintf("has a certificate that ended on %s: renew it with `holdfast certs create`", day(chain[0].NotAfter))
		case invalid.Reason == x509.IncompatibleUsage && usage == x509.ExtKeyUsageServerAuth:
			return "has a certificate that is not for servers: use one that `holdfast certs create --nodes` made"
		case invalid.Reason == x509.IncompatibleUsage:
			return "has a certificate that is not for callers: use one that `holdfast certs create` made"
		}
	}
	if _, unknown := errors.AsType[x509.UnknownAuthorityError](err); unknown {
		return "has a certificate of an unknown authority: use certificates of one `holdfast certs create`, or add the authority to " + AuthorityFile
	}
	return "has an invalid certificate: " + err.Error()
}

func day(t time.Time) string { return t.UTC().Format(time.DateOnly) }
