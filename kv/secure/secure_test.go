package secure

import (
	"bytes"
	"context"
	"crypto/tls"
	"io"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// pki is the CA of a cluster.
type pki struct {
	*CA
	cluster string
	now     time.Time
}

func newPKI(t *testing.T, cluster string) *pki {
	now := time.Now()
	a, _, err := NewCA(cluster, now.Add(-caLifetime*2/3)) // it has signed certificates that have ended
	require.NoError(t, err)
	return &pki{a, cluster, now}
}

// write makes the certificate of a role in a directory.
func (p *pki) write(t *testing.T, dir string, role Role, name string) {
	certificate, key, err := p.Issue(Identity{Cluster: p.cluster, Role: role, Name: name}, []string{"127.0.0.1"}, p.now)
	require.NoError(t, err)
	writeFiles(t, dir, p.Certificate, certificate, key)
}

func writeFiles(t *testing.T, dir string, authorities, certificate, key []byte) {
	for name, data := range map[string][]byte{CAFile: authorities, CertificateFile: certificate, KeyFile: key} {
		require.NoError(t, os.WriteFile(filepath.Join(dir, name), data, 0o600))
	}
}

func (p *pki) load(t *testing.T, role Role, name string) *Credentials {
	dir := t.TempDir()
	p.write(t, dir, role, name)
	c, err := Load(dir, slog.New(slog.DiscardHandler))
	require.NoError(t, err)
	return c
}

// met is what both sides of a connection learned.
type met struct {
	called, answered net.Conn
	callErr          error
	client           Client
}

// meet connects a client to a node.
func meet(t *testing.T, client, node *Credentials, id uint64) met {
	return meetBy(t, node, func(raw net.Conn) (net.Conn, error) {
		return client.ClientHandshake(t.Context(), raw, "10.0.0.3:7001", id)
	})
}

func meetBy(t *testing.T, node *Credentials, call func(net.Conn) (net.Conn, error)) (m met) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	defer l.Close()
	done := make(chan struct{})
	go func() {
		defer close(done)
		raw, err := l.Accept()
		if err != nil {
			return
		}
		if m.answered, m.client, err = node.ServerHandshake(raw); err != nil {
			_ = raw.Close()
		}
	}()
	raw, err := net.Dial("tcp", l.Addr().String())
	require.NoError(t, err)
	m.called, m.callErr = call(raw)
	<-done
	t.Cleanup(func() {
		for _, c := range []net.Conn{m.called, m.answered} {
			if c != nil {
				_ = c.Close()
			}
		}
	})
	return m
}

// SEC-1: a client accepts only the expected node of its own cluster, and says what is wrong with
// any other. Method: one wrong certificate for each thing that is checked.
func TestClientsAuthenticateNodes(t *testing.T) {
	mine, other := newPKI(t, "mine"), newPKI(t, "mine")
	old := &pki{mine.CA, "mine", mine.now.Add(-certificateLifetime - 48*time.Hour)}
	foreign := &pki{mine.CA, "theirs", mine.now}
	me := mine.load(t, Node, "1")
	for _, x := range []struct {
		node *Credentials
		id   uint64
		why  string
	}{
		{mine.load(t, Node, "2"), 2, ""},
		{mine.load(t, Node, "2"), 0, ""},
		{mine.load(t, Node, "3"), 2, "10.0.0.3:7001 has the certificate of node 3, not of node 2: check the addresses in --peers"},
		{other.load(t, Node, "2"), 2, "10.0.0.3:7001 has a certificate from an unknown CA"},
		{foreign.load(t, Node, "2"), 2, `10.0.0.3:7001 belongs to cluster "theirs"`},
		{mine.load(t, User, "app1"), 2, "10.0.0.3:7001 has a certificate that does not allow server authentication"},
		{old.load(t, Node, "2"), 2, "10.0.0.3:7001 has a certificate that expired on "},
	} {
		m := meet(t, me, x.node, x.id)
		if x.why == "" {
			require.NoError(t, m.callErr)
			require.Equal(t, Client{Identity: NodeIdentity("mine", 1)}, m.client)
			continue
		}
		require.ErrorContains(t, m.callErr, x.why)
		require.ErrorAs(t, m.callErr, new(*RefusedError))
	}
}

