package secure

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"io"
	"net"
	"runtime"
	"strconv"
	"time"

	"github.com/holdfastdb/holdfast/internal/semaphore"
)

// protocols are offered in each handshake: gRPC runs over HTTP/2.
var protocols = []string{"h2"}

// cipherSuites are those of TLS 1.2 that HTTP/2 allows.
var cipherSuites = []uint16{
	tls.TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256, tls.TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384, tls.TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305_SHA256,
	tls.TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256, tls.TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384, tls.TLS_ECDHE_RSA_WITH_CHACHA20_POLY1305_SHA256,
}

// Client describes the other end of an accepted connection.
type Client struct {
	Identity
	// Problem says what is wrong with the client's certificate, and what to do. It is empty if the
	// client is authenticated, and only then is Identity valid.
	Problem string
	// NoCertificate is set if the client presented no certificate. It may still have a token.
	NoCertificate bool
	// CommonName takes the place of Identity if the credentials are from LoadForeign.
	CommonName string
}

// ServerHandshake performs the TLS handshake of an accepted connection (SEC-2). The deadline of raw
// bounds its duration. It does not close raw if it fails.
func (c *Credentials) ServerHandshake(raw net.Conn) (net.Conn, Client, error) {
	return c.ServerHandshakeFor(nil, raw)
}

// ServerHandshakeFor is like ServerHandshake, for a port that serves the given application
// protocols, in the order of its preference. nil stands for gRPC alone.
func (c *Credentials) ServerHandshakeFor(offered []string, raw net.Conn) (net.Conn, Client, error) {
	// Only the ports of keyspaces name their protocols. Some of etcd's clients have no TLS 1.3.
	minVersion := uint16(tls.VersionTLS12)
	if offered == nil {
		minVersion = tls.VersionTLS13
		offered = protocols
	}
	c.handshakeSlots <- struct{}{}
	defer c.handshakeSlots.Release()
	if c.loaded.Load().check(time.Now()) != nil {
		c.refreshEarly() // the certificate may have been renewed at the last moment
	}
	l := c.loaded.Load()
	conn := tls.Server(&handshakeConn{Conn: raw, handshakeSlots: c.handshakeSlots}, &tls.Config{
		MinVersion: minVersion, CipherSuites: cipherSuites, NextProtos: offered, Certificates: []tls.Certificate{l.certificate},
		// The certificate is verified afterwards, because a client that is rejected during the
		// handshake only sees a broken connection.
		ClientAuth: tls.RequestClientCert,
		// Session tickets would let an identity outlive a change of the trusted CAs.
		SessionTicketsDisabled:      true,
		DynamicRecordSizingDisabled: true,
	})
	if err := conn.HandshakeContext(context.Background()); err != nil {
		return nil, Client{}, err
	}
	conn.NetConn().(*handshakeConn).handshakeSlots = nil
	chain := conn.ConnectionState().PeerCertificates
	if len(chain) == 0 && c.foreign {
		return conn, Client{NoCertificate: true, Problem: "this port needs a client certificate from a CA in its --etcd-tls-dir"}, nil
	}
	if len(chain) == 0 {
		return conn, Client{NoCertificate: true, Problem: "this cluster needs a certificate or a token: set --tls-dir to a directory that `holdfast certs create` made"}, nil
	}
	peer, why := l.cas.verifyPeer(chain, time.Now(), x509.ExtKeyUsageClientAuth)
	if why != "" {
		c.refreshEarly() // its CA may just have been added
		if c.follow(chain, x509.ExtKeyUsageClientAuth) {
			c.reviewConns()
		}
		if newest := c.loaded.Load(); newest != l {
			l = newest
			peer, why = l.cas.verifyPeer(chain, time.Now(), x509.ExtKeyUsageClientAuth)
		}
	}
	client := Client{Problem: "this caller " + why}
	if c.foreign {
		client = foreignClient(l, chain, why == "")
	} else if why == "" {
		client = clientOf(l, chain[0])
	}
	return c.track(l, conn, x509.ExtKeyUsageClientAuth, peer), client, nil
}

// clientOf returns the client that a valid certificate identifies.
func clientOf(l *loaded, cert *x509.Certificate) Client {
	is, err := IdentityOf(cert)
	switch {
	case err != nil:
		return Client{Problem: err.Error() + ": use one that `holdfast certs create` made"}
	case is.Cluster != l.identity.Cluster:
		return Client{Problem: "the certificate is for cluster " + strconv.Quote(is.Cluster) + ", and this is cluster " + strconv.Quote(l.identity.Cluster)}
	}
	return Client{Identity: is}
}

// maxConcurrentHandshakes returns how many handshakes may use a CPU at the same time. The other
// half of the CPUs is left to the node. A limit for each address would not do, because all clients
// behind a gateway share one.
func maxConcurrentHandshakes() int { return max(1, runtime.GOMAXPROCS(0)/2) }

// handshakeConn is a connection during its handshake. While it waits for input, it gives its slot
// to another handshake (SEC-5).
type handshakeConn struct {
	net.Conn
	// handshakeSlots is nil after the handshake.
	handshakeSlots semaphore.Semaphore
}

// Read implements net.Conn.
func (w *handshakeConn) Read(b []byte) (int, error) {
	if w.handshakeSlots == nil {
		return w.Conn.Read(b)
	}
	w.handshakeSlots.Release()
	n, err := w.Conn.Read(b)
	w.handshakeSlots <- struct{}{}
	return n, err
}

// DetectTLS waits for the first byte of an accepted connection, and reports whether it begins a TLS
// handshake. The connection that it returns still has that byte.
func DetectTLS(raw net.Conn) (conn net.Conn, encrypted bool, err error) {
	first := make([]byte, 1)
	if _, err := io.ReadFull(raw, first); err != nil {
		return nil, false, err
	}
	return &peekedConn{raw, first}, first[0] == 22, nil
}

// peekedConn is a connection whose first byte has already been read.
type peekedConn struct {
	net.Conn
	first []byte
}

// Read implements net.Conn.
func (b *peekedConn) Read(p []byte) (int, error) {
	if len(b.first) == 0 || len(p) == 0 {
		return b.Conn.Read(p)
	}
	n := copy(p, b.first)
	b.first = b.first[n:]
	return n, nil
}
