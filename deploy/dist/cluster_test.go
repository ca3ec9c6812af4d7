package main

import (
	"bytes"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

const (
	sourceTree = "../.."
	// timeout bounds each wait. It is generous, because the machine may be busy.
	timeout = 5 * time.Minute
)

// gitEnv isolates git from the user's settings and from the network.
var gitEnv = []string{
	"GIT_CONFIG_GLOBAL=" + os.DevNull, "GIT_CONFIG_NOSYSTEM=1", "GIT_ALLOW_PROTOCOL=file",
	"GIT_AUTHOR_NAME=test", "GIT_AUTHOR_EMAIL=test@example.com", "GIT_AUTHOR_DATE=2026-01-02T03:04:05Z",
	"GIT_COMMITTER_NAME=test", "GIT_COMMITTER_EMAIL=test@example.com", "GIT_COMMITTER_DATE=2026-01-02T03:04:05Z",
}

// need skips the test if a program is missing, or fails it in CI.
func need(t *testing.T, program string) {
	t.Helper()
	if _, err := exec.LookPath(program); err == nil {
		return
	}
	if os.Getenv("CI") != "" {
		t.Fatalf("%s is not installed", program)
	}
	t.Skipf("%s is not installed", program)
}

// run runs a program that must succeed, and returns its output.
func run(t *testing.T, dir string, env []string, program string, args ...string) string {
	t.Helper()
	out, err := output(dir, env, program, args...)
	require.NoError(t, err, "%s", out)
	return string(out)
}

func writeFile(t *testing.T, path, content string) {
	t.Helper()
	require.NoError(t, os.MkdirAll(filepath.Dir(path), 0o755))
	require.NoError(t, os.WriteFile(path, []byte(content), 0o755))
}

func readFile(t *testing.T, path string) string {
	t.Helper()
	content, err := os.ReadFile(path)
	require.NoError(t, err)
	return string(content)
}

// freeAddresses returns n different addresses on which nothing listens.
func freeAddresses(t *testing.T, n int) []string {
	var addresses []string
	for range n {
		l, err := net.Listen("tcp", "127.0.0.1:0")
		require.NoError(t, err)
		defer l.Close()
		addresses = append(addresses, l.Addr().String())
	}
	return addresses
}

// installed is a program that runs outside the source tree.
type installed struct {
	t       *testing.T
	program string
}

// command returns a command with an empty working directory, and no environment but a timeout.
func (h installed) command(args ...string) *exec.Cmd {
	cmd := exec.CommandContext(h.t.Context(), h.program, args...)
	cmd.Dir, cmd.Env = h.t.TempDir(), []string{"HOLDFAST_TIMEOUT=" + timeout.String()}
	return cmd
}

// run returns the exit code and the combined output of a command.
func (h installed) run(args ...string) (int, string) {
	cmd := h.command(args...)
	out, err := cmd.CombinedOutput()
	require.NotNil(h.t, cmd.ProcessState, "%v", err)
	return cmd.ProcessState.ExitCode(), string(out)
}

func (h installed) succeed(args ...string) string {
	h.t.Helper()
	code, out := h.run(args...)
	require.Zero(h.t, code, "%v: %s", args, out)
	return out
}

// start starts a node as systemd does with Type=notify, and waits until it is ready. At the end of
// the test, SIGTERM must stop it cleanly.
func (h installed) start(args ...string) {
	t := h.t
	dir, err := os.MkdirTemp("", "notify") // the path of a socket must be short
	require.NoError(t, err)
	socket, err := net.ListenPacket("unixgram", filepath.Join(dir, "s"))
	require.NoError(t, err)
	var log bytes.Buffer
	cmd := h.command(args...)
	cmd.Env, cmd.Stderr = append(cmd.Env, "NOTIFY_SOCKET="+socket.LocalAddr().String()), &log
	cmd.Cancel, cmd.WaitDelay = func() error { return cmd.Process.Signal(syscall.SIGTERM) }, timeout
	require.NoError(t, cmd.Start())
	ready, ended := make(chan struct{}, 1), make(chan struct{})
	go func() {
		_ = cmd.Wait() // the cleanup checks the exit code
		close(ended)
	}()
	go awaitReady(socket, ready)
	t.Cleanup(func() {
		<-ended
		_, _ = socket.Close(), os.RemoveAll(dir)
		require.Zero(t, cmd.ProcessState.ExitCode(), "%v:\n%s", args, &log)
	})
	select {
	case <-ready:
	case <-ended:
		t.Fatal("the node ended before it was ready")
	case <-time.After(timeout):
		t.Fatal("the node did not report that it is ready")
	}
}

// awaitReady reads notifications until the socket is closed, so that the node never blocks on it.
func awaitReady(socket net.PacketConn, ready chan<- struct{}) {
	message := make([]byte, 4096)
	for {
		n, _, err := socket.ReadFrom(message)
		if err != nil {
			return
		}
		if slices.Contains(strings.Fields(string(message[:n])), "READY=1") && len(ready) == 0 {
			ready <- struct{}{}
		}
	}
}

// writeKey writes a key through the first node, and reads it through the last.
func (h installed) writeKey(addresses []string) {
	h.succeed("put", "greeting", "hello", "--endpoints", addresses[0])
	require.Equal(h.t, "hello\n", h.succeed("get", "greeting", "--endpoints", addresses[len(addresses)-1]))
}

// checkWithoutSource checks that embedded files are available, and that the commands that need the
// source tree say so.
func (h installed) checkWithoutSource() {
	require.Contains(h.t, h.succeed("sim", "mutants", "--list"), "ELEC-01")
	for _, line := range []string{"sim mutants ELEC-01", "sim shrink --mutant ELEC-01", "play --bug ELEC-01"} {
		code, out := h.run(strings.Fields(line)...)
		require.NotZero(h.t, code, line)
		require.Contains(h.t, out, "requires the source tree", line)
		require.Contains(h.t, out, "clone of the repository", line)
	}
}
