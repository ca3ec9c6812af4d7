package simulate

import (
	"context"
	"fmt"
	"log"
	"os"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/holdfastdb/holdfast/attack"
	"github.com/holdfastdb/holdfast/attack/driver"
)

// Server is the program under test.
type Server struct {
	// Main runs a node from its start until it is killed. If Main returns, panics or calls os.Exit,
	// the node has exited. All nodes share the package-level variables of one process.
	Main func(Node)
	// Setup, if it is not nil, prepares the cluster before the clients begin. It is repeated until
	// it succeeds. Its env.Node is node 1.
	Setup func(ctx context.Context, env driver.Env) error
}

// Node is one start of one node.
type Node struct {
	// ID counts from 1.
	ID int
	// Dir is the working directory, whose contents survive crashes. Its path may differ between
	// starts.
	Dir string
	// First is set for the very first start of the node, unless the test has CrashFirstStart.
	First bool

	// addresses has the addresses of all nodes for the name of each port.
	addresses map[string][]string
}

// Address returns the host:port of this node for one of the test's ports.
func (n Node) Address(port string) string { return n.All(port)[n.ID-1] }

// All returns the host:port of each node for one of the test's ports, in the order of the IDs.
func (n Node) All(port string) []string {
	if n.addresses[port] == nil {
		panic(fmt.Sprintf("simulate: the test has no port named %q: add it to Test.Ports", port))
	}
	return slices.Clone(n.addresses[port])
}

// Logf adds a line to the log of the calling node. Unlike other logging, it does not change the
// course of a seed, so it serves to look into a failure.
func Logf(format string, args ...any) {
	if !logInSimulation(format, args...) {
		log.Printf(format, args...)
	}
}

// Run attacks a server with a few seeds, and fails the test unless they pass. The test must not
// have shell commands, since the server takes the place of those. If it has neither Faults nor a
// Script, it gets kills, pauses, partitions, delays and slow syncs. Each seed chooses some of the
// faults, and how quickly they follow each other.
//
// The test function is also executed in other processes, up to the call of Run.
func Run(t *testing.T, test attack.Test, server Server) {
	t.Helper()
	run(t, t, test, server)
}

// reporter is the part of testing.T that receives the results. The tests of this package replace
// it.
type reporter interface {
	attack.T
	Deadline() (time.Time, bool)
	Errorf(format string, args ...any)
}

func run(t *testing.T, to reporter, test attack.Test, server Server) {
	t.Helper()
	s := &session{t: to, server: server, call: countCall(t)}
	if err := s.prepare(test); err != nil {
		to.Fatalf("simulate: %v", err)
	}
	switch {
	case os.Getenv(callVariable) == "":
		s.conduct()
	case os.Getenv(callVariable) != fmt.Sprint(s.call):
		// This process is meant for a later call of Run in the same test.
	case os.Getenv(nodeVariable) != "":
		s.serveForReal()
	default:
		s.executeJob(t)
	}
}

// calls counts the calls of Run in each test that is under way.
var calls sync.Map

func countCall(t *testing.T) int {
	count, known := calls.LoadOrStore(t, new(int))
	if !known {
		t.Cleanup(func() { calls.Delete(t) })
	}
	*count.(*int)++
	return *count.(*int)
}
