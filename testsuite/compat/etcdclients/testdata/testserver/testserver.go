// Package testserver takes the place of the package with this name in a temporary copy of
// k8s.io/apiserver, so that the tests of its storage layer get Holdfast instead of etcd.
package testserver

import (
	"context"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/kubernetes"
	"go.etcd.io/etcd/server/v3/embed"
	"go.uber.org/zap"
	"google.golang.org/grpc"
	"google.golang.org/grpc/backoff"
	storagetesting "k8s.io/apiserver/pkg/storage/testing"
)

// free has the reserved addresses that no node uses, in pairs of the form PEER,ETCD.
var free = make(chan string, 100)

func init() {
	for _, pair := range strings.Fields(os.Getenv("TESTSERVER_ADDRESSES")) {
		free <- pair
	}
}

// NewTestConfig returns a configuration of which only the progress interval has an effect.
func NewTestConfig(testing.TB) *embed.Config { return &embed.Config{} }

// RunEtcd returns a client of an empty keyspace, whose node runs until the test ends.
func RunEtcd(t testing.TB, cfg *embed.Config) *kubernetes.Client {
	pair := <-free
	peer, port, _ := strings.Cut(pair, ",")
	args := []string{"server", "--id", "1", "--peers", "1=" + peer, "--data", t.TempDir(), "--new", "--partitions", "1", "--etcd-listen", "test=" + port}
	if cfg != nil && cfg.WatchProgressNotifyInterval > 0 {
		args = append(args, "--etcd-progress-interval", cfg.WatchProgressNotifyInterval.String())
	}
	node := exec.Command(os.Getenv("TESTSERVER_PROGRAM"), args...)
	require.NoError(t, node.Start())
	t.Cleanup(func() {
		_ = node.Process.Kill()
		_ = node.Wait()
		free <- pair
	})

	quickly := grpc.ConnectParams{Backoff: backoff.Config{BaseDelay: 20 * time.Millisecond, Multiplier: 1, MaxDelay: time.Second}, MinConnectTimeout: time.Minute}
	c, err := kubernetes.New(clientv3.Config{Endpoints: []string{port}, Logger: zap.NewNop(), DialOptions: []grpc.DialOption{grpc.WithConnectParams(quickly)}})
	require.NoError(t, err)
	t.Cleanup(func() { _ = c.Close() })
	ctx, cancel := context.WithTimeout(context.Background(), 3*time.Minute)
	defer cancel()
	_, err = c.KV.Get(ctx, "ready")
	require.NoError(t, err)

	// Some tests inspect the calls that were made.
	recorder := storagetesting.NewKubernetesRecorder(c.Kubernetes)
	c.KV, c.Kubernetes = storagetesting.NewKVRecorder(c.KV, recorder), recorder
	return c
}
