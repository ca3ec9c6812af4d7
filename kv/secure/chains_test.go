package secure

import (
	"crypto"
	"crypto/ecdsa"
	"crypto/ed25519"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/rsa"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"io"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

// The tests of this file and of reload_test.go run on the virtual clock of testing/synctest.

const (
	day  = 24 * time.Hour
	year = 365 * day
)

// issued is a certificate as other tools make it: its lifetime is independent of its CA's.
type issued struct {
	cert   *x509.Certificate
	key    crypto.Signer
	parent *issued
}

// sign issues a certificate that is valid from now+from until now+until. A nil parent makes a root.
func sign(t *testing.T, parent *issued, from, until time.Duration, key crypto.Signer, change func(*x509.Certificate)) *issued {
	if key == nil {
		key, _, _ = newKey()
	}
	cert := template(time.Now(), until)
	cert.NotBefore = time.Now().Add(from)
	change(cert)
	signer := &issued{cert: cert, key: key}
	if parent != nil {
		signer = parent
	}
	der, err := x509.CreateCertificate(rand.Reader, cert, signer.cert, key.Public(), signer.key)
	require.NoError(t, err)
	cert, err = x509.ParseCertificate(der)
	require.NoError(t, err)
	return &issued{cert, key, parent}
}

func asCA(name string) func(*x509.Certificate) {
	return func(c *x509.Certificate) { c.Subject, c.IsCA = pkix.Name{CommonName: name}, true }
}

func as(role Role, name string, usages ...x509.ExtKeyUsage) func(*x509.Certificate) {
	return func(c *x509.Certificate) {
		c.URIs, c.ExtKeyUsage = append(c.URIs, Identity{"mine", role, name}.URI()), usages
	}
}

func rootCA(t *testing.T, name string, until time.Duration) *issued {
	return sign(t, nil, -year, until, nil, asCA(name))
}

func (i *issued) node(t *testing.T, until time.Duration) *issued {
	return sign(t, i, -day, until, nil, as(Node, "1"))
}

func (i *issued) user(t *testing.T, until time.Duration) *issued {
	return sign(t, i, -day, until, nil, as(User, "app"))
}

func (i *issued) keyPEM(t *testing.T) []byte {
	der, err := x509.MarshalPKCS8PrivateKey(i.key)
	require.NoError(t, err)
	return pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: der})
}

func bundleOf(cas ...*issued) (data []byte) {
	for _, ca := range cas {
		data = append(data, EncodeCertificates(ca.cert)...)
	}
	return data
}

// install writes the certificate with its intermediate CAs, its key, and the trusted CAs.
func (i *issued) install(t *testing.T, dir string, trusted ...*issued) {
	var chain []byte
	for x := i; x.parent != nil; x = x.parent {
		chain = append(chain, EncodeCertificates(x.cert)...)
	}
	writeFiles(t, dir, bundleOf(trusted...), chain, i.keyPEM(t))
}

func (i *issued) load(t *testing.T, trusted ...*issued) *Credentials {
	dir := t.TempDir()
	i.install(t, dir, trusted...)
	c, err := Load(dir, slog.New(slog.DiscardHandler))
	require.NoError(t, err)
	return c
}

// link is a connection in memory, with what both sides learned in the handshake.
type link struct {
	met
	closed chan struct{}
}

func connect(t *testing.T, client, node *Credentials) *link {
	// Two pipes with a copy in between give the connection a buffer, as TCP has.
	clientEnd, a := net.Pipe()
	b, nodeEnd := net.Pipe()
	for _, pair := range [][2]net.Conn{{a, b}, {b, a}} {
		go func() {
			_, _ = io.Copy(pair[0], pair[1])
			_ = pair[0].Close()
		}()
	}
	l, answered := &link{closed: make(chan struct{})}, make(chan struct{})
	serve := func(conn net.Conn) {
		_, _ = io.Copy(io.Discard, conn)
		_ = conn.Close()
	}
	go func() {
		defer close(l.closed)
		var err error
		l.answered, l.client, err = node.ServerHandshake(nodeEnd)
		close(answered)
		if err != nil {
			serve(nodeEnd)
		} else {
			serve(l.answered)
		}
	}()
	if l.called, l.callErr = client.ClientHandshake(t.Context(), clientEnd, "node", 0); l.callErr == nil {
		go serve(l.called)
	}
	<-answered
	t.Cleanup(func() {
		_ = clientEnd.Close()
		synctest.Wait()
	})
	return l
}

