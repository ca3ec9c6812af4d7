package cli_test

import (
	"net"
	"os"
	"os/exec"
	"os/signal"
	"strings"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/exit"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/testnode"
	"github.com/holdfastdb/holdfast/kv/client"
)

// startLockServer starts a cluster of one node, and makes it the default of the programs that the
// test runs.
func startLockServer(t *testing.T) *client.Client {
	n := testnode.Start(t)
	// The program would obey the caller's variables, or warn about those that are meant for tests.
	for _, variable := range os.Environ() {
		if name, _, _ := strings.Cut(variable, "="); strings.HasPrefix(name, "HOLDFAST_") {
			t.Setenv(name, "") // This restores it after the test.
			require.NoError(t, os.Unsetenv(name))
		}
	}
	t.Setenv("HOLDFAST_ENDPOINTS", n.Address)
	t.Setenv("HOLDFAST_TIMEOUT", "10m")
	return n.Client
}

func runAsProgram(args ...string) (code int, output string) {
	cmd := exec.Command(os.Args[0], args...)
	cmd.Env = append(os.Environ(), asProgram+"=1")
	out, _ := cmd.CombinedOutput()
	return cmd.ProcessState.ExitCode(), string(out)
}

func TestLockAndElect(t *testing.T) {
	cl := startLockServer(t)
	t.Run("the command's result is passed on, with no warning about the token", func(t *testing.T) {
		code, output := runAsProgram("lock", "outer", "--ttl", "1h", "--", os.Args[0], "lock", "outer", "--ttl", "1h", "--no-wait", "--", "true")
		require.Equal(t, exit.ConditionFailed, code, output)
		require.Contains(t, output, "outer is held by another process")
		require.NotContains(t, output, "warning")
	})
	t.Run("a missing command is named", func(t *testing.T) {
		code, output := runAsProgram("lock", "outer", "--ttl", "1h", "--no-wait", "--", "/missing")
		require.Equal(t, 127, code, output)
		require.Contains(t, output, "cannot run /missing")
	})
	t.Run("SIGHUP releases the leadership", func(t *testing.T) {
		if signal.Ignored(syscall.SIGHUP) {
			t.Skip("the tests run under nohup")
		}
		x := onTerminal(t, "elect", "boss", "--ttl", "1h")
		x.await("elected")
		require.NoError(t, x.cmd.Process.Signal(syscall.SIGHUP))
		require.NoError(t, x.cmd.Wait())
		_, token, err := cl.Holder(t.Context(), "boss")
		require.NoError(t, err)
		require.Zero(t, token)
	})
	for _, args := range [][]string{{"elect", "lost"}, {"lock", "lost", "--", "sh", "-c", "echo elected; sleep 3600"}} {
		t.Run(args[0]+" fails when its key is deleted", func(t *testing.T) {
			x := onTerminal(t, append([]string{args[0], "--ttl", "1h"}, args[1:]...)...)
			x.await("elected")
			for p, err := range cl.Scan(t.Context(), []byte("lock/{lost}/")) {
				require.NoError(t, err)
				_, err = cl.Delete(t.Context(), p.Key)
				require.NoError(t, err)
			}
			x.await("its key was deleted")
			require.Error(t, x.cmd.Wait())
			require.Equal(t, exit.Failure, x.cmd.ProcessState.ExitCode())
		})
	}
}

func TestLockNamesTheReasonForNotRunning(t *testing.T) {
	silent, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	defer silent.Close()
	endpoints := " --endpoints " + silent.Addr().String()
	requireExits(t, []exitCase{
		{"lock job --no-wait --wait 1s -- true", nil, exit.Usage, "--no-wait contradicts --wait"},
		{"lock job --kill-after -1s -- true", nil, exit.Usage, "--kill-after must not be negative"},
		{"elect job --wait 20ms" + endpoints, nil, exit.NotApplied, "the cluster did not answer"},
		{"elect job --no-wait --timeout 20ms" + endpoints, nil, exit.NotApplied, "the cluster did not answer"},
	})
	offline(t).fail(t, exit.Usage, "NAME must not be empty", "lock", "", "--", "true")
}
