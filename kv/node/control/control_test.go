package control

import (
	"iter"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/node/envelope"
	"github.com/holdfastdb/holdfast/kv/placement"
	"github.com/holdfastdb/holdfast/kv/replica"
	"github.com/holdfastdb/holdfast/kv/storage/memory"
	"github.com/holdfastdb/holdfast/netsim"
	"github.com/holdfastdb/holdfast/raft"
)

// emptyNode is a node without replicas that records the messages it sends.
type emptyNode struct {
	env.Host
	sent [][]byte
}

func (*emptyNode) Now() env.Instant                        { return 0 }
func (*emptyNode) Replica(raft.GroupID) *replica.Replica   { return nil }
func (*emptyNode) Use(r *replica.Replica) *replica.Replica { return r }

func (*emptyNode) All() iter.Seq[*replica.Replica] { return func(func(*replica.Replica) bool) {} }

func (n *emptyNode) Send(_ env.NodeID, _ env.Channel, payload []byte) {
	n.sent = append(n.sent, payload)
}

// Goal: a node that no longer leads the metadata group names neither itself nor the asker as the
// driver, so that two such nodes do not keep redirecting to each other. Method: combinations of the
// hints that it may remember.
func TestOldDriversAreNotNamed(t *testing.T) {
	engine, err := memory.Open(netsim.NewDisk(1, netsim.DiskConfig{}), "engine", memory.Options{})
	require.NoError(t, err)
	node := &emptyNode{}
	p, err := New(Config{ID: 1, Sharding: Sharding{Partitions: 2}}, Deps{Host: node, Engine: engine, Replicas: node})
	require.NoError(t, err)
	for _, known := range []struct{ leader, driver, want env.NodeID }{
		{1, 0, 0},
		{7, 0, 0},
		{1, 7, 0},
		{3, 7, 3},
		{1, 3, 3},
	} {
		p.Directory.leaders[placement.MetaGroup], p.Directory.driverNode = known.leader, known.driver
		node.sent = nil
		report := envelope.Report{Body: placement.Report{Node: 7, Store: 70, Address: "there"}}
		require.True(t, p.Agent.Receive(0, 7, envelope.AppendReport(nil, &report)))
		require.Len(t, node.sent, 1)
		m, err := envelope.Decode(node.sent[0])
		require.NoError(t, err)
		require.Equal(t, known.want, m.Response.Leader, "%+v", known)
	}
}

// Goal: the wait for late initial members counts from the start of the node, but a new driver still
// waits long enough to hear from all nodes.
func TestNewDriverDoesNotRestartTheWaitForInitialMembers(t *testing.T) {
	cfg := placement.DriverConfig{ReportEvery: time.Second, ExpectFor: 30 * time.Second}
	require.Equal(t, 30*time.Second, expectFor(&cfg, 0))
	require.Equal(t, 20*time.Second, expectFor(&cfg, 10*time.Second))
	require.Equal(t, reportRounds*time.Second, expectFor(&cfg, time.Hour))
	cfg.ExpectFor = time.Second
	require.Equal(t, time.Second, expectFor(&cfg, 0), "it never waits longer than configured")
}