// works connects, and requires that both sides accept each other.
func works(t *testing.T, client, node *Credentials) *link {
	t.Helper()
	l := connect(t, client, node)
	require.NoError(t, l.callErr)
	require.Empty(t, l.client.Problem)
	return l
}

// openAfter reports whether the connection is still open after some time.
func (l *link) openAfter(d time.Duration) bool {
	time.Sleep(d)
	synctest.Wait()
	select {
	case <-l.closed:
		return false
	default:
		return true
	}
}

// SEC-6: a certificate works while its whole chain is valid, and Expires is the end of that time.
func TestCertificatesExpireWithTheirChain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		root, expired := rootCA(t, "root", 300*day), rootCA(t, "expired", -day)
		intermediate := sign(t, root, -year, 100*day, nil, asCA("intermediate"))
		lasting := sign(t, root, -year, 2*year, nil, asCA("lasting"))
		// The same name and key as root, as after a renewal of the CA certificate.
		earlier, later := sign(t, nil, -year, -day, root.key, asCA("root")), sign(t, nil, -time.Hour, 2*year, root.key, asCA("root"))
		for name, x := range map[string]struct {
			leaf    *issued
			trusted []*issued
			expires *issued
		}{
			"outlives its CA":              {root.node(t, year), []*issued{root}, root},
			"outlives its intermediate CA": {intermediate.node(t, year), []*issued{root}, intermediate},
			"intermediate outlives root":   {lasting.node(t, year), []*issued{root}, root},
			"intermediate is trusted":      {intermediate.node(t, year), []*issued{intermediate}, intermediate},
			"expired members in a bundle":  {root.node(t, year), []*issued{expired, earlier, root}, root},
			"renewed CA":                   {root.node(t, 3*year), []*issued{root, later, earlier}, later},
		} {
			node := x.leaf.load(t, x.trusted...)
			require.Equal(t, x.expires.cert.NotAfter, node.Expires(), name)
			require.True(t, x.expires.cert.Equal(node.Validity().LimitedBy), name)
			works(t, node, node)
		}
		short := root.node(t, day)
		require.Equal(t, Validity{From: short.cert.NotBefore, Until: short.cert.NotAfter, Root: root.cert}, short.load(t, root).Validity())

		// It can be shown, and the error blames the CA.
		orphan := sign(t, expired, -2*day, year, nil, as(User, "app")).load(t, expired, root)
		require.ErrorContains(t, orphan.Validity().Check(time.Now()), "its CA (CN=expired) expired on 1999-12-31")
		require.Contains(t, connect(t, orphan, short.load(t, root, expired)).client.Problem, "whose CA (CN=expired) expired on 1999-12-31")
	})
}

// All common kinds of keys work, in the encodings that openssl and cert-manager write.
func TestKeysOfOtherToolsWork(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		rsaKey, err := rsa.GenerateKey(rand.Reader, 2048)
		require.NoError(t, err)
		ecKey, err := ecdsa.GenerateKey(elliptic.P384(), rand.Reader)
		require.NoError(t, err)
		_, edKey, err := ed25519.GenerateKey(rand.Reader)
		require.NoError(t, err)
		sec1, err := x509.MarshalECPrivateKey(ecKey)
		require.NoError(t, err)
		block := func(kind string, der []byte) []byte { return pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: der}) }
		for _, x := range []struct {
			key     crypto.Signer
			encoded []byte
		}{
			{rsaKey, block("RSA PRIVATE KEY", x509.MarshalPKCS1PrivateKey(rsaKey))},
			{ecKey, slices.Concat(block("EC PARAMETERS", []byte{6, 5, 43, 129, 4, 0, 34}), block("EC PRIVATE KEY", sec1))},
			{edKey, (&issued{key: edKey}).keyPEM(t)},
		} {
			dir, root := t.TempDir(), sign(t, nil, -day, year, x.key, asCA("root"))
			leaf := sign(t, root, -day, year, x.key, as(Node, "1"))
			// A byte order mark, and files that were concatenated without a final newline.
			first := bundleOf(rootCA(t, "other", year))
			writeFiles(t, dir, slices.Concat([]byte("\ufeff"), first[:len(first)-1], bundleOf(root)), bundleOf(leaf, root), x.encoded)
			node, err := Load(dir, nil)
			require.NoError(t, err)
			require.Len(t, node.TrustedCAs().Certificates, 2)
			works(t, node, node)
		}
	})
}

