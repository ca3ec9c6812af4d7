package server

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/rsa"
	"crypto/tls"
	"crypto/x509"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"golang.org/x/crypto/bcrypt"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"

	"github.com/holdfastdb/holdfast/kv/auth"
	"github.com/holdfastdb/holdfast/kv/auth/users"
	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/etcd/etcdtest"
	"github.com/holdfastdb/holdfast/kv/etcdpb"
	"github.com/holdfastdb/holdfast/kv/grpcio/dial"
	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/kv/secure"
)

func newForeignCA() *etcdtest.CA {
	return etcdtest.NewCA(ed25519.NewKeyFromSeed([]byte(rand.Text() + rand.Text())[:ed25519.SeedSize]))
}

// oldClient returns a client that has only TLS 1.2.
func (c *cluster) oldClient(id env.NodeID, name string, certificates ...tls.Certificate) etcdtest.Client {
	return c.etcdClient(id, name, etcdtest.WithTLS(c.env.dial, tls.VersionTLS12, certificates...))
}

func tryPut(t *testing.T, c etcdtest.Client, key string) error {
	return c.Call(t.Context(), etcdtest.Put, putRequest(key, ""), &etcdpb.PutResponse{})
}

// SEC-3, SEC-4, SEC-7: on an insecure node, a port admits only valid clients of its CA.
func TestKeyspaceHasItsOwnCA(t *testing.T) { inVirtualTime(t, testKeyspaceHasItsOwnCA) }

func testKeyspaceHasItsOwnCA(t *testing.T) {
	ca := etcdtest.NewCA(must(rsa.GenerateKey(rand.Reader, 2048)))
	dir := t.TempDir()
	require.NoError(t, ca.WriteDir(dir))
	c, _ := storeCluster(t, 1, func(cfg *Config) {
		withKeyspaces(cfg)
		cfg.Etcd[0].TLSDir = dir
	})
	known := c.oldClient(1, "a", ca.Client("kube-apiserver-etcd-client"))
	etcdPut(t, known, putRequest("k", ""))
	etcdPut(t, c.etcdClient(1, "b", nil), putRequest("k", ""))
	requireStatus(t, known.Call(t.Context(), etcdtest.Authenticate, &etcdpb.Empty{}, &etcdpb.Empty{}), codes.FailedPrecondition, "not enabled")
	next := newForeignCA()
	for _, stranger := range []etcdtest.Client{c.oldClient(1, "a"), c.oldClient(1, "a", next.Client("x"))} {
		requireStatus(t, tryPut(t, stranger, "k"), codes.Unauthenticated, "client certificate")
		requireStatus(t, stranger.Call(t.Context(), etcdtest.MemberList, &etcdpb.Empty{}, &etcdpb.Empty{}), codes.Unauthenticated, "client certificate")
	}
	requireStatus(t, tryPut(t, c.etcdClient(1, "a", nil), "k"), codes.FailedPrecondition, "requires TLS")

	ca.Lifetime = secure.RefreshEvery
	brief := c.oldClient(1, "a", ca.Client("brief"))
	etcdPut(t, brief, putRequest("k", ""))
	require.NoError(t, os.WriteFile(filepath.Join(dir, "server.crt"), nil, 0o600))
	time.Sleep(2 * secure.RefreshEvery)
	require.True(t, c.servers[1].etcdSecure["a"].Credentials.ReloadFailed())
	requireStatus(t, tryPut(t, brief, "k"), codes.Unauthenticated, "expired")
	etcdPut(t, known, putRequest("k", ""))

	// The CA of the clients is replaced by one that has not issued the certificate of the port.
	ca.Lifetime = time.Hour
	require.NoError(t, ca.WriteDir(dir))
	other := t.TempDir()
	require.NoError(t, next.WriteDir(other))
	require.NoError(t, os.Rename(filepath.Join(other, secure.CAFile), filepath.Join(dir, secure.CAFile)))
	expires := time.Now().Add(time.Hour).Unix()
	time.Sleep(2 * secure.RefreshEvery)
	requireStatus(t, tryPut(t, known, "k"), codes.Unauthenticated, x509.UnknownAuthorityError{}.Error())
	etcdPut(t, c.oldClient(1, "a", next.Client("x")), putRequest("k", ""))
	require.Equal(t, expires, c.servers[1].etcdCertificateExpires("a"))
}

// ACCESS-8: keyspaces a and b have the same CA, and c has the cluster's. Each has a user root.
func TestUsersOfAKeyspaceOpenNothingElse(t *testing.T) {
	inVirtualTime(t, testUsersOfAKeyspaceOpenNothingElse)
}

