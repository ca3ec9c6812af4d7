package dial

import (
	"context"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
	"google.golang.org/grpc"
	healthpb "google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/grpc/test/bufconn"

	"github.com/holdfastdb/holdfast/kv/secure"
)

// slowService takes so long that several calls are in progress at any time.
type slowService struct {
	healthpb.UnimplementedHealthServer
}

func (slowService) Check(context.Context, *healthpb.HealthCheckRequest) (*healthpb.HealthCheckResponse, error) {
	time.Sleep(900 * time.Millisecond)
	return &healthpb.HealthCheckResponse{}, nil
}

// secureListener accepts only clients with a valid certificate.
type secureListener struct {
	*bufconn.Listener
	credentials *secure.Credentials
	accepted    atomic.Int32
}

func (l *secureListener) Accept() (net.Conn, error) {
	for {
		raw, err := l.Listener.Accept()
		if err != nil {
			return nil, err
		}
		conn, client, err := l.credentials.ServerHandshake(raw)
		if err == nil && client.Problem == "" {
			l.accepted.Add(1)
			return conn, nil
		}
		_ = raw.Close()
	}
}

// end is the directory of a client or a node.
type end struct {
	t   *testing.T
	dir string
	is  secure.Identity
}

func (e end) write(name string, data []byte) {
	require.NoError(e.t, os.WriteFile(filepath.Join(e.dir, name), data, 0o600))
}

// issue installs a certificate that is valid for the given time.
func (e end) issue(ca *secure.CA, valid time.Duration) {
	certificate, key, err := ca.Issue(e.is, nil, time.Now().Add(valid-5*365*24*time.Hour))
	require.NoError(e.t, err)
	e.write(secure.CertificateFile, certificate)
	e.write(secure.KeyFile, key)
}

func (e end) load() *secure.Credentials {
	c, err := secure.Load(e.dir, slog.New(slog.DiscardHandler))
	require.NoError(e.t, err)
	return c
}

// No call fails, although the connections of old certificates are closed: first when the client's
// and the node's certificates expire after a renewal, and then in a rotation of the CA.
func TestRenewalsFailNoCall(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var cas [2]*secure.CA
		for i := range cas {
			var err error
			cas[i], _, err = secure.NewCA("mine", time.Now().Add(-6*365*24*time.Hour))
			require.NoError(t, err)
		}
		client := end{t, t.TempDir(), secure.Identity{Cluster: "mine", Role: secure.User, Name: "app"}}
		node := end{t, t.TempDir(), secure.NodeIdentity("mine", 1)}
		for e, valid := range map[end]time.Duration{client: 35 * time.Second, node: 70 * time.Second} {
			e.write(secure.CAFile, cas[0].Certificate)
			e.issue(cas[0], valid)
		}
		listener := &secureListener{Listener: bufconn.Listen(1 << 16), credentials: node.load()}
		server := grpc.NewServer()
		healthpb.RegisterHealthServer(server, slowService{})
		go func() { _ = server.Serve(listener) }()
		defer server.Stop()
		open := func(ctx context.Context, _ string) (net.Conn, error) { return listener.DialContext(ctx) }
		conn, err := Node("node:1", (&Secure{Credentials: client.load()}).Open(open, 1, time.Minute))
		require.NoError(t, err)
		defer conn.Close()

		var calls sync.WaitGroup
		for _, step := range []func(){
			func() {},
			func() { client.issue(cas[0], time.Hour) },
			func() {},
			func() { node.issue(cas[0], time.Hour) },
			func() {},
			func() {
				client.write(secure.CAFile, slices.Concat(cas[0].Certificate, cas[1].Certificate))
				node.write(secure.CAFile, slices.Concat(cas[0].Certificate, cas[1].Certificate))
			},
			func() { client.issue(cas[1], time.Hour) },
			func() { node.issue(cas[1], time.Hour) },
			func() { client.write(secure.CAFile, cas[1].Certificate) },
			func() { node.write(secure.CAFile, cas[1].Certificate) },
		} {
			step()
			for range 50 {
				calls.Go(func() {
					if _, err := healthpb.NewHealthClient(conn).Check(t.Context(), &healthpb.HealthCheckRequest{}); err != nil {
						t.Errorf("at %s: %v", time.Now().Format(time.TimeOnly), err)
					}
				})
				time.Sleep(300 * time.Millisecond)
			}
		}
		calls.Wait()
		require.EqualValues(t, 6, listener.accepted.Load(), "one more connection for each of the client's four changes, and one before the node's certificate expires")
	})
}