// Files that are far too large, or are not regular files, are rejected without being read whole.
func TestFilesAreBounded(t *testing.T) {
	root := rootCA(t, "root", year)
	for _, name := range []string{CAFile, CertificateFile, KeyFile} {
		dir := t.TempDir()
		root.node(t, year).install(t, dir, root)
		path := filepath.Join(dir, name)
		require.NoError(t, os.Truncate(path, 2*maxFileBytes))
		_, err := Load(dir, nil)
		require.ErrorContains(t, err, name+" is larger than 1 MiB")
		require.NoError(t, os.Remove(path))
		require.NoError(t, os.Mkdir(path, 0o700))
		_, err = Load(dir, nil)
		require.ErrorContains(t, err, name+" is not a regular file")
	}
}

// SEC-4: a connection lasts exactly as long as the chains of both ends.
func TestConnectionsEndWithTheirCertificates(t *testing.T) {
	const end = time.Minute + 2*time.Second // between two regular reviews
	for _, expiring := range []string{"client", "node", "intermediate", "root"} {
		synctest.Test(t, func(t *testing.T) {
			until := map[string]time.Duration{"client": year, "node": year, "intermediate": year, "root": year}
			until[expiring] = end
			root := rootCA(t, "root", until["root"])
			intermediate := sign(t, root, -year, until["intermediate"], nil, asCA("intermediate"))
			client, node := intermediate.user(t, until["client"]).load(t, root), root.node(t, until["node"]).load(t, root)
			l := works(t, client, node)
			require.True(t, l.openAfter(end-retireBefore), expiring)
			require.False(t, l.called.(*Conn).Stale(), expiring)
			require.True(t, l.openAfter(retireBefore), expiring)
			require.True(t, l.called.(*Conn).Stale(), expiring)
			require.False(t, l.openAfter(time.Millisecond), expiring)
			again := connect(t, client, node)
			if again.callErr == nil {
				require.Contains(t, again.client.Problem, "expired on", expiring)
			} else {
				require.ErrorContains(t, again.callErr, "expired on", expiring)
			}
		})
	}
}

// SEC-4: a connection outlasts its CA's first certificate if that is renewed in time, and either
// end closes it without further prompting when the CA is removed.
func TestConnectionsFollowTheBundle(t *testing.T) {
	for _, side := range []string{"client", "node"} {
		synctest.Test(t, func(t *testing.T) {
			clients, nodes := rootCA(t, "clients", time.Minute), rootCA(t, "nodes", year)
			user, one := clients.user(t, year), nodes.node(t, year)
			client, node := user.load(t, clients, nodes), one.load(t, clients, nodes)
			l := works(t, client, node)
			clients = sign(t, nil, 0, year, clients.key, asCA("clients"))
			user.install(t, client.dir, clients, nodes)
			one.install(t, node.dir, clients, nodes)
			require.True(t, l.openAfter(2*time.Minute))
			if side == "client" {
				user.install(t, client.dir, clients)
			} else {
				one.install(t, node.dir, nodes)
			}
			require.False(t, l.openAfter(2*RefreshEvery), side)
			require.Empty(t, client.open.conns)
			require.Nil(t, node.open.timer, "nothing runs without connections")
		})
	}
}

// SEC-4: a rejected client is disconnected once its certificate is acceptable. It would otherwise
// be rejected for as long as it keeps the connection.
func TestRejectedClientsGetAnotherChance(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		root, added := rootCA(t, "root", year), rootCA(t, "added", year)
		one := root.node(t, year)
		node := one.load(t, root)
		early, unknown := sign(t, root, time.Minute, year, nil, as(User, "app")).load(t, root), added.user(t, year).load(t, root, added)
		first, second := connect(t, early, node), connect(t, unknown, node)
		require.Contains(t, first.client.Problem, "not valid until 2000-01-01 00:01:00 UTC")
		require.Contains(t, second.client.Problem, "unknown CA")
		require.True(t, first.openAfter(time.Minute-time.Second))
		require.False(t, first.openAfter(2*time.Second))
		works(t, early, node)

		require.True(t, second.openAfter(0))
		one.install(t, node.dir, root, added)
		works(t, unknown, node)
		require.False(t, second.openAfter(0))
	})
}
