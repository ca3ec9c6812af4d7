package node

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/feature"
	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/kv/machine"
	"github.com/holdfastdb/holdfast/kv/replica"
	"github.com/holdfastdb/holdfast/kv/txn"
	"github.com/holdfastdb/holdfast/raft"
)

// beginTxn executes a transaction whose home is the request's partition.
func (n *Node) beginTxn(q *request) {
	parts, order, message := n.partsOf(q)
	switch {
	case message != "":
		q.refuse(kvpb.Code_INVALID, message)
		return
	case len(parts) == 1: // an ordinary write
		n.write(q)
		return
	case !q.supports("a transaction over several partitions", feature.LevelTxn):
		return
	}
	for i, p := range parts {
		c := machine.Command{Kind: machine.CmdPrepare, Ops: p.Ops}
		if i == 0 {
			c.Kind = machine.CmdCommit
		}
		if level := c.Level(); level > feature.LevelTxn && !q.supports("a transaction with the times of keys in several partitions", level) {
			return
		}
	}
	t := txn.Txn{Session: q.req.Session, Seq: q.req.Seq, Acked: q.req.Acked, Parts: parts}
	n.txns.Begin(t, &txnWriter{q, order})
}

// partsOf divides the operations of a transaction: the home comes first, then the other partitions
// in ascending order. order has, for each operation in that order, its place in the request.
// message says why it is impossible.
func (n *Node) partsOf(q *request) (parts []txn.Part, order []int, message string) {
	home := q.replica.Group()
	groups := make([]raft.GroupID, len(q.req.Ops))
	for i, op := range q.req.Ops {
		groups[i] = home
		if n.cfg.sharded() {
			groups[i] = raft.GroupID(n.agent.table.Cluster.Partition(op.Key))
		}
		if op.Kind > kvpb.OpKind_INCREMENT && op.Lease != 0 && groups[i] != home {
			return nil, nil, fmt.Sprintf("key %q uses a lease, so it must be in the transaction's coordinator partition (%d), but it is in partition %d",
				op.Key, home, groups[i])
		}
		order = append(order, i)
	}
	rank := func(i int) raft.GroupID {
		if groups[i] == home {
			return 0
		}
		return groups[i]
	}
	slices.SortStableFunc(order, func(a, b int) int { return cmp.Compare(rank(a), rank(b)) })
	if groups[order[0]] != home {
		return nil, nil, fmt.Sprintf("no key of the transaction is in its home, partition %d", home)
	}
	if size := writeBytes(q.req); size > raft.MaxEntryBytes/4 {
		return nil, nil, fmt.Sprintf("the transaction has %d bytes, the limit is %d", size, raft.MaxEntryBytes/4)
	}
	ops := machineOps(q.req)
	for _, i := range order {
		if len(parts) == 0 || parts[len(parts)-1].Group != groups[i] {
			parts = append(parts, txn.Part{Group: groups[i]})
		}
		p := &parts[len(parts)-1]
		p.Ops = append(p.Ops, ops[i])
	}
	return parts, order, ""
}

// txnWriter waits for a transaction, whose results are not in the order of the request.
type txnWriter struct {
	q     *request
	order []int
}

// Written implements replica.Writer.
func (w *txnWriter) Written(res *machine.Result) {
	out := *res
	if len(res.Ops) == len(w.order) {
		out.Ops = make([]machine.OpResult, len(w.order))
		for i, place := range w.order {
			out.Ops[place] = res.Ops[i]
		}
	}
	w.q.Written(&out)
}

// WriteDropped implements replica.Writer.
func (w *txnWriter) WriteDropped(why replica.Drop) { w.q.dropped(why) }

// txnNode implements txn.Node.
type txnNode struct{ *Node }

// Now implements env.Clock.
func (n txnNode) Now() env.Instant { return n.host.Now() }

// WallNow implements env.Clock.
func (n txnNode) WallNow() int64 { return n.host.WallNow() }

// Leads implements txn.Node.
func (n txnNode) Leads(g raft.GroupID) uint64 {
	if r := n.Replica(g); r != nil && !r.Stopped() && r.Raft().Role() == raft.Leader {
		return r.Raft().Term()
	}
	return 0
}

// Write implements txn.Node. Partitions promise nothing before the cluster's upgrade has reached
// them.
func (n txnNode) Write(g raft.GroupID, command []byte, w replica.Writer) {
	r := n.Replica(g)
	if r == nil {
		w.WriteDropped(replica.NotLeader)
		return
	}
	if level, known := r.LevelOfMembers(); machine.KindOf(command) == machine.CmdPrepare && (!known || level < max(feature.LevelTxn, n.level())) {
		w.WriteDropped(replica.Overloaded)
		return
	}
	n.use(r).Write(command, w)
}

// Read implements txn.Node.
func (n txnNode) Read(g raft.GroupID, read func(*machine.Machine), done func(ok bool)) {
	r := n.Replica(g)
	if r == nil {
		done(false)
		return
	}
	if rd := (&stateRead{read, done}); r.Settled() {
		n.use(r).ReadStale(rd)
	} else {
		n.use(r).Read(rd)
	}
}

// stateRead reads from a state machine.
type stateRead struct {
	read func(*machine.Machine)
	done func(ok bool)
}

// Read implements replica.Reader.
func (s *stateRead) Read(m *machine.Machine) int {
	s.read(m)
	return 0
}

// ReadDone implements replica.Reader.
func (s *stateRead) ReadDone(uint64) { s.done(true) }

// ReadDropped implements replica.Reader.
func (s *stateRead) ReadDropped(replica.Drop) { s.done(false) }

// Send implements txn.Node. If the known leader does not answer, other replicas may know a newer
// one.
func (n txnNode) Send(g raft.GroupID, try int, payload []byte) {
	to := n.agent.leaderOf(g)
	if t := n.agent.table; t != nil && (to == 0 || try%2 == 1) {
		if p := t.Partition(uint64(g)); p != nil && len(p.Replicas) > 0 {
			to = env.NodeID(p.Replicas[try/2%len(p.Replicas)])
		}
	}
	n.Answer(to, payload)
}

// Answer implements txn.Node.
func (n txnNode) Answer(to env.NodeID, payload []byte) {
	switch to {
	case 0:
	case n.cfg.ID:
		n.txns.Receive(payload)
	default:
		n.host.Send(to, env.ChannelLog, append([]byte{envelopeVersion, kindTxn}, payload...))
	}
}
