package server

import (
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"google.golang.org/grpc/codes"
	healthpb "google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/grpc/status"

	"github.com/holdfastdb/holdfast/internal/testport"
	"github.com/holdfastdb/holdfast/kv/grpcio/dial"
	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/kv/peer"
	"github.com/holdfastdb/holdfast/kv/secure"
)

// keyring makes certificates for a test.
type keyring struct {
	t   *testing.T
	dir string
	ca  *secure.CA
}

func newKeyring(t *testing.T) *keyring {
	a, _, err := secure.NewCA("test", time.Now())
	require.NoError(t, err)
	return &keyring{t, t.TempDir(), a}
}

// of returns the directory of a certificate.
func (k *keyring) of(role secure.Role, name string) string {
	dir := filepath.Join(k.dir, string(role)+name)
	if _, err := os.Stat(dir); err == nil {
		return dir
	}
	certificate, key, err := k.ca.Issue(secure.Identity{Cluster: "test", Role: role, Name: name}, []string{"127.0.0.1"}, time.Now())
	require.NoError(k.t, err)
	require.NoError(k.t, os.Mkdir(dir, 0o700))
	for name, data := range map[string][]byte{
		secure.CAFile: k.ca.Certificate, secure.CertificateFile: certificate, secure.KeyFile: key,
	} {
		require.NoError(k.t, os.WriteFile(filepath.Join(dir, name), data, 0o600))
	}
	return dir
}

// opener connects with a certificate.
func (k *keyring) opener(role secure.Role, name string) dial.Func {
	credentials, err := secure.Load(k.of(role, name), slog.New(slog.DiscardHandler))
	require.NoError(k.t, err)
	return (&dial.Secure{Credentials: credentials}).Open(environmentOf(k.t).dial, 0, time.Minute)
}

// certify gives a node its certificate.
func (k *keyring) certify(cfg *Config) { cfg.TLSDir = k.of(secure.Node, fmt.Sprint(cfg.Node)) }

func secureNode(t *testing.T) (*cluster, *keyring) {
	k := newKeyring(t)
	return startCluster(t, 1, k.certify), k
}

// GRPC-12: a client of a secure node may do what the role in its certificate allows, and is told
// why if that is not enough. Method: each role, and a client without TLS, calls each service.
func TestSecureNodeAuthorizesByRole(t *testing.T) {
	t.Parallel()
	c, k := secureNode(t)
	for _, x := range []struct {
		who                      string
		open                     dial.Func
		put, view, operate, peer codes.Code
	}{
		{"nobody", nil, codes.Unauthenticated, codes.Unauthenticated, codes.Unauthenticated, codes.Unauthenticated},
		{"user", k.opener(secure.User, "u"), codes.OK, codes.PermissionDenied, codes.PermissionDenied, codes.PermissionDenied},
		{"viewer", k.opener(secure.Viewer, "v"), codes.PermissionDenied, codes.OK, codes.PermissionDenied, codes.PermissionDenied},
		{"operator", k.opener(secure.Operator, "o"), codes.OK, codes.OK, codes.OK, codes.PermissionDenied},
		{"node", k.opener(secure.Node, "1"), codes.OK, codes.OK, codes.OK, codes.OK},
		{"a node that is not a member", k.opener(secure.Node, "9"), codes.PermissionDenied, codes.OK, codes.PermissionDenied, codes.OK},
	} {
		conn := dialNode(t, c.members[1], x.open)
		check := func(want codes.Code, call func() error) {
			t.Helper()
			var err error
			eventually(t, func() bool { // until there is a leader
				err = call()
				return status.Code(err) != codes.Unavailable
			})
			require.Equal(t, want, status.Code(err), "%s: %v", x.who, err)
			if want == codes.Unauthenticated {
				require.ErrorContains(t, err, "--tls-dir")
			}
		}
		check(x.put, func() error {
			_, err := kvpb.NewKVClient(conn).Put(t.Context(), &kvpb.PutRequest{Key: []byte("k")})
			return err
		})
		check(x.view, func() error {
			_, err := kvpb.NewClusterClient(conn).Status(t.Context(), &kvpb.StatusRequest{})
			return err
		})
		check(x.operate, func() error {
			_, err := kvpb.NewClusterClient(conn).TransferLeader(t.Context(), &kvpb.TransferLeaderRequest{})
			return err
		})
		check(x.peer, func() error {
			stream, err := kvpb.NewPeerClient(conn).Connect(t.Context())
			if err == nil {
				_ = stream.Send(&kvpb.PeerFrame{Hello: &kvpb.Hello{}}) // Recv returns the reason
				_, err = stream.Recv()
			}
			return err
		})
		check(codes.OK, func() error {
			_, err := healthpb.NewHealthClient(conn).Check(t.Context(), &healthpb.HealthCheckRequest{})
			return err
		})
	}
	st := c.status(1)
	require.True(t, st.Security.Tls)
	require.False(t, st.Security.Exposed)
	require.Greater(t, st.Security.CertificateExpires, time.Now().Unix())
}

