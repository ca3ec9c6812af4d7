package live

import (
	"errors"
	"net"
	"path/filepath"
	"runtime"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/internal/testsize"
)

// floodMemory is what a flood of connections may cost a node: it has at most 1024 of them at a
// time.
const floodMemory = 256 << 20

// Connections that say nothing, or never finish their handshake, cost a node bounded memory and
// keep no client out. Method: 10,000 of them, or as many as the system lets this process open.
func TestAFloodOfHalfOpenConnectionsIsBounded(t *testing.T) {
	testsize.Require(t, testsize.Full)
	if runtime.GOOS != "linux" {
		t.Skip("it knows the memory of processes on Linux only")
	}
	ctx, certs := testContext(t), createCerts(t, "--nodes", "1=127.0.0.1")
	operator := filepath.Join(certs, "operator")
	c := newCluster(t, ClusterConfig{Nodes: 1, TLSDir: operator, Flags: []string{"--tls-dir", filepath.Join(certs, "node-1")}})
	require.NoError(t, c.Start(ctx, 1))
	l := newLoad(t, c, LoadConfig{Seed: 1, TLSDir: operator})
	require.NoError(t, l.FirstWrite(ctx))
	before := residentBytes(t, c, 1)

	opened := 0
	for ; opened < 10_000; opened++ {
		conn, err := net.Dial("tcp", c.Listen(1))
		if errors.Is(err, syscall.EMFILE) {
			break
		}
		require.NoError(t, err)
		defer conn.Close()
		if opened%2 == 0 {
			_, _ = conn.Write([]byte{22, 3, 1, 2, 0}) // the head of a ClientHello; the node may have hung up
		}
		if opened%1000 == 999 {
			require.NoError(t, l.FirstWrite(ctx))
		}
	}
	more := residentBytes(t, c, 1) - before
	t.Logf("%d connections, %d KiB more memory", opened, more>>10)
	require.Greater(t, opened, 500)
	require.Less(t, more, int64(floodMemory))
}
