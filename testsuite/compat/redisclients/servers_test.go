package redisclients

import (
	"bufio"
	"flag"
	"io"
	"net"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"
	"github.com/redis/go-redis/v9/logging"
	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/internal/testport"
	"github.com/holdfastdb/holdfast/internal/testsize"
)

var control = flag.Bool("control", false, "run the tests of libraries against redis-server, to check the tests themselves")

func TestMain(m *testing.M) {
	logging.Disable() // go-redis logs each failure to connect, and the fault tests cause thousands
	os.Exit(m.Run())
}

func long() bool { return testsize.AtLeast(testsize.Long) }

// newClient returns a client that does not time out, however busy the machine is. It does not retry
// commands, so the test sees every error.
func newClient(t *testing.T, address string) *redis.Client {
	c := redis.NewClient(&redis.Options{
		Addr: address, MaxRetries: -1, DialTimeout: hang, ReadTimeout: hang, WriteTimeout: hang, PoolTimeout: hang,
	})
	t.Cleanup(func() { _ = c.Close() })
	return c
}

// threeNodes returns the Redis addresses of the nodes of a new cluster, once each accepts writes.
func threeNodes(t *testing.T) []string {
	if *control {
		address := startRedis(t)
		return []string{address, address, address}
	}
	var addresses []string
	for _, port := range newTrio(t, hang).redis {
		r := newClient(t, port.Addr().String())
		require.Eventually(t, func() bool { return r.Del(t.Context(), "ready").Err() == nil }, hang, 10*time.Millisecond)
		addresses = append(addresses, port.Addr().String())
	}
	return addresses
}

// startRedis returns the address of a real Redis.
func startRedis(t *testing.T) string {
	program := redisTool(t, "redis-server")
	address := testport.Address(t)
	host, port, err := net.SplitHostPort(address)
	require.NoError(t, err)
	cmd := exec.CommandContext(t.Context(), program, "--bind", host, "--port", port, "--save", "", "--dir", t.TempDir())
	log, err := cmd.StdoutPipe()
	require.NoError(t, err)
	require.NoError(t, cmd.Start())
	t.Cleanup(func() { _ = cmd.Wait() })
	for lines := bufio.NewScanner(log); lines.Scan(); {
		if strings.Contains(lines.Text(), "Ready to accept connections") {
			go io.Copy(io.Discard, log)
			if newClient(t, address).ExpireNX(t.Context(), "none", time.Hour).Err() != nil {
				t.Skip("there is no redis-server of version 7 or newer here")
			}
			return address
		}
	}
	require.FailNow(t, "redis-server does not start")
	return ""
}
