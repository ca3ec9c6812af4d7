package drivertest

import (
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"io"
	"net"
	"os"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/attack/driver"
)

// certificate creates a self-signed certificate for a host, in the files NAME.pem and NAME.key.
func certificate(t *testing.T, dir, name, host string) tls.Certificate {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	require.NoError(t, err)
	template := &x509.Certificate{
		Subject: pkix.Name{CommonName: name}, DNSNames: []string{host},
		NotBefore: time.Unix(0, 0), NotAfter: time.Date(9999, 1, 1, 0, 0, 0, 0, time.UTC),
	}
	certDER, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	require.NoError(t, err)
	keyDER, err := x509.MarshalPKCS8PrivateKey(key)
	require.NoError(t, err)
	certPEM := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: certDER})
	keyPEM := pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: keyDER})
	require.NoError(t, os.WriteFile(filepath.Join(dir, name+".pem"), certPEM, 0o600))
	require.NoError(t, os.WriteFile(filepath.Join(dir, name+".key"), keyPEM, 0o600))
	pair, err := tls.X509KeyPair(certPEM, keyPEM)
	require.NoError(t, err)
	return pair
}

// proxy returns a server that passes each connection to a function, and then closes it.
func proxy(t *testing.T, serve func(net.Conn)) Server {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	var workers sync.WaitGroup
	workers.Go(func() {
		for conn, err := l.Accept(); err == nil; conn, err = l.Accept() {
			workers.Go(func() {
				defer conn.Close()
				serve(conn)
				// Closing a socket with unread data could discard what has just been written.
				_, _ = io.Copy(io.Discard, conn)
			})
		}
	})
	t.Cleanup(func() {
		l.Close()
		workers.Wait()
	})
	return Listening(l)
}

// behindTLS returns a server that terminates TLS in front of another one.
func behindTLS(t *testing.T, config *tls.Config, plain Server) Server {
	return proxy(t, func(conn net.Conn) {
		front := tls.Server(conn, config)
		if front.Handshake() != nil {
			return
		}
		back, err := plain(context.Background())
		if err != nil {
			return
		}
		defer back.Close()
		go func() { _, _ = io.Copy(front, back) }()
		_, _ = io.Copy(back, front)
	})
}

// TLS checks the setting tls of a driver, with a server that accepts Write (DRIVER-5).
func TLS(t *testing.T, plain Server, newDriver func(*driver.TLS) driver.Driver) {
	dir := t.TempDir()
	config := &tls.Config{Certificates: []tls.Certificate{certificate(t, dir, "server", "node1.test")}}
	mutual := config.Clone()
	mutual.ClientAuth, mutual.ClientCAs = tls.RequireAndVerifyClientCert, x509.NewCertPool()
	mutual.ClientCAs.AddCert(certificate(t, dir, "client", "client.test").Leaf)
	other := &tls.Config{Certificates: []tls.Certificate{certificate(t, dir, "other", "other.test")}}
	anyClient, knownClients, stranger := behindTLS(t, config, plain), behindTLS(t, mutual, plain), behindTLS(t, other, plain)
	notTLS := proxy(t, func(conn net.Conn) { _, _ = io.WriteString(conn, "this is not TLS\n") })
	hangsUp := proxy(t, func(conn net.Conn) { conn.Close() })
	env := func(server Server) driver.Env {
		env := Env(server)
		env.Dir = dir
		return env
	}
	for _, c := range []struct {
		server        Server
		settings      driver.TLS
		outcome, text string
	}{
		{anyClient, driver.TLS{CA: "server.pem"}, "ok", ""},
		{anyClient, driver.TLS{CA: filepath.Join(dir, "server.pem")}, "ok", ""},
		{knownClients, driver.TLS{CA: "server.pem", Cert: "client.pem", Key: "client.key"}, "ok", ""},
		{stranger, driver.TLS{CA: "other.pem", ServerName: "other.test"}, "ok", ""},
		{stranger, driver.TLS{Insecure: true}, "ok", ""},
		{plain, driver.TLS{CA: "false"}, "ok", ""},
		{anyClient, driver.TLS{CA: "true"}, "fatal", "check tls.ca"},
		{anyClient, driver.TLS{CA: "other.pem"}, "fatal", "check tls.ca"},
		{stranger, driver.TLS{CA: "other.pem"}, "fatal", "set tls.server-name"},
		{knownClients, driver.TLS{CA: "server.pem"}, "fatal", "check tls.cert"},
		{knownClients, driver.TLS{CA: "server.pem", Cert: "other.pem", Key: "other.key"}, "fatal", "check tls.cert"},
		{notTLS, driver.TLS{Insecure: true}, "fatal", "does this port use TLS?"},
		{hangsUp, driver.TLS{Insecure: true}, "failed", "TLS handshake"},
	} {
		if client := Open(t, newDriver(&c.settings), env(c.server)); c.outcome == "ok" {
			client.Must(Write)
		} else {
			client.Expect(Write, c.outcome, c.text)
		}
	}

	for text, settings := range map[string]driver.TLS{
		"tls.ca: open " + filepath.Join(dir, "absent"):  {CA: "absent"},
		"tls.key: open " + filepath.Join(dir, "absent"): {Cert: "client.pem", Key: "absent"},
		"server.key has no certificate":                 {CA: "server.key"},
		"are not a certificate and its key":             {Cert: "client.pem", Key: "other.key"},
		"cert needs the setting key":                    {Cert: "client.pem"},
		"key needs the setting cert":                    {Key: "client.key"},
		"remove one of them":                            {CA: "server.pem", Insecure: true},
	} {
		_, err := newDriver(&settings).Open(t.Context(), env(anyClient))
		require.ErrorContains(t, err, text)
	}

	// Once the settings have worked, a rejected handshake only fails the operation.
	for _, later := range []Server{stranger, knownClients} {
		var first net.Conn
		redialed := false
		client := Open(t, newDriver(&driver.TLS{CA: "server.pem"}), env(func(ctx context.Context) (_ net.Conn, err error) {
			if first != nil {
				redialed = true
				return later(ctx)
			}
			first, err = anyClient(ctx)
			return first, err
		}))
		client.Must(Write)
		first.Close()
		// A client may need several operations to notice that its connection is closed.
		for !redialed {
			_, _ = client.Try(Write)
		}
		client.Expect(Write, "failed", "TLS handshake")
	}
}