// SEC-2: a node authenticates a client only by a valid certificate of its cluster, and can tell any
// other client what is wrong.
func TestNodesAuthenticateClients(t *testing.T) {
	mine, other := newPKI(t, "mine"), newPKI(t, "mine")
	old := &pki{mine.CA, "mine", mine.now.Add(-certificateLifetime - 48*time.Hour)}
	foreign := &pki{mine.CA, "theirs", mine.now}
	node := mine.load(t, Node, "1")
	for _, x := range []struct {
		client  *Credentials
		problem string
	}{
		{mine.load(t, User, "app1"), ""},
		{mine.load(t, Viewer, "grafana"), ""},
		{mine.load(t, Operator, "a b/c"), ""},
		{other.load(t, User, "app1"), "this caller has a certificate from an unknown CA"},
		{foreign.load(t, User, "app1"), `the certificate is for cluster "theirs", and this is cluster "mine"`},
		{old.load(t, User, "app1"), "this caller has a certificate that expired on "},
		{nil, "this cluster needs a certificate"},
	} {
		m := meetBy(t, node, func(raw net.Conn) (net.Conn, error) {
			config := &tls.Config{InsecureSkipVerify: true}
			if x.client != nil {
				config.Certificates = []tls.Certificate{x.client.loaded.Load().certificate}
			}
			conn := tls.Client(raw, config)
			return conn, conn.Handshake()
		})
		require.NoError(t, m.callErr)
		if x.problem == "" {
			require.Equal(t, Client{Identity: x.client.Identity()}, m.client)
			continue
		}
		require.Contains(t, m.client.Problem, x.problem)
		require.Empty(t, m.client.Role, "a stranger has no role")
	}
}

// A server without TLS is named as such.
func TestClientsDetectPlaintextServers(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	defer l.Close()
	go func() {
		if conn, err := l.Accept(); err == nil {
			_, _ = conn.Write([]byte{0, 0, 6, 4, 0, 0, 0, 0, 0, 0, 5, 0, 0, 64, 0}) // HTTP/2 settings
			_, _ = io.Copy(io.Discard, conn)
			_ = conn.Close()
		}
	}()
	raw, err := net.Dial("tcp", l.Addr().String())
	require.NoError(t, err)
	_, err = newPKI(t, "mine").load(t, User, "app1").ClientHandshake(t.Context(), raw, "10.0.0.3:7001", 0)
	var refused *RefusedError
	require.ErrorAs(t, err, &refused)
	require.True(t, refused.Plain)
	require.ErrorContains(t, err, "10.0.0.3:7001 does not speak TLS")
}

// SEC-3, SEC-4: new files are used for new connections; files that do not fit together are not; and
// when a CA is removed, the connections that depended on it are closed.
func TestCertificatesRotateWithoutARestart(t *testing.T) {
	before, after := newPKI(t, "mine"), newPKI(t, "mine")
	dir := t.TempDir()
	before.write(t, dir, Node, "1")
	var said bytes.Buffer
	node, err := Load(dir, slog.New(slog.NewTextHandler(&said, nil)))
	require.NoError(t, err)
	first := meet(t, before.load(t, User, "old"), node, 1)
	require.NoError(t, first.callErr)
	require.Empty(t, first.client.Problem)

	// A key without its certificate, as in the middle of a copy.
	certificate, key, err := after.Issue(NodeIdentity("mine", 1), nil, time.Now())
	require.NoError(t, err)
	require.NoError(t, os.WriteFile(filepath.Join(dir, KeyFile), key, 0o600))
	node.Refresh()
	node.Refresh()
	require.Equal(t, 1, strings.Count(said.String(), "cannot be used"), "it is logged once")
	require.NoError(t, meet(t, before.load(t, User, "old"), node, 1).callErr)

	// Both CAs are trusted, and the node has a new certificate.
	both := append(bytes.Clone(before.Certificate), after.Certificate...)
	writeFiles(t, dir, both, certificate, key)
	node.Refresh()
	second := meet(t, after.load(t, User, "new"), node, 1)
	require.NoError(t, second.callErr)
	require.Empty(t, second.client.Problem)

	// The old one goes.
	writeFiles(t, dir, after.Certificate, certificate, key)
	node.Refresh()
	_, err = first.called.Read(make([]byte, 1))
	require.Error(t, err, "the connection of the old authority is closed")
	go func() { _, _ = second.answered.Write([]byte("x")) }()
	_, err = second.called.Read(make([]byte, 1))
	require.NoError(t, err, "the other one stays")
	m := meetBy(t, node, func(raw net.Conn) (net.Conn, error) {
		conn := tls.Client(raw, &tls.Config{InsecureSkipVerify: true, Certificates: []tls.Certificate{before.load(t, User, "old").loaded.Load().certificate}})
		return conn, conn.Handshake()
	})
	require.Contains(t, m.client.Problem, "unknown CA")

	// A certificate of somebody else is a mistake, not a renewal.
	after.write(t, dir, Node, "2")
	node.Refresh()
	require.Equal(t, uint64(1), node.Identity().NodeID())
}

