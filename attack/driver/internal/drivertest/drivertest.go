package drivertest

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/attack/driver"
	"github.com/holdfastdb/holdfast/attack/process"
)

// Patience bounds waits that only a broken driver exhausts.
const Patience = 40 * time.Second

// Server connects to one server of a test.
type Server func(ctx context.Context) (net.Conn, error)

// Address returns the address of a node. It has a meaning only for the Dial of an Env.
func Address(id int) string { return fmt.Sprintf("node%d.test:1", id) }

// Env returns an environment with one node for each server, in which the client talks to node 1.
func Env(servers ...Server) driver.Env {
	env := driver.Env{Client: 1, Ports: []string{"client"}, Command: func(s string) (string, error) { return s, nil }}
	for i := range servers {
		env.Nodes = append(env.Nodes, driver.Node{ID: i + 1, Addresses: map[string]string{"client": Address(i + 1)}})
	}
	env.Node = env.Nodes[0]
	env.Dial = func(ctx context.Context, address string) (net.Conn, error) {
		for i, server := range servers {
			if address == Address(i+1) {
				return server(ctx)
			}
		}
		return nil, fmt.Errorf("%s is not a node", address)
	}
	return env
}

// Down is a server that refuses connections.
func Down(context.Context) (net.Conn, error) { return nil, errors.New("connection refused") }

// Listening returns the server behind a listener.
func Listening(l net.Listener) Server {
	return func(ctx context.Context) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, l.Addr().Network(), l.Addr().String())
	}
}

// Start runs a server that creates a Unix socket in its working directory. It skips the test if the
// program is not installed.
func Start(t *testing.T, socket string, argv ...string) Server {
	if _, err := exec.LookPath(argv[0]); err != nil {
		t.Skipf("%s is not installed", argv[0])
	}
	// The names of t.TempDir are too long for a socket.
	dir, err := os.MkdirTemp("", "driver")
	require.NoError(t, err)
	t.Cleanup(func() { os.RemoveAll(dir) })
	group, err := process.Spawn(process.Command{Argv: argv, Dir: dir})
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, group.Kill()) })
	server := func(ctx context.Context) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, "unix", filepath.Join(dir, socket))
	}
	require.Eventually(t, func() bool {
		conn, err := server(t.Context())
		return err == nil && conn.Close() == nil
	}, Patience, 10*time.Millisecond, "%s does not listen", argv[0])
	return server
}

// Client is a client that a test closes at its end.
type Client struct {
	driver.Client
	t *testing.T
}

// Open opens a client.
func Open(t *testing.T, d driver.Driver, env driver.Env) Client {
	c, err := d.Open(t.Context(), env)
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, c.Close()) })
	return Client{c, t}
}

// Try performs an operation.
func (c Client) Try(op driver.Op) (driver.Result, error) {
	ctx, cancel := context.WithTimeout(c.t.Context(), Patience)
	defer cancel()
	return c.Do(ctx, op)
}

// Must performs an operation that must succeed.
func (c Client) Must(op driver.Op) driver.Result {
	c.t.Helper()
	result, err := c.Try(op)
	require.NoError(c.t, err, "%+v", op)
	return result
}

// Expect performs an operation whose error must have an Outcome and contain a text.
func (c Client) Expect(op driver.Op, outcome, text string) {
	c.t.Helper()
	_, err := c.Try(op)
	require.ErrorContains(c.t, err, text)
	require.Equal(c.t, outcome, Outcome(err), "%v", err)
}

// Outcome returns "ok", "fatal", "failed" or "unknown".
func Outcome(err error) string {
	if _, ok := errors.AsType[*driver.FatalError](err); ok {
		return "fatal"
	}
	if _, ok := errors.AsType[*driver.FailedError](err); ok {
		return "failed"
	}
	if err != nil {
		return "unknown"
	}
	return "ok"
}

// The operations of tests that do not care about keys and values.
var (
	Read  = driver.Op{Kind: driver.Read, Key: "k"}
	Write = driver.Op{Kind: driver.Write, Key: "k", Value: "1"}
)

