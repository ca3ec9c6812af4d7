package raft

import (
	"fmt"
	"io"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"
)

// TestTheBugWithoutTheSimulation reproduces BUG.md with the library's own in-memory parts. It
// passes for as long as the bug exists. This file uses nothing of Holdfast.
func TestTheBugWithoutTheSimulation(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		nodes := startCluster(t)
		old := awaitLeader(nodes)
		if err := old.raft.Apply([]byte("committed"), 0).Error(); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Second)

		// The leader is cut off, and appends an entry that no other node gets.
		others := slices.DeleteFunc(slices.Clone(nodes), func(n *testNode) bool { return n == old })
		old.transport.DisconnectAll()
		for _, n := range others {
			n.transport.Disconnect(old.transport.LocalAddr())
			n.slow.Store(true)
		}
		if old.raft.Apply([]byte("never committed"), 0).Error() == nil {
			t.Fatal("a leader without followers has committed an entry")
		}

		// The network heals just as the new leader has stored its first entry. Its replication to
		// the old leader is then backing off, with a last index from before that entry.
		next := awaitLeader(others)
		<-next.stored
		connect(nodes)
		time.Sleep(time.Minute)

		if got := next.commands(); !slices.Equal(got, []string{"committed"}) {
			t.Errorf("the new leader has applied %q", got)
		}
		if got := old.commands(); !slices.Equal(got, []string{"committed", "never committed"}) {
			t.Errorf("the old leader has applied %q, so this version may have a fix", got)
		}
	})
}

// testNode is a node with its log store and its state machine.
type testNode struct {
	*raft.InmemStore
	raft.FSM
	raft      *raft.Raft
	transport *raft.InmemTransport
	// If slow is set, the node takes a while to store its first entry as a leader, and then closes
	// stored.
	slow   atomic.Bool
	stored chan struct{}

	mu      sync.Mutex
	applied []string
}

func startCluster(t *testing.T) (nodes []*testNode) {
	var members raft.Configuration
	for id := range 3 {
		address, transport := raft.NewInmemTransport(raft.ServerAddress(fmt.Sprint(id)))
		nodes = append(nodes, &testNode{InmemStore: raft.NewInmemStore(), transport: transport, stored: make(chan struct{})})
		members.Servers = append(members.Servers, raft.Server{ID: raft.ServerID(address), Address: address})
	}
	connect(nodes)
	for i, n := range nodes {
		config := raft.DefaultConfig()
		config.LocalID, config.LogOutput = members.Servers[i].ID, io.Discard
		snapshots := raft.NewInmemSnapshotStore()
		err := raft.BootstrapCluster(config, n, n, snapshots, n.transport, members)
		if err == nil {
			n.raft, err = raft.NewRaft(config, n, n, n, snapshots, n.transport)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	t.Cleanup(func() {
		for _, n := range nodes {
			n.raft.Shutdown()
		}
		time.Sleep(time.Minute) // The goroutines of the library wait for their timeouts.
	})
	return nodes
}

func connect(nodes []*testNode) {
	for _, from := range nodes {
		for _, to := range nodes {
			from.transport.Connect(to.transport.LocalAddr(), to.transport)
		}
	}
}

func awaitLeader(nodes []*testNode) *testNode {
	for ; ; time.Sleep(time.Millisecond) {
		if i := slices.IndexFunc(nodes, func(n *testNode) bool { return n.raft.State() == raft.Leader }); i >= 0 {
			return nodes[i]
		}
	}
}

func (n *testNode) StoreLogs(entries []*raft.Log) error {
	if entries[0].Type == raft.LogNoop && n.slow.Load() && n.raft.State() == raft.Leader {
		n.slow.Store(false)
		time.Sleep(time.Second)
		defer close(n.stored)
	}
	return n.InmemStore.StoreLogs(entries)
}

func (n *testNode) Apply(entry *raft.Log) any {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.applied = append(n.applied, string(entry.Data))
	return nil
}

func (n *testNode) commands() []string {
	n.mu.Lock()
	defer n.mu.Unlock()
	return slices.Clone(n.applied)
}
