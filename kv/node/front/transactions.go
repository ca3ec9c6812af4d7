package front

import (
	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/feature"
	"github.com/holdfastdb/holdfast/kv/machine"
	"github.com/holdfastdb/holdfast/kv/node/envelope"
	"github.com/holdfastdb/holdfast/kv/replica"
	"github.com/holdfastdb/holdfast/kv/txn"
	"github.com/holdfastdb/holdfast/raft"
)

// Transactions connects two-phase commit (kv/txn) to the node's replicas and to the network.
type Transactions struct {
	manager      *txn.Manager
	reservations *reservations
}

func newTransactions(b *backend) *Transactions {
	node := &txnNode{backend: b, Clock: b.Host}
	manager := txn.New(node, b.reservations, b.cfg.ID, b.cfg.Seed, b.cfg.Txn)
	node.deliverLocally = manager.Receive
	if b.Observer != nil {
		manager.Observe(b.Observer)
	}
	return &Transactions{manager, b.reservations}
}

// Receive processes a message of two-phase commit. It returns false if it drops the payload.
func (t *Transactions) Receive(_ env.Instant, from env.NodeID, payload []byte) bool {
	m, err := envelope.Decode(payload)
	return err == nil && t.manager.Receive(from, m.Txn)
}

// Turn does the work that is due, and returns when it must be called again.
func (t *Transactions) Turn(now env.Instant) env.Instant { return t.manager.Turn(now) }

// AfterReplicaTurn checks whether a replica holds prepared transactions or decisions, which its
// leader must eventually resolve, and reservations, which only a leader keeps.
func (t *Transactions) AfterReplicaTurn(r *replica.Replica) {
	t.reservations.afterReplicaTurn(r)
	if r.Txns().Any() {
		t.manager.NotePending(r.Group())
	}
}

// txnNode implements txn.Node.
type txnNode struct {
	*backend
	env.Clock
	// deliverLocally receives the messages that the node sends to itself.
	deliverLocally func(from env.NodeID, message []byte) bool
}

// Leads implements txn.Node.
func (n *txnNode) Leads(g raft.GroupID) uint64 {
	if r := n.Replicas.Replica(g); r != nil && !r.Stopped() && r.Raft().Role() == raft.Leader {
		return r.Raft().Term()
	}
	return 0
}

// Write implements txn.Node. A partition does not prepare transactions until it has reached the
// feature level of the cluster.
func (n *txnNode) Write(g raft.GroupID, command []byte, w replica.Writer) {
	r := n.Replicas.Replica(g)
	if r == nil {
		w.WriteDropped(replica.NotLeader)
		return
	}
	if level, known := r.Levels().Required(); machine.KindOf(command) == machine.CmdPrepare && (!known || level < max(feature.LevelTxn, n.Directory.Level())) {
		w.WriteDropped(replica.Overloaded)
		return
	}
	n.Replicas.Use(r).Write(command, w)
}

// Read implements txn.Node.
func (n *txnNode) Read(g raft.GroupID, read func(*machine.Machine), done func(ok bool)) {
	r := n.Replicas.Replica(g)
	if r == nil {
		done(false)
		return
	}
	if reader := (&funcReader{read, done}); r.Settled() {
		n.Replicas.Use(r).ReadStale(reader)
	} else {
		n.Replicas.Use(r).Read(reader)
	}
}

// Send implements txn.Node. Every other attempt goes to one of the partition's replicas in turn,
// because they may know a newer leader than this node does.
func (n *txnNode) Send(g raft.GroupID, attempt int, payload []byte) {
	to := n.Directory.LeaderOf(g)
	if t := n.Directory.Table(); t != nil && (to == 0 || attempt%2 == 1) {
		if p := t.Partition(uint64(g)); p != nil && len(p.Replicas) > 0 {
			to = env.NodeID(p.Replicas[attempt/2%len(p.Replicas)])
		}
	}
	n.Answer(to, payload)
}

// Answer implements txn.Node.
func (n *txnNode) Answer(to env.NodeID, payload []byte) {
	switch to {
	case 0:
	case n.cfg.ID:
		n.deliverLocally(to, payload)
	default:
		n.Host.Send(to, env.ChannelLog, envelope.AppendTxn(nil, payload))
	}
}

// funcReader adapts a pair of functions to replica.Reader.
type funcReader struct {
	read func(*machine.Machine)
	done func(ok bool)
}

// Read implements replica.Reader.
func (f *funcReader) Read(m *machine.Machine) int {
	f.read(m)
	return 0
}

// ReadDone implements replica.Reader.
func (f *funcReader) ReadDone(uint64) { f.done(true) }

// ReadDropped implements replica.Reader.
func (f *funcReader) ReadDropped(replica.Drop) { f.done(false) }
