package redisclients

import (
	"bytes"
	"context"
	"net"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// install runs a command that installs what is named. If that fails, the test is skipped.
func install(t *testing.T, name string, command ...string) {
	t.Helper()
	if _, err := exec.LookPath(command[0]); err != nil {
		t.Skipf("there is no %s here", command[0])
	}
	ctx, cancel := context.WithTimeout(t.Context(), hang)
	defer cancel()
	cmd := exec.CommandContext(ctx, command[0], command[1:]...)
	cmd.WaitDelay = time.Second // for processes of its own that hold its output
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Skipf("%s is not installed, because %s failed: %v\n%s", name, command[0], err, out)
	}
}

// fromCondaForge installs packages with micromamba, and returns the directory of their programs.
func fromCondaForge(t *testing.T, names ...string) string {
	t.Helper()
	dir := t.TempDir()
	create := []string{"micromamba", "create", "--yes", "--quiet", "--prefix", dir, "--override-channels", "--channel", "conda-forge"}
	install(t, names[0], append(create, names...)...)
	return filepath.Join(dir, "bin")
}

// run returns what a program prints. The program must succeed.
func run(t *testing.T, input string, command ...string) string {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), hang)
	defer cancel()
	cmd := exec.CommandContext(ctx, command[0], command[1:]...)
	var messages bytes.Buffer
	cmd.Stdin, cmd.Stderr = strings.NewReader(input), &messages
	out, err := cmd.Output()
	require.NoError(t, err, "%s\n%s%s", strings.Join(command, " "), out, &messages)
	return string(out)
}

// newPort returns the port of a new cluster.
func newPort(t *testing.T) string {
	_, port, err := net.SplitHostPort(serve(t))
	require.NoError(t, err)
	return port
}

// redisTool returns the path of a program of Redis, which it installs if necessary.
func redisTool(t *testing.T, name string) string {
	if path, err := exec.LookPath(name); err == nil {
		return path
	}
	if _, err := exec.LookPath("micromamba"); err != nil {
		t.Skipf("there is no %s here: install Debian's package redis-server, or micromamba", name)
	}
	return filepath.Join(fromCondaForge(t, "redis-server=7.2"), name)
}

// RCLI-2: redis-cli prints what it prints with Redis, also with --scan and --pipe.
func TestRedisCLIWorks(t *testing.T) {
	t.Parallel()
	cli := redisTool(t, "redis-cli")
	port := newPort(t)
	var commands, replies strings.Builder
	for _, x := range [][2]string{
		{"SET user1 john", "OK"},
		{"GET user1", "john"},
		{"GET none", ""},
		{"INCR visits", "1"},
		{"MULTI", "OK"},
		{"INCR visits", "QUEUED"},
		{"GET user1", "QUEUED"},
		{"EXEC", "2\njohn"},
		{"SCAN 0 MATCH user* COUNT 1000", "0\nuser1"},
		{"LPUSH jobs 1", "ERR unknown command 'LPUSH': Holdfast stores only strings, and has no lists\n"},
		{"SET code 1234 PX 100", "OK"},
	} {
		commands.WriteString(x[0] + "\n")
		replies.WriteString(x[1] + "\n")
	}
	require.Equal(t, replies.String(), run(t, commands.String(), cli, "-p", port))
	for run(t, "", cli, "-p", port, "GET", "code") != "\n" {
		time.Sleep(100 * time.Millisecond)
	}
	require.Equal(t, "user1\n", run(t, "", cli, "-p", port, "--scan", "--pattern", "user*"))

	incr := "*2\r\n$4\r\nINCR\r\n$6\r\nvisits\r\n"
	require.Contains(t, run(t, strings.Repeat(incr, 100), cli, "-p", port, "--pipe"), "errors: 0, replies: 100\n")
	require.Equal(t, "102\n", run(t, "", cli, "-p", port, "GET", "visits"))
}

// RCLI-2: redis-benchmark gets to its end, which it does not after an error.
func TestRedisBenchmarkWorks(t *testing.T) {
	t.Parallel()
	benchmark := redisTool(t, "redis-benchmark")
	out := run(t, "", benchmark, "-p", newPort(t), "-q", "-n", "2000", "-P", "16", "-r", "1000", "-t", "ping,set,get,incr,mset")
	for _, name := range []string{"PING_INLINE", "PING_MBULK", "SET", "GET", "INCR", "MSET (10 keys)"} {
		require.Regexp(t, regexp.QuoteMeta(name)+`: [0-9.]+ requests per second`, out)
	}
}