// A viewer may ask for the partition table where users read and write, and for nothing else.
func TestViewersReadNoKeys(t *testing.T) {
	t.Parallel()
	c, k := secureNode(t)
	conn := dialNode(t, c.members[1], k.opener(secure.Viewer, "v"))
	for kind, allowed := range map[kvpb.RequestKind]bool{
		kvpb.RequestKind_TABLE: true, kvpb.RequestKind_READ: false, kvpb.RequestKind_SCAN: false, kvpb.RequestKind_WRITE: false, kvpb.RequestKind_OPEN_SESSION: false,
	} {
		req := &kvpb.Request{Id: 7, Kind: kind}
		one, err := kvpb.NewKVClient(conn).Do(t.Context(), req)
		require.NoError(t, err)
		stream, err := kvpb.NewKVClient(conn).Stream(t.Context())
		require.NoError(t, err)
		require.NoError(t, stream.Send(&kvpb.RequestBatch{Requests: []*kvpb.Request{req}}))
		batch, err := stream.Recv()
		require.NoError(t, err)
		for _, resp := range []*kvpb.Response{one, batch.Responses[0]} {
			require.Equal(t, uint64(7), resp.Id)
			if allowed {
				require.NotContains(t, resp.Message, "may not")
			} else {
				require.Equal(t, kvpb.Code_INVALID, resp.Code)
				require.Contains(t, resp.Message, "viewer v may not do this: use the certificate of a user or an operator")
			}
		}
	}
}

// GRPC-12: a node can only send messages as itself.
func TestNodesCannotSpeakForOthers(t *testing.T) {
	t.Parallel()
	c, k := secureNode(t)
	conn := dialNode(t, c.members[1], k.opener(secure.Node, "2"))
	for from, refused := range map[uint64]string{2: "", 3: "your certificate names node 2, but you say that you are node 3"} {
		stream, err := kvpb.NewPeerClient(conn).Connect(t.Context())
		require.NoError(t, err)
		require.NoError(t, stream.Send(&kvpb.PeerFrame{Hello: &kvpb.Hello{
			Protocol: peer.Protocol, Cluster: ClusterID("test"), From: from, To: 1, Address: testport.Address(t),
		}}))
		frame, err := stream.Recv()
		require.NoError(t, err)
		if refused == "" {
			require.Empty(t, frame.Hello.Refused)
		} else {
			require.Contains(t, frame.Hello.Refused, refused)
		}
	}
}

// SRV-9: a forgotten flag does not make a secure node insecure.
func TestSecureNodeDoesNotRestartInsecure(t *testing.T) {
	t.Parallel()
	c, k := secureNode(t)
	c.stop(1)
	c.tune = nil
	_, err := Start(c.config(1, false))
	require.ErrorIs(t, err, ErrWasSecure)
	c.tune = k.certify
	c.start(1, false)
	c.stop(1)
	c.tune = func(cfg *Config) { cfg.Insecure = true }
	c.start(1, false)
	c.stop(1)
	c.tune = nil
	c.start(1, false)
	c.put(1, "k", "v")

	c.stop(1)
	c.tune = func(cfg *Config) { cfg.TLSDir = k.of(secure.Node, "2") }
	_, err = Start(c.config(1, false))
	require.ErrorContains(t, err, `names node 2 of cluster "test", and this is node 1`)
	c.tune = func(cfg *Config) { cfg.TLSDir = t.TempDir() }
	_, err = Start(c.config(1, false))
	require.ErrorContains(t, err, "holdfast certs create")
}

// Nodes with certificates form a cluster, and forward calls to the leader; one with the certificate
// of another CA does not get in.
func TestSecureClusterServesOnEachNode(t *testing.T) {
	t.Parallel()
	k, c := newKeyring(t), newCluster(t, 3)
	c.tune = k.certify
	for id := range c.members {
		c.start(id, true)
		conn := dialNode(t, c.members[id], k.opener(secure.User, "u"))
		c.clients[id] = kvpb.NewKVClient(conn)
	}
	for id := range c.members {
		c.put(id, fmt.Sprint(id), "v")
	}
	leader := c.leader()
	c.kill(leader)
	other := leader%3 + 1
	c.put(other, "after", "kill")

	stranger := newKeyring(t)
	c.tune = stranger.certify
	c.start(leader, false)
	c.put(other, "still", "there")
	require.NotEqual(t, uint64(other), c.status(leader).Groups[0].LeaderNode, "it cannot reach the others")
	c.stop(leader)
	c.tune = k.certify
	c.start(leader, false)
	require.Equal(t, "there", string(c.get(leader, "still").Value))
}

// Profiles of a secure node stay on its machine.
func TestSecureNodeServesProfilesOnlyLocally(t *testing.T) {
	handler := onlyLoopback(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusOK) })
	for from, code := range map[string]int{
		"127.0.0.1:5": http.StatusOK, "[::1]:5": http.StatusOK, "[::ffff:127.0.0.1]:5": http.StatusOK, "10.0.0.1:5": http.StatusForbidden, "": http.StatusForbidden,
	} {
		w, r := httptest.NewRecorder(), httptest.NewRequest(http.MethodGet, "/debug/pprof/heap", http.NoBody)
		r.RemoteAddr = from
		handler(w, r)
		require.Equal(t, code, w.Code, from)
	}
}
