package driver

import (
	"context"
	"io"
	"net"
)

// Driver connects clients to the system under test.
type Driver interface {
	// Open returns a client. It should not wait for the server: a client connects when it first
	// needs to, and again after an error. An error from Open ends the run.
	Open(ctx context.Context, env Env) (Client, error)
}

// Client performs operations, one at a time.
type Client interface {
	// Do performs an operation. See the package's invariants for the meaning of errors.
	Do(ctx context.Context, op Op) (Result, error)
	Close() error
}

// Validator is a Driver that can reject a test before any node is started.
type Validator interface {
	// Validate returns an error if the driver's settings are wrong, if it needs a port whose name
	// is not among ports, or if it cannot perform one of the kinds. It may return a *SettingError.
	Validate(ports []string, kinds []Kind) error
}

// Digester is a Driver that can summarize the data of one node. At the end of a run, the replicas
// of each shard must agree.
type Digester interface {
	// Digest asks env.Node itself. It returns an error while that node knows that it is behind, and
	// errors.ErrUnsupported if the driver's settings leave nothing to compare.
	Digest(ctx context.Context, env Env) (shard, digest string, err error)
}

// LeaderFinder is a Driver that can tell the leader, so that a test needs no command for that.
type LeaderFinder interface {
	// IsLeader reports whether env.Node regards itself as the leader.
	IsLeader(ctx context.Context, env Env) (bool, error)
}

// Spoiler is a Client that can send a write in a form that every correct server refuses, such as a
// transaction that is rolled back. The run checks that such a write has no effect.
type Spoiler interface {
	// CanSpoil reports whether Spoil works for Write, Insert, Add, Enqueue, Txn or Release.
	CanSpoil(kind Kind) bool
	// Spoil returns a FailedError if the server has refused the write, and nil if it has accepted it.
	Spoil(ctx context.Context, op Op) error
}

// Pauser is a Client that runs in a process of its own. Other clients are paused by holding back
// the traffic of their connections.
type Pauser interface {
	// Pause stops the client's processes until Resume. Both may be called during Do.
	Pause(ctx context.Context) error
	Resume(ctx context.Context) error
}

// Node is a node of the cluster, as clients see it.
type Node struct {
	// ID counts from 1.
	ID int
	// Addresses has a host:port for the name of each port.
	Addresses map[string]string
}

// Env is what a Driver knows about the run.
type Env struct {
	// Client is the number of the client, from 1.
	Client int
	// Node is the node that the client talks to. Clients are spread over the nodes in turn.
	Node Node
	// Nodes are all nodes, in the order of their IDs.
	Nodes []Node
	// Ports are the names of the ports, in the order of the test. The first one is the default.
	Ports []string
	// Workload is the name of the workload.
	Workload string
	// Dial connects to an address of a node (DRIVER-3).
	Dial func(ctx context.Context, address string) (net.Conn, error)
	// Command expands the placeholders of a shell command for Node.
	Command func(template string) (string, error)
	// Dir is the working directory for a client's program, and Log receives its diagnostics.
	Dir string
	Log io.Writer
}

// Func is a Driver that consists of its Open method.
type Func func(ctx context.Context, env Env) (Client, error)

// Open implements Driver.
func (f Func) Open(ctx context.Context, env Env) (Client, error) { return f(ctx, env) }

// ClientFunc is a Client that has nothing to close.
type ClientFunc func(ctx context.Context, op Op) (Result, error)

// Do implements Client.
func (f ClientFunc) Do(ctx context.Context, op Op) (Result, error) { return f(ctx, op) }

// Close implements Client.
func (ClientFunc) Close() error { return nil }