func testUsersOfAKeyspaceOpenNothingElse(t *testing.T) {
	ca := newForeignCA()
	dir := t.TempDir()
	require.NoError(t, ca.WriteDir(dir))
	g := &guarded{cluster: newCluster(t, 3), keys: newKeyring(t), operators: map[env.NodeID]kvpb.ClusterClient{}}
	g.tune = func(cfg *Config) {
		cfg.TLSDir = g.keys.of(secure.Node, secure.NodeIdentity("", uint64(cfg.Node)).Name)
		cfg.TLSOptional = cfg.Node == 3
		cfg.Partitions = 1
		cfg.Etcd = []Keyspace{{Name: "a", Address: "127.0.0.1:0", TLSDir: dir}, {Name: "b", Address: "127.0.0.1:0", TLSDir: dir}, {Name: "c", Address: "127.0.0.1:0"}}
	}
	for _, id := range sortedIDs(g.members) {
		g.start(id, true)
		g.operators[id] = kvpb.NewClusterClient(g.conn(id, secure.Operator, "o"))
	}
	g.act(kvpb.AccessAction_ACCESS_ACCEPT_CERTIFICATES, users.RoleKeyspace, "a", nil)
	claimant := g.oldClient(1, "a", ca.Client("nobody", secure.Identity{Cluster: "test", Role: secure.Operator, Name: "o"}.URI()))
	watch := etcdWatch(t, claimant, &etcdpb.WatchCreateRequest{Key: []byte("/r/1")})
	require.False(t, must(watch()).Canceled)
	hash := string(must(bcrypt.GenerateFromPassword([]byte("secret"), bcrypt.MinCost)))
	for _, name := range []string{"a", "b", "c"} {
		root := users.User{Role: users.RoleIn(name), Name: "root", Password: hash, Grants: users.Grants{{Prefix: "/r/", Permissions: users.Write}}}
		g.change(&kvpb.AccessRequest{Action: kvpb.AccessAction_ACCESS_IMPORT, Role: root.Role, List: users.Append(nil, users.NewImport(name, []users.User{root}, true))})
	}
	etcdPut(t, g.oldClient(1, "a", ca.Client("root")), putRequest("/r/1", ""))
	require.True(t, must(watch()).Canceled)
	requireStatus(t, tryPut(t, claimant, "/r/1"), codes.PermissionDenied, "denied")
	// The cluster's own root gets nothing from its name, and keeps its ordinary keys.
	requireStatus(t, tryPut(t, g.etcdClient(1, "c", g.keys.opener(secure.User, "root")), "/r/1"), codes.PermissionDenied, "denied")
	require.NoError(t, errOf(g.dial(g.keys.of(secure.User, "root"), "").Put(t.Context(), []byte("k"), nil)))

	logIn := func(c etcdtest.Client, password string) (string, error) {
		resp := &etcdpb.AuthenticateResponse{}
		err := c.Call(t.Context(), etcdtest.Authenticate, &etcdpb.AuthenticateRequest{Name: "root", Password: password}, resp)
		return resp.Token, err
	}
	plain := g.etcdClient(3, "c", nil)
	requireStatus(t, tryPut(t, plain, "/r/1"), codes.InvalidArgument, "user name is empty")
	plain.Token = must(logIn(plain, "secret"))
	etcdPut(t, plain, putRequest("/r/1", ""))

	root := g.oldClient(2, "a")
	requireStatus(t, errOf(logIn(root, "wrong")), codes.InvalidArgument, "authentication failed")
	issued := secure.NewToken("test")
	g.act(kvpb.AccessAction_ACCESS_ADD_TOKEN, users.RoleIn("a"), "root", []byte(secure.HashToken(issued)))
	main := kvpb.NewKVClient(dialNode(t, g.members[1], etcdtest.WithTLS(g.env.dial, tls.VersionTLS13)))
	for _, token := range []string{issued, must(logIn(g.oldClient(1, "a"), "secret"))} {
		root.Token = token
		etcdPut(t, root, putRequest("/r/1", ""))
		requireStatus(t, tryPut(t, root, "/s"), codes.PermissionDenied, "denied")
		for _, other := range []etcdtest.Client{g.oldClient(1, "b"), g.oldClient(1, "c")} {
			other.Token = token
			requireStatus(t, tryPut(t, other, "/r/1"), codes.Unauthenticated, "invalid auth token")
		}
		ctx := metadata.AppendToOutgoingContext(t.Context(), dial.TokenKey, token)
		requireStatus(t, errOf(main.Do(ctx, &kvpb.Request{Kind: kvpb.RequestKind_TABLE})), codes.Unauthenticated, "token")
	}
	g.act(kvpb.AccessAction_ACCESS_SET_PASSWORD, users.RoleIn("a"), "root", auth.HashPassword([]byte("new")))
	requireStatus(t, tryPut(t, root, "/r/1"), codes.Unauthenticated, "invalid auth token")
	root.Token = must(logIn(root, "new"))
	etcdPut(t, root, putRequest("/r/1", ""))
	g.act(kvpb.AccessAction_ACCESS_REVOKE, users.RoleIn("a"), "root", nil)
	requireStatus(t, tryPut(t, root, "/r/1"), codes.Unauthenticated, "invalid auth token")
	requireStatus(t, tryPut(t, claimant, "/r/1"), codes.PermissionDenied, "denied")

	// A user of the cluster with the same name logs in with its own password, and has its own grants.
	g.grant("root", "w", "etcd/c/own")
	g.act(kvpb.AccessAction_ACCESS_SET_PASSWORD, users.RoleUser, "root", auth.HashPassword([]byte("own")))
	plain.Token = must(logIn(plain, "own"))
	etcdPut(t, plain, putRequest("own", ""))
	requireStatus(t, tryPut(t, plain, "/r/1"), codes.PermissionDenied, "denied")
	require.Error(t, errOf(etcdtest.WithTLS(g.env.dial, tls.VersionTLS12)(t.Context(), g.members[1])), "the main port has only TLS 1.3")
}
