package live

import (
	"fmt"
	"net"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"
)

// Goal: PROC-2, the end of a process counts as a kill only if it was one. Method: a node is ended
// without the cluster's knowledge.
func TestNodeThatEndedByItselfCannotBeKilled(t *testing.T) {
	t.Parallel()
	c := startCluster(t)
	require.NoError(t, c.process(2).Kill())
	require.Equal(t, []uint64{2}, c.crashed())
	require.Error(t, c.Kill9(t.Context(), 2))
}

const (
	orphanBinary = "LIVE_ORPHAN_BINARY"
	orphanDir    = "LIVE_ORPHAN_DIR"
)

// Goal: PROC-1, nodes do not outlive the process that started them, even if it does not close its
// cluster. Method: this test starts itself again; that process starts a node, pauses it, and ends
// at once.
func TestNodesDoNotOutliveTheProcessThatStartedThem(t *testing.T) {
	t.Parallel()
	if binary := os.Getenv(orphanBinary); binary != "" {
		c, err := NewCluster(ClusterConfig{Binary: binary, Dir: os.Getenv(orphanDir), Name: "orphan", Nodes: 2})
		require.NoError(t, err)
		require.NoError(t, c.StartAll(t.Context(), 1, 2))
		require.NoError(t, c.Pause(t.Context(), 2))
		fmt.Println(strings.Join(c.Addresses(), "\n"))
		syscall.Exit(0) // os.Exit sleeps for a second under the race detector
	}
	child := exec.Command(os.Args[0], "-test.run", "^TestNodesDoNotOutliveTheProcessThatStartedThem$")
	child.Env = append(os.Environ(), orphanBinary+"="+program(t), orphanDir+"="+t.TempDir())
	out, err := child.CombinedOutput()
	require.NoError(t, err, "%s", out)
	addresses := strings.Fields(string(out))
	require.Len(t, addresses, 2, "%s", out)
	for _, address := range addresses {
		require.NoError(t, await(testContext(t), "nobody to listen on "+address, func() (bool, error) {
			conn, err := net.Dial("tcp", address)
			if err != nil {
				return true, nil
			}
			return false, conn.Close()
		}))
	}
}