// SEC-4: a CA that is removed during a handshake ends that connection, too.
func TestCAMayBeRemovedDuringAHandshake(t *testing.T) {
	before, after := newPKI(t, "mine"), newPKI(t, "mine")
	dir := t.TempDir()
	before.write(t, dir, Node, "1")
	node, err := Load(dir, slog.New(slog.DiscardHandler))
	require.NoError(t, err)
	old := before.load(t, User, "old").loaded.Load().certificate
	m := meetBy(t, node, func(raw net.Conn) (net.Conn, error) {
		conn := tls.Client(raw, &tls.Config{InsecureSkipVerify: true, GetClientCertificate: func(*tls.CertificateRequestInfo) (*tls.Certificate, error) {
			certificate, key, err := after.Issue(NodeIdentity("mine", 1), nil, after.now)
			require.NoError(t, err)
			for _, trusted := range [][]byte{slices.Concat(before.Certificate, after.Certificate), after.Certificate} {
				writeFiles(t, dir, trusted, certificate, key)
				node.Refresh()
			}
			return &old, nil
		}})
		return conn, conn.Handshake()
	})
	require.NoError(t, m.callErr)
	go func() { _, _ = m.answered.Write([]byte("x")) }()
	_, err = m.called.Read(make([]byte, 1))
	require.Error(t, err)
}

// SEC-5: clients that begin a handshake and then say nothing keep nobody out.
func TestUnfinishedHandshakesKeepNobodyOut(t *testing.T) {
	mine := newPKI(t, "mine")
	node, me := mine.load(t, Node, "1"), mine.load(t, User, "app1")
	l, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	defer l.Close()
	go func() {
		for {
			raw, err := l.Accept()
			if err != nil {
				return
			}
			go func() { _, _, _ = node.ServerHandshake(raw) }()
		}
	}()
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	for range 10 * cap(node.handshakeSlots) {
		raw, err := net.Dial("tcp", l.Addr().String())
		require.NoError(t, err)
		defer raw.Close()
		_, err = raw.Write([]byte{22, 3, 1}) // the beginning of a handshake
		require.NoError(t, err)
	}
	raw, err := net.Dial("tcp", l.Addr().String())
	require.NoError(t, err)
	conn, err := me.ClientHandshake(ctx, raw, l.Addr().String(), 1)
	require.NoError(t, err)
	require.NoError(t, conn.Close())
}

// Directories that cannot be used are refused with what to do.
func TestLoadNamesTheMistake(t *testing.T) {
	mine, other := newPKI(t, "mine"), newPKI(t, "mine")
	certificate, key, err := mine.Issue(NodeIdentity("mine", 1), nil, mine.now)
	require.NoError(t, err)
	_, otherKey, err := mine.Issue(NodeIdentity("mine", 1), nil, mine.now)
	require.NoError(t, err)
	for why, files := range map[string][3][]byte{
		"tls.crt and tls.key in ":      {mine.Certificate, certificate, otherKey},
		"not issued by a CA":           {other.Certificate, certificate, key},
		"no certificate in PEM format": {nil, certificate, key},
		"is not a CA certificate":      {certificate, certificate, key},
		"should have only":             {key, certificate, key},
		"has 0 names of the form":      {mine.Certificate, mine.Certificate, key},
	} {
		dir := t.TempDir()
		writeFiles(t, dir, files[0], files[1], files[2])
		_, err := Load(dir, nil)
		if why == "has 0 names of the form" {
			require.Error(t, err)
			continue
		}
		require.ErrorContains(t, err, why)
	}
	_, err = Load(t.TempDir(), nil)
	require.ErrorContains(t, err, "`holdfast certs create` makes")
	dir := t.TempDir()
	mine.write(t, dir, Node, "1")
	require.NoError(t, os.WriteFile(filepath.Join(dir, CAKeyFile), key, 0o600))
	_, err = Load(dir, nil)
	require.ErrorContains(t, err, "keep it on another machine")
}

// An identity is read from a URI as it was written, whatever its names are.
func TestIdentitiesSurviveTheirURI(t *testing.T) {
	for _, i := range []Identity{
		NodeIdentity("mine", 1), NodeIdentity("a/b c%20#?:é", 1<<32-1), {"mine", User, "a/../b"}, {"x", Operator, "%2F"}, {"\xff", Viewer, "\x00"},
	} {
		got, err := parse(i.URI())
		require.NoError(t, err)
		require.Equal(t, i, got)
	}
	for _, bad := range []Identity{{"", User, "a"}, {"c", User, ""}, {"c", Node, "0"}, {"c", Node, "01"}, {"c", Node, "x"}, {"c", "admin", "a"}} {
		require.Error(t, bad.Check(), "%+v", bad)
	}
}
