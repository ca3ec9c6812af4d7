package driver

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"path/filepath"
	"slices"
	"sync/atomic"

	"github.com/holdfastdb/holdfast/internal/bounded"
)

// maxPEM bounds the size of a file with certificates or a key.
const maxPEM = 4 << 20

// TLS is the setting tls of a driver. A nil *TLS means no TLS. The files are in PEM format, and
// relative paths are relative to Env.Dir.
type TLS struct {
	// CA is the file with the certificates that verify the servers. By default, the system's
	// certificates do. A test file may abbreviate the whole setting to this field, so "true" also
	// selects the system's certificates, and "false" turns TLS off.
	CA string `yaml:"ca"`
	// Cert and Key are the files with the client's certificate and its private key.
	Cert string `yaml:"cert"`
	Key  string `yaml:"key"`
	// ServerName is the name that the certificate of each server must have. The default is the host
	// of the address that the client connects to.
	ServerName string `yaml:"server-name"`
	// Insecure accepts any certificate of a server.
	Insecure bool `yaml:"insecure"`
}

// Validate returns a *SettingError if the settings contradict each other. It does not read the
// files, since the commands of a test may create them.
func (t *TLS) Validate() error {
	var err error
	switch {
	case t == nil:
	case t.Cert != "" && t.Key == "":
		err = Settingf("cert", "cert needs the setting key: the file with the certificate's private key")
	case t.Key != "" && t.Cert == "":
		err = Settingf("key", "key needs the setting cert: the file with the client's certificate")
	case t.Insecure && t.CA != "":
		err = Settingf("insecure", "insecure turns off the verification that ca is for: remove one of them")
	}
	return Within(err, "tls")
}

// Dialer reads the files, and returns a replacement for env.Dial that also performs the handshake.
// It offers the given application protocols, such as "h2". Call it once for each client.
//
// The error for a failed handshake says that the request was not sent (DRIVER-5). In TLS 1.3, a
// server rejects a client's certificate only after the client has finished its side of the
// handshake, so the first Read or Write of a connection may also return such an error.
func (t *TLS) Dialer(env Env, protocols ...string) (func(ctx context.Context, address string) (net.Conn, error), error) {
	if t == nil || *t == (TLS{CA: "false"}) {
		return env.Dial, nil
	}
	config, err := t.load(env.Dir)
	if err != nil {
		return nil, err
	}
	config.NextProtos = protocols
	return (&tlsDialer{plain: env.Dial, config: config}).dial, nil
}

func (t *TLS) load(dir string) (*tls.Config, error) {
	read := func(setting, path string) ([]byte, error) {
		if !filepath.IsAbs(path) {
			path = filepath.Join(dir, path)
		}
		data, err := bounded.ReadFile(path, maxPEM)
		if err != nil {
			return nil, fmt.Errorf("tls.%s: %w", setting, err)
		}
		return data, nil
	}
	config := &tls.Config{ServerName: t.ServerName, InsecureSkipVerify: t.Insecure}
	if t.CA != "" && t.CA != "true" {
		data, err := read("ca", t.CA)
		if err != nil {
			return nil, err
		}
		if config.RootCAs = x509.NewCertPool(); !config.RootCAs.AppendCertsFromPEM(data) {
			return nil, fmt.Errorf("tls.ca: %s has no certificate in PEM format", t.CA)
		}
	}
	if t.Cert == "" {
		return config, nil
	}
	cert, certErr := read("cert", t.Cert)
	key, keyErr := read("key", t.Key)
	if err := errors.Join(certErr, keyErr); err != nil {
		return nil, err
	}
	pair, err := tls.X509KeyPair(cert, key)
	if err != nil {
		return nil, fmt.Errorf("tls.cert and tls.key: %s and %s are not a certificate and its key: %w", t.Cert, t.Key, err)
	}
	// Config.Certificates would withhold a certificate whose issuer the server does not list, and
	// the server would then report it as missing instead of wrong.
	config.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return &pair, nil }
	return config, nil
}

// tlsDialer opens the connections of one client.
type tlsDialer struct {
	plain  func(context.Context, string) (net.Conn, error)
	config *tls.Config
	// proven is set once any server has sent data, which shows that the settings work.
	proven atomic.Bool
}

func (d *tlsDialer) dial(ctx context.Context, address string) (net.Conn, error) {
	socket, err := d.plain(ctx, address)
	if err != nil {
		return nil, err
	}
	config := d.config.Clone()
	if config.ServerName == "" {
		config.ServerName, _, _ = net.SplitHostPort(address)
	}
	secure := tls.Client(socket, config)
	if err := secure.HandshakeContext(ctx); err != nil {
		socket.Close()
		return nil, d.handshakeError(address, err)
	}
	return &tlsConn{Conn: secure, socket: socket, dialer: d, address: address}, nil
}

// handshakeError implements DRIVER-5.
func (d *tlsDialer) handshakeError(address string, cause error) error {
	err := fmt.Errorf("the TLS handshake with %s failed: %w", address, cause)
	if advice := tlsAdvice(cause); advice != "" && !d.proven.Load() {
		err = Fatalf("%w (%s)", err, advice)
	}
	return Failed(err, NotSent)
}

// tlsAdvice returns the cure for an error that wrong settings cause, and "" for any other error.
func tlsAdvice(err error) string {
	if _, ok := errors.AsType[x509.HostnameError](err); ok {
		return "set tls.server-name to a name in the server's certificate"
	}
	if _, ok := errors.AsType[*tls.CertificateVerificationError](err); ok {
		return "check tls.ca, or set tls.insecure to skip the verification"
	}
	if _, ok := errors.AsType[tls.RecordHeaderError](err); ok {
		return "does this port use TLS?"
	}
	if rejectsCertificate(err) {
		return "check tls.cert and tls.key"
	}
	return ""
}

// certificateAlerts are the alerts of RFC 8446 that concern a certificate: it is bad, unsupported,
// revoked, expired, unknown, from an unknown CA, or required.
var certificateAlerts = []tls.AlertError{42, 43, 44, 45, 46, 48, 116}

// rejectsCertificate reports whether err is an alert of the server about the client's certificate.
// The package tls does not export the type of the alerts that it receives, but prints them like an
// AlertError.
func rejectsCertificate(err error) bool {
	e, ok := errors.AsType[*net.OpError](err)
	if !ok || e.Op != "remote error" {
		return false
	}
	return slices.ContainsFunc(certificateAlerts, func(alert tls.AlertError) bool { return e.Err.Error() == alert.Error() })
}

// tlsConn is a TLS connection on which the server may still reject the handshake.
type tlsConn struct {
	net.Conn
	socket  net.Conn
	dialer  *tlsDialer
	address string
	// accepted is set once the server has sent data.
	accepted atomic.Bool
}

func (c *tlsConn) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	if n > 0 {
		c.accepted.Store(true)
		c.dialer.proven.Store(true)
	}
	if !c.accepted.Load() && rejectsCertificate(err) {
		err = c.dialer.handshakeError(c.address, err)
	}
	return n, err
}

func (c *tlsConn) Write(b []byte) (int, error) {
	n, err := c.Conn.Write(b)
	if err != nil && !c.accepted.Load() {
		// The connection is broken, but an alert with the reason may be waiting to be read.
		if _, reason := c.Read(make([]byte, 1)); rejectsCertificate(reason) {
			err = reason
		}
	}
	return n, err
}

// Close sends no closing alert, since that write could block while the client is paused (DRIVER-4).
func (c *tlsConn) Close() error { return c.socket.Close() }