// Register checks the operations on a register that does not exist yet.
func (c Client) Register() {
	cas := func(from, to string) bool {
		return c.Must(driver.Op{Kind: driver.CAS, Key: "k", From: from, Value: to}).Applied
	}
	require.Equal(c.t, driver.Result{}, c.Must(Read))
	require.False(c.t, cas("1", "2"))
	c.Must(Write)
	require.False(c.t, cas("3", "4"))
	require.Equal(c.t, driver.Result{Found: true, Value: "1"}, c.Must(Read))
	require.True(c.t, cas("1", "5"))
	require.Equal(c.t, driver.Result{Found: true, Value: "5"}, c.Must(Read))
}

// Set checks the operations on sets, where the key of one set is a prefix of another.
func (c Client) Set() {
	members := driver.Op{Kind: driver.Members, Key: "s"}
	require.Empty(c.t, c.Must(members).Values)
	c.Must(driver.Op{Kind: driver.Insert, Key: "s", Value: "1"})
	c.Must(driver.Op{Kind: driver.Insert, Key: "s", Value: "20"})
	c.Must(driver.Op{Kind: driver.Insert, Key: "s0", Value: "3"})
	require.ElementsMatch(c.t, []string{"1", "20"}, c.Must(members).Values)
}

// Counter checks the operations on a counter.
func (c Client) Counter() {
	count := driver.Op{Kind: driver.Count, Key: "c"}
	require.Zero(c.t, c.Must(count).Count)
	c.Must(driver.Op{Kind: driver.Add, Key: "c", Delta: 5})
	c.Must(driver.Op{Kind: driver.Add, Key: "c", Delta: -7})
	require.EqualValues(c.t, -2, c.Must(count).Count)
}

// Transactions checks transactions on lists and registers.
func (c Client) Transactions() {
	step := func(kind driver.StepKind, key, value string, values ...string) driver.Step {
		return driver.Step{Kind: kind, Key: key, Value: value, Values: values}
	}
	for _, want := range [][]driver.Step{
		{step("r", "x", ""), step("append", "x", "1"), step("append", "x", "2"), step("r", "x", "", "1", "2"), step("w", "y", "3")},
		{step("append", "x", "4"), step("r", "y", "", "3"), step("w", "y", "5")},
		{step("r", "y", "", "5"), step("r", "x", "", "1", "2", "4")},
	} {
		op := driver.Op{Kind: driver.Txn}
		for _, s := range want {
			op.Steps = append(op.Steps, step(s.Kind, s.Key, s.Value))
		}
		require.Equal(c.t, want, c.Must(op).Steps)
	}
}

// Queue checks the operations on a queue, whose values do not sort in their order.
func (c Client) Queue() {
	dequeue := driver.Op{Kind: driver.Dequeue, Key: "q"}
	c.Must(driver.Op{Kind: driver.Enqueue, Key: "q", Value: "9"})
	c.Must(driver.Op{Kind: driver.Enqueue, Key: "q", Value: "10"})
	require.Equal(c.t, driver.Result{Found: true, Value: "9"}, c.Must(dequeue))
	require.Equal(c.t, driver.Result{Found: true, Value: "10"}, c.Must(dequeue))
	require.Equal(c.t, driver.Result{}, c.Must(dequeue))
}

// Spoil sends an invalid write.
func (c Client) Spoil(op driver.Op) error {
	spoiler := c.Client.(driver.Spoiler)
	require.True(c.t, spoiler.CanSpoil(op.Kind))
	ctx, cancel := context.WithTimeout(c.t.Context(), Patience)
	defer cancel()
	return spoiler.Spoil(ctx, op)
}

// InvalidWrites checks that a server refuses each form of an invalid write, and writes nothing.
func (c Client) InvalidWrites() {
	const key, forms = "invalid", 3
	for _, op := range []driver.Op{
		{Kind: driver.Write, Key: key, Value: "1"},
		{Kind: driver.Insert, Key: key, Value: "1"},
		{Kind: driver.Add, Key: key, Delta: 1},
		{Kind: driver.Txn, Steps: []driver.Step{{Kind: driver.StepAppend, Key: key, Value: "1"}}},
	} {
		for range forms {
			err := c.Spoil(op)
			require.Equal(c.t, "failed", Outcome(err), "%v", err)
		}
	}
	require.False(c.t, c.Must(driver.Op{Kind: driver.Read, Key: key}).Found)
	require.Empty(c.t, c.Must(driver.Op{Kind: driver.Members, Key: key}).Values)
}
