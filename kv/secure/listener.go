package secure

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"io"
	"net"
	"runtime"
	"strconv"
	"time"
)

// protocols are offered in each handshake: gRPC runs over HTTP/2.
var protocols = []string{"h2"}

// Caller is who is at the other end of an accepted connection.
type Caller struct {
	Identity
	// Stranger is why the identity is not known: what is wrong with the certificate, and what to do.
	// It is empty if the identity is known.
	Stranger string
	// NoCertificate: it has shown none, and may have a token.
	NoCertificate bool
}

// Answer does the handshake of an accepted connection (SEC-2). Its time is bounded by the deadline
// of raw. It does not close raw if it fails.
func (c *Credentials) Answer(raw net.Conn) (net.Conn, Caller, error) {
	c.computing <- struct{}{}
	defer func() { <-c.computing }()
	if c.loaded.Load().check(time.Now()) != nil {
		c.refreshEarly() // the certificate may have been renewed at the last moment
	}
	l := c.loaded.Load()
	conn := tls.Server(&waiting{Conn: raw, computing: c.computing}, &tls.Config{
		MinVersion: tls.VersionTLS13, NextProtos: protocols, Certificates: []tls.Certificate{l.certificate},
		// Who is refused here would only see a broken connection.
		ClientAuth: tls.RequestClientCert,
		// Tickets would carry an identity past a change of the authorities.
		SessionTicketsDisabled:      true,
		DynamicRecordSizingDisabled: true,
	})
	if err := conn.HandshakeContext(context.Background()); err != nil {
		return nil, Caller{}, err
	}
	conn.NetConn().(*waiting).computing = nil
	chain := conn.ConnectionState().PeerCertificates
	if len(chain) == 0 {
		return conn, Caller{NoCertificate: true, Stranger: "this cluster needs a certificate or a token: set --tls-dir to a directory that `holdfast certs create` made"}, nil
	}
	peer, why := l.authorities.distrust(chain, time.Now(), x509.ExtKeyUsageClientAuth)
	if why != "" {
		c.refreshEarly() // its CA may just have been added
		if c.follow(chain, x509.ExtKeyUsageClientAuth) {
			c.reviewConns()
		}
		if newest := c.loaded.Load(); newest != l {
			l = newest
			peer, why = l.authorities.distrust(chain, time.Now(), x509.ExtKeyUsageClientAuth)
		}
	}
	caller := Caller{Stranger: "this caller " + why}
	if why == "" {
		caller = callerOf(l, chain[0])
	}
	return c.track(l, conn, x509.ExtKeyUsageClientAuth, peer), caller, nil
}

// callerOf returns whom a valid certificate names.
func callerOf(l *loaded, cert *x509.Certificate) Caller {
	is, err := IdentityOf(cert)
	switch {
	case err != nil:
		return Caller{Stranger: err.Error() + ": use one that `holdfast certs create` made"}
	case is.Cluster != l.identity.Cluster:
		return Caller{Stranger: "the certificate is for cluster " + strconv.Quote(is.Cluster) + ", and this is cluster " + strconv.Quote(l.identity.Cluster)}
	}
	return Caller{Identity: is}
}

// handshakesAtOnce is how many handshakes may compute at the same time. The other half of the
// processors is left to the node.
func handshakesAtOnce() int { return max(1, runtime.GOMAXPROCS(0)/2) }

// waiting is a connection during its handshake. While it waits for bytes of the other side, another
// handshake may compute (SEC-5).
type waiting struct {
	net.Conn
	// computing is nil after the handshake.
	computing chan struct{}
}

// Read implements net.Conn.
func (w *waiting) Read(b []byte) (int, error) {
	if w.computing == nil {
		return w.Conn.Read(b)
	}
	<-w.computing
	n, err := w.Conn.Read(b)
	w.computing <- struct{}{}
	return n, err
}

// ErrNotTLS: the caller does not begin a TLS handshake.
var ErrNotTLS = errors.New("not a TLS handshake")

// Begin waits for the first byte of an accepted connection, and reports whether it begins a TLS
// handshake. The connection that it returns still has that byte.
func Begin(raw net.Conn) (conn net.Conn, encrypted bool, err error) {
	first := make([]byte, 1)
	if _, err := io.ReadFull(raw, first); err != nil {
		return nil, false, err
	}
	return &begun{raw, first}, first[0] == 22, nil
}

// begun is a connection whose first byte was read already.
type begun struct {
	net.Conn
	first []byte
}

// Read implements net.Conn.
func (b *begun) Read(p []byte) (int, error) {
	if len(b.first) == 0 || len(p) == 0 {
		return b.Conn.Read(p)
	}
	n := copy(p, b.first)
	b.first = b.first[n:]
	return n, nil
}
