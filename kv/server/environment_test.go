package server

import (
	"context"
	"math/rand/v2"
	"net"
	"net/netip"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/cespare/xxhash/v2"
	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/kv/grpcio/dial"
	"github.com/holdfastdb/holdfast/testsuite/inprocess/bubble"
	"github.com/holdfastdb/holdfast/testsuite/inprocess/memnet"
)

// environment is what the nodes and clients of one test share.
type environment struct {
	// network is the network of a test in virtual time, in which memory listens and dialer connects.
	// They are nil for loopback sockets.
	network        *memnet.Network
	memory, dialer *memnet.Process

	mu sync.Mutex
	// seeds depends only on the name of the test, so its nodes draw the same timeouts in each run.
	seeds *rand.Rand
}

// environments has the environment of each running test.
var environments sync.Map

func environmentOf(t testing.TB) *environment {
	fresh := &environment{seeds: rand.New(rand.NewPCG(xxhash.Sum64String(t.Name()), 0))}
	e, known := environments.LoadOrStore(t, fresh)
	if !known {
		t.Cleanup(func() { environments.Delete(t) })
	}
	return e.(*environment)
}

func (e *environment) nextSeed() uint64 {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.seeds.Uint64()
}

func (e *environment) listen(network, address string) (net.Listener, error) {
	if e.memory != nil {
		return e.memory.Listen(network, address)
	}
	return net.Listen(network, address)
}

func (e *environment) dial(ctx context.Context, address string) (net.Conn, error) {
	if e.memory != nil {
		return e.dialer.Dial(ctx, address)
	}
	return dial.TCP(ctx, address)
}

// delayLinks makes every message of a test in virtual time take about the given time. It must be
// called before the cluster starts.
func (e *environment) delayLinks(delay time.Duration) {
	e.network.SetLinks(func(memnet.Route) memnet.Link { return linkWithDelay(delay) })
	// The link from a machine to itself cannot be changed, so connections come from another one.
	e.dialer = e.network.Start(netip.MustParseAddr("127.0.0.2"))
}

// distantDialer returns a dialer for clients whose messages take about the given time, while those
// between nodes take a millisecond. It replaces delayLinks.
func (e *environment) distantDialer(delay time.Duration) func(context.Context, string) (net.Conn, error) {
	distant := netip.MustParseAddr("127.0.0.3")
	e.delayLinks(time.Millisecond)
	e.network.SetLinks(func(r memnet.Route) memnet.Link {
		if r.From == distant || r.To == distant {
			return linkWithDelay(delay)
		}
		return linkWithDelay(time.Millisecond)
	})
	return e.network.Start(distant).Dial
}

func linkWithDelay(delay time.Duration) memnet.Link {
	return memnet.Link{Delay: delay * 3 / 4, Jitter: delay / 2}
}

// bubbleAbandoned is set once a library has frozen a bubble, whose goroutines then never end.
var bubbleAbandoned atomic.Bool

// inVirtualTime runs a test in parallel with the others, in a bubble of testing/synctest. Its
// clusters have real files, and a network in memory. However busy the machine is, no timeout
// expires early. The test cannot have subtests, or use sockets. A test with continuous load needs
// delayLinks, and a test of what the operating system does belongs in real time. With
// HOLDFAST_SCHEDULE, the test runs in a process of its own and repeats exactly.
func inVirtualTime(t *testing.T, test func(*testing.T)) {
	t.Parallel()
	if bubble.Delegate(t) {
		return
	}
	var began atomic.Bool
	stuck, frozen := bubble.Run(t, func(t *testing.T) {
		if began.Swap(true) {
			bubbleAbandoned.Store(true)
		}
		e := environmentOf(t)
		e.network = memnet.New(memnet.Options{})
		e.memory = e.network.Start(netip.MustParseAddr("127.0.0.1"))
		e.dialer = e.memory
		// Time stops when the test ends, so goroutines that end with a timeout need their time.
		t.Cleanup(func() { time.Sleep(time.Minute) })
		test(t)
	})
	require.Nil(t, frozen, "all goroutines are blocked, and these wait for a mutex:\n%v", frozen)
	require.Nil(t, stuck, "goroutines have outlived the test")
}

// runInVirtualTime runs a subtest in a bubble of its own.
func runInVirtualTime(t *testing.T, name string, test func(*testing.T)) {
	t.Run(name, func(t *testing.T) { inVirtualTime(t, test) })
}
