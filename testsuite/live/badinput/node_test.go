package badinput

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"runtime/debug"
	"runtime/metrics"
	"runtime/pprof"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/internal/output"
	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/grpcio/dial"
	"github.com/holdfastdb/holdfast/kv/secure"
	"github.com/holdfastdb/holdfast/kv/server"
)

const (
	// maxHeap bounds the live heap of the node. It is above the sum of the budgets that one flood
	// can fill, and far below what each flood takes without them.
	maxHeap = 768 << 20
	// nodeVariable makes the test program run a node. It holds the nodeSettings.
	nodeVariable = "HOLDFAST_BADINPUT_NODE"
	clusterName  = "badinput"
)

type nodeSettings struct {
	Dir, TLSDir string
	Partitions  int
	New         bool
	// The node inherits the listeners for these addresses, in this order.
	GRPC, Redis, HTTP, Etcd string
}

func TestMain(m *testing.M) {
	if settings := os.Getenv(nodeVariable); settings != "" {
		fmt.Fprintln(os.Stderr, runNode(settings))
		os.Exit(1)
	}
	os.Exit(m.Run())
}

// runNode serves until the node fails, its heap is too large or the test has ended.
func runNode(settings string) error {
	var s nodeSettings
	if err := json.Unmarshal([]byte(settings), &s); err != nil {
		return err
	}
	debug.SetMemoryLimit(maxHeap) // the collector measures the live heap often when it comes close
	ended := make(chan error, 3)
	go func() { ended <- watchHeap() }()
	go func() {
		_, _ = io.Copy(io.Discard, os.Stdin)
		ended <- errors.New("the test has ended")
	}()
	go func() {
		node, err := server.Start(s.config())
		if err == nil {
			err = <-node.Failed()
		}
		ended <- err
	}()
	return <-ended
}

func (s *nodeSettings) config() server.Config {
	return server.Config{
		Node: 1, ClusterName: clusterName, Members: map[env.NodeID]string{1: s.GRPC}, RedisAddress: s.Redis, MetricsAddress: s.HTTP,
		Dir: s.Dir, New: s.New, TLSDir: s.TLSDir, Partitions: s.Partitions, Replicas: min(s.Partitions, 1), CacheBytes: 16 << 20,
		Etcd:   []server.Keyspace{{Name: keyspaceName, Address: s.Etcd}},
		Logger: slog.New(slog.NewTextHandler(os.Stderr, &slog.HandlerOptions{Level: slog.LevelError})),
		Listen: func(_, address string) (net.Listener, error) {
			return net.FileListener(os.NewFile(map[string]uintptr{s.GRPC: 3, s.Redis: 4, s.HTTP: 5, s.Etcd: 6}[address], address))
		},
		// Generated requests contain addresses, which must never be contacted.
		Dial: func(ctx context.Context, address string) (net.Conn, error) {
			if address != s.GRPC {
				return nil, errors.New("the node of this test only connects to itself")
			}
			return dial.TCP(ctx, address)
		},
	}
}

func watchHeap() error {
	live := []metrics.Sample{{Name: "/gc/heap/live:bytes"}}
	for metrics.Read(live); live[0].Value.Uint64() <= maxHeap; metrics.Read(live) {
		time.Sleep(10 * time.Millisecond)
	}
	err := fmt.Errorf("the live heap has %d MiB, the limit is %d MiB", live[0].Value.Uint64()>>20, maxHeap>>20)
	if f, createErr := os.CreateTemp("", "badinput-*.pprof"); createErr == nil {
		return errors.Join(fmt.Errorf("%w: see go tool pprof %s", err, f.Name()), pprof.WriteHeapProfile(f), f.Close())
	}
	return err
}

// node is the process under test. The test keeps its ports open across restarts.
type node struct {
	nodeSettings
	t         *testing.T
	ports     []*os.File
	authority *secure.CA
	process   *exec.Cmd
	log       *output.Buffer
	// running ends with the process.
	running context.Context
}

func startNode(t *testing.T, partitions int, tls bool) *node {
	n := &node{t: t, nodeSettings: nodeSettings{Dir: filepath.Join(t.TempDir(), "data"), Partitions: partitions, New: true}}
	for _, address := range []*string{&n.GRPC, &n.Redis, &n.HTTP, &n.Etcd} {
		l, err := net.ListenTCP("tcp", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)})
		require.NoError(t, err)
		port, err := l.File()
		require.NoError(t, errors.Join(err, l.Close()))
		t.Cleanup(func() { _ = port.Close() })
		*address, n.ports = l.Addr().String(), append(n.ports, port)
	}
	if tls {
		var err error
		n.authority, _, err = secure.NewCA(clusterName, time.Now())
		require.NoError(t, err)
		n.TLSDir = n.certify(secure.Node, "1")
	}
	n.start()
	t.Cleanup(n.kill)
	return n
}

func (n *node) start() {
	settings, err := json.Marshal(n.nodeSettings)
	require.NoError(n.t, err)
	program, err := os.Executable()
	require.NoError(n.t, err)
	process := exec.Command(program)
	n.log, n.New = &output.Buffer{}, false
	// The node is killed in the end, so it must report a data race by exiting at once.
	process.Env = append(os.Environ(), nodeVariable+"="+string(settings), "GORACE=halt_on_error=1")
	process.ExtraFiles, process.Stderr = n.ports, n.log
	_, err = process.StdinPipe()
	require.NoError(n.t, err)
	require.NoError(n.t, process.Start())
	running, ended := context.WithCancel(context.Background())
	go func() {
		defer ended()
		_ = process.Wait() // its log says why
	}()
	n.process, n.running = process, running
}

func (n *node) kill() {
	_ = n.process.Process.Kill() // it may have ended
	<-n.running.Done()
}

// certify returns a directory with a new certificate.
func (n *node) certify(role secure.Role, name string) string {
	id, dir := secure.Identity{Cluster: clusterName, Role: role, Name: name}, n.t.TempDir()
	certificate, key, err := n.authority.Issue(id, []string{"127.0.0.1"}, time.Now())
	require.NoError(n.t, err)
	for file, data := range map[string][]byte{secure.CAFile: n.authority.Certificate, secure.CertificateFile: certificate, secure.KeyFile: key} {
		require.NoError(n.t, os.WriteFile(filepath.Join(dir, file), data, 0o600))
	}
	return dir
}

// opener connects in a role. It does not use TLS if the role is empty or the node does not.
func (n *node) opener(role secure.Role, name string) dial.Func {
	if n.authority == nil || role == "" {
		return dial.TCP
	}
	credentials, err := secure.Load(n.certify(role, name), slog.New(slog.DiscardHandler))
	require.NoError(n.t, err)
	return (&dial.Secure{Credentials: credentials}).Open(nil, 0, time.Minute)
}
