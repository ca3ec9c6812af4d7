package released

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/kv/client"
	"github.com/holdfastdb/holdfast/testsuite/live"
)

// site is a cluster with the directory of its set, and the program that runs its nodes and
// commands.
type site struct {
	*live.Cluster
	binary, dir string
	// operator is the directory with the operator's certificate, "" in an insecure cluster.
	operator  string
	keyspaces keyspacePorts
}

// newSite prepares a cluster like that of the set, and starts nothing.
func (s set) newSite(t *testing.T, binary, dir string, nodes int) *site {
	t.Helper()
	c := &site{binary: binary, dir: dir, keyspaces: s.keyspacePorts(t, dir)}
	cfg := live.ClusterConfig{Binary: binary, Dir: dir, Name: cluster, Nodes: nodes, Partitions: s.partitions, Flags: s.flags}
	if s.secure {
		c.operator = c.path("certs/operator")
		cfg.TLSDir = c.operator
	}
	cfg.Command = func(l *live.Cluster, id uint64) (string, []string) {
		flags := c.keyspaces.flags(id)
		if s.secure {
			flags = append(flags, "--tls-dir", c.path(fmt.Sprint("certs/node-", id)))
		}
		return binary, l.Args(id, flags...)
	}
	var err error
	c.Cluster, err = live.NewCluster(cfg)
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, c.Close()) })
	return c
}

func (c *site) path(name string) string { return filepath.Join(c.dir, filepath.FromSlash(name)) }

// asOperator returns the flags with which a command reaches the cluster.
func (c *site) asOperator() []string {
	flags := []string{"--endpoints", strings.Join(c.Addresses(), ",")}
	if c.operator != "" {
		flags = append(flags, "--tls-dir", c.operator)
	}
	return flags
}

// run executes a command as the operator. It must succeed.
func (c *site) run(ctx context.Context, t *testing.T, args ...string) live.Exit {
	t.Helper()
	exit, err := live.Exec(ctx, "", c.binary, append(args, c.asOperator()...)...)
	require.NoError(t, err)
	require.Zero(t, exit.Code, "%v: %v", args, exit)
	return exit
}

// dial returns a client with the certificates of a directory, if any.
func (c *site) dial(ctx context.Context, t *testing.T, tlsDir string) *client.Client {
	t.Helper()
	user, err := client.Dial(ctx, client.Config{Endpoints: c.Addresses(), TLSDir: tlsDir, RequestTimeout: time.Minute})
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, user.Close()) })
	return user
}

// background starts a command as the operator, and returns a function that kills it.
func (c *site) background(ctx context.Context, t *testing.T, output string, args ...string) (kill func()) {
	t.Helper()
	out, err := os.Create(output)
	require.NoError(t, err)
	cmd := exec.CommandContext(ctx, c.binary, slices.Concat(args[:1], c.asOperator(), args[1:])...)
	cmd.Stdout, cmd.Stderr = out, out
	stdin, err := cmd.StdinPipe() // a child process that reads it ends with the command
	require.NoError(t, err)
	require.NoError(t, cmd.Start())
	kill = sync.OnceFunc(func() {
		_ = cmd.Process.Kill()
		_, _, _ = cmd.Wait(), stdin.Close(), out.Close() // it was killed, so it does not end well
	})
	t.Cleanup(kill)
	return kill
}

// awaitText waits until a file contains a text, and returns its content.
func awaitText(ctx context.Context, t *testing.T, file, text string) string {
	t.Helper()
	for {
		content, _ := os.ReadFile(file) // it may not exist yet
		if strings.Contains(string(content), text) {
			return string(content)
		}
		require.NoError(t, ctx.Err(), "%s lacks %q: %s", file, text, content)
		time.Sleep(20 * time.Millisecond)
	}
}
