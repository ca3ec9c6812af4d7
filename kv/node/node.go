package node

import (
	"iter"
	"time"

	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/placement"
	"github.com/holdfastdb/holdfast/kv/replica"
	"github.com/holdfastdb/holdfast/kv/transfer"
	"github.com/holdfastdb/holdfast/kv/txn"
	"github.com/holdfastdb/holdfast/kv/wal"
	"github.com/holdfastdb/holdfast/raft"
)

// Node is one node. It implements env.Program.
type Node struct {
	cfg  Config
	host env.Host
	deps Deps

	groups   groups
	agent    agent
	levels   levels
	liveness liveness
	flush    sharedFlush
	setPeers func(map[env.NodeID]string)
	// locate returns the present address of a node; nil if only the records are known.
	locate func(env.NodeID) string
	commit groupCommit
	rounds readRounds
	large  largeWrites
	// snapshots are those of clients, and watching counts their watches.
	snapshots snapshots
	watching  int
	watchPace replica.WatchPace
	txns      *txn.Manager
	// bulk is when the last large append was sent.
	bulk env.Instant

	// askNext is when a node that lost its data asks again to rejoin.
	askNext env.Instant
	// addressNext is when a leader checks again for members without an address.
	addressNext env.Instant
	handOver    []handOver
	// transfers are the pending leadership transfers of operators.
	transfers []pendingTransfer
	applies   applies
	// armed is when the host will call Tick.
	armed   env.Instant
	started env.Instant
	// rejected counts dropped payloads (NODE-4).
	rejected uint64
	stopped  bool
	failure  error
	// catchingUp is for WaitsFor.
	catchingUp catchingUp
}

var _ env.Program = (*Node)(nil)

// New starts a node from the recovered log and engine. Its first Turn must follow.
func New(cfg Config, deps Deps) (*Node, error) {
	if err := cfg.validate(); err != nil {
		return nil, err
	}
	n := &Node{cfg: cfg, host: deps.Host, deps: deps, groups: newGroups(), liveness: liveness{next: env.Never}, armed: env.Never, started: deps.Host.Now()}
	n.commit.init(n)
	n.txns = txn.New(txnNode{n}, cfg.ID, deps.Seed)
	if deps.Observer != nil {
		n.txns.Observe(deps.Observer.Transactions())
	}
	n.flush.node, n.large.node, n.snapshots.node = n, n, n
	n.applies.init(n)
	n.rounds.init(n)
	n.levels.init(n)
	if err := n.agent.init(n); err != nil {
		return nil, err
	}
	if err := n.recoverReplicas(); err != nil {
		return nil, err
	}
	n.agent.createInitial()
	return n, nil
}

// Replica returns the replica of a group, nil if there is none. In an unsharded cluster group 0
// stands for the only group.
func (n *Node) Replica(id raft.GroupID) *replica.Replica {
	if id == 0 && !n.cfg.sharded() {
		id = TheGroup
	}
	if g := n.groups.get(id); g != nil {
		return g.replica
	}
	return nil
}

// Replicas are the node's replicas, ascending by group.
func (n *Node) Replicas() iter.Seq[*replica.Replica] {
	return func(yield func(*replica.Replica) bool) {
		for _, g := range n.groups.all {
			if g.replica != nil && !yield(g.replica) {
				return
			}
		}
	}
}

// Turned yields the groups that took part in the last turn or received an input since, some perhaps
// twice. No other replica has changed, been created or destroyed (NODE-10). It is for tests that
// watch the node.
func (n *Node) Turned() iter.Seq[raft.GroupID] {
	return func(yield func(raft.GroupID) bool) {
		for _, g := range n.groups.turning {
			if !yield(g.id) {
				return
			}
		}
		for _, g := range n.groups.ready {
			if !yield(g.id) {
				return
			}
		}
	}
}

// use schedules the replica for the next turn, and returns it. Every input of a replica must go
// through it (NODE-10).
func (n *Node) use(r *replica.Replica) *replica.Replica {
	n.groups.touch(n.groups.get(r.Group()))
	return r
}

// ID is the node's id.
func (n *Node) ID() env.NodeID { return n.cfg.ID }

// Failed is why the node stopped serving, nil while it serves.
func (n *Node) Failed() error { return n.failure }

// Stop refuses new requests and messages, and ends pending requests with their true outcome.
func (n *Node) Stop() {
	n.stopped = true
	n.settleTransfers(n.host.Now())
	n.settleHandOver(env.Never)
	n.large.stop()
	n.snapshots.stop()
	for r := range n.Replicas() {
		r.Stop()
	}
	n.rounds.release(env.Never)
}

// Fail stops the node because of an error (NODE-2).
func (n *Node) Fail(err error) {
	if n.failure != nil {
		return
	}
	n.failure = err
	n.Stop()
}

// Receive processes a payload from another node.
func (n *Node) Receive(from env.NodeID, payload []byte) {
	if n.stopped {
		return
	}
	if !n.agent.accepts(from, payload) {
		n.rejected++
		return
	}
	ok := false
	// Most messages are of the first two kinds. A decoded is too large to make one for each.
	if isRaft(payload) {
		m, err := raft.DecodeMessage(payload[envelopeBytes:])
		ok = err == nil && n.deliverRaft(from, &m)
	} else if incarnation, alive := decodeAlive(payload); alive {
		n.deliverAlive(n.host.Now(), from, incarnation)
		ok = true
	} else if d, err := decode(payload); err == nil {
		ok = n.deliver(from, &d)
	}
	if !ok {
		n.rejected++
	}
}

// deliverRaft passes a message to its replica; false if there is none, or if the sender cannot have
// sent the message.
func (n *Node) deliverRaft(from env.NodeID, m *raft.Message) bool {
	now := n.host.Now()
	if env.NodeID(m.From.Node()) != from || m.Term > wal.MaxTerm {
		return false
	}
	r := n.receiver(from, m.Group, m.To, m.Join)
	if r == nil {
		n.correctStore(now, from, m)
		return false
	}
	if r.Raft().Quiescent() {
		n.wakeIfSilent(now, n.groups.get(m.Group))
	}
	n.use(r).Receive(now, *m)
	return true
}

// deliver does the same for other kinds of messages.
func (n *Node) deliver(from env.NodeID, d *decoded) bool {
	now := n.host.Now()
	switch d.kind {
	case kindHash:
		r := n.Replica(d.hash.group)
		if r == nil || d.hash.group == 0 || env.NodeID(d.hash.from.Node()) != from {
			return false
		}
		n.use(r).PeerHash(d.hash.from, d.hash.index, d.hash.hash)
	case kindTransfer:
		return n.deliverTransfer(now, from, d)
	case kindRejoin:
		return n.deliverRejoin(now, from, &d.rejoin)
	case kindReport:
		r := d.report // the driver may keep it: d need not be allocated for other messages
		return n.cfg.sharded() && n.agent.deliverReport(now, from, &r)
	case kindLevelAsk:
		return n.levels.asked(from, d.level)
	case kindLevelReady:
		d.ready.heard = now
		n.levels.ready[from] = d.ready
	case kindReadQuestion:
		n.rounds.deliverQuestion(from, d.rounds)
	case kindReadAnswer:
		n.rounds.deliverAnswer(now, from, d.rounds)
	case kindTxn:
		return n.txns.Receive(d.txn)
	case kindReportResponse:
		if !n.cfg.sharded() {
			return false
		}
		n.agent.applyResponse(now, from, &d.response)
	}
	return true
}

// deliverRejoin processes the request of a node that lost its data. A follower forwards it to the
// leader. The leader of a partition learns from the table alone which replicas are lost.
func (n *Node) deliverRejoin(now env.Instant, from env.NodeID, j *rejoin) bool {
	r := n.Replica(j.group)
	if r == nil || j.group == 0 || n.cfg.sharded() && j.group != placement.MetaGroup {
		return false
	}
	config := r.Raft().Configuration()
	if _, member := config.OnNode(uint64(from)); j.node != from && !member {
		return false
	}
	leader := r.Raft().Leader()
	if j.node == from && leader != 0 && leader != r.ID() && env.NodeID(leader.Node()) != from {
		n.host.Send(env.NodeID(leader.Node()), env.ChannelControl, appendRejoin(nil, *j))
		return true
	}
	if r.Raft().Role() == raft.Leader && n.levels.admits(r, j.node, j.store) != "" {
		return true // it asks again
	}
	n.use(r).Rejoin(now, j.node, j.store, j.address)
	return true
}

// deliverTransfer processes a message of a snapshot transfer.
func (n *Node) deliverTransfer(now env.Instant, from env.NodeID, d *decoded) bool {
	if d.isAck {
		r := n.Replica(d.ack.Group)
		if r == nil || d.ack.Group == 0 || r.ID() != d.ack.To || env.NodeID(d.ack.From.Node()) != from {
			return false
		}
		n.use(r).TransferAck(now, &d.ack)
		return true
	}
	if env.NodeID(d.chunk.From.Node()) != from {
		return false
	}
	r := n.receiver(from, d.chunk.Group, d.chunk.To, d.chunk.Join)
	if r == nil {
		return false
	}
	n.use(r).TransferChunk(now, &d.chunk)
	return true
}

// SendChunk implements replica.Node.
func (n *Node) SendChunk(c *transfer.Chunk) {
	if n.stopped || n.agent.isRemoved(env.NodeID(c.To.Node())) {
		return
	}
	payload := append(make([]byte, 0, len(c.Data)+len(c.Mark.Config)+256), envelopeVersion, kindTransfer)
	n.host.Send(env.NodeID(c.To.Node()), env.ChannelSnapshot, transfer.AppendChunk(payload, c))
}

// SendAck implements replica.Node.
func (n *Node) SendAck(a *transfer.Ack) {
	if n.stopped {
		return
	}
	n.host.Send(env.NodeID(a.To.Node()), env.ChannelControl, transfer.AppendAck([]byte{envelopeVersion, kindTransfer}, a))
}

// Tick processes the timers that are due.
func (n *Node) Tick() {
	n.armed = env.Never
	if n.stopped {
		return
	}
	now := n.host.Now()
	for n.groups.deadline() <= now {
		g := n.groups.due[0]
		n.groups.touch(g)
		if g.replica != nil && g.replica.Deadline() <= now {
			g.replica.Tick(now)
		}
		n.groups.postpone(g)
	}
}

// Turn ends an iteration of the event loop.
func (n *Node) Turn() {
	if n.stopped {
		return
	}
	now := n.host.Now()
	deadline := env.Never
	if n.Rejoining() {
		n.askToRejoin(now)
		deadline = n.askNext
	}
	deadline = min(deadline, n.settleHandOver(now), n.settleTransfers(now), n.checkLiveness(now), n.agent.turn(now), n.levels.found(now), n.levels.announce(now), n.levels.follow(now))
	if len(n.groups.all) == 1 {
		n.groups.touch(n.groups.all[0]) // a node with one group has it take part in every turn
	}
	n.large.pass(now)
	n.rounds.release(now)
	txnDeadline := n.txns.Turn(now)
	n.applies.gathering = true
	for _, g := range n.groups.take() {
		if r := g.replica; r != nil {
			n.writeAddresses(now, r)
			r.Turn(now)
			if r.Txns().Any() {
				n.txns.NotePending(g.id)
			}
			n.continueDestroy(g)
		}
		n.flush.note(g)
		n.noteQuiescence(now, g)
		n.rounds.note(g)
		n.groups.schedule(g)
	}
	n.applies.submit()
	if n.stopped {
		return
	}
	deadline = min(deadline, n.groups.deadline(), txnDeadline, n.large.due(now), n.snapshots.expire(now), n.rounds.turn(now))
	n.flush.start()
	n.commit.start()
	// A deadline that moved back is handled by the earlier Tick, so contact with the leader, which
	// only moves deadlines back, needs no timer.
	if deadline < n.armed {
		n.armed = deadline
		n.host.Arm(deadline)
	}
}

// lateBytes is the size from which a message is encoded off the loop, if the host supports that.
const lateBytes = 32 << 10

// Send implements replica.Node.
func (n *Node) Send(m *raft.Message) {
	if n.stopped || n.agent.isRemoved(env.NodeID(m.To.Node())) {
		return
	}
	size, to := 64, env.NodeID(m.To.Node())
	for i := range m.Entries {
		size += m.Entries[i].Size()
	}
	channel := n.channel(m, size)
	if size >= lateBytes {
		if late, ok := n.host.(env.LateTransport); ok {
			kept := *m // its entries are immutable (raft.Output)
			late.SendLate(to, channel, size, func(dst []byte) []byte { return appendRaft(dst, &kept) })
			return
		}
	}
	n.host.Send(to, channel, appendRaft(make([]byte, 0, size), m))
}

const (
	// bulkBytes is the size from which an append can delay what follows it on a slow network.
	bulkBytes = 128 << 10
	// afterBulk is how long acknowledgements then take the other channel.
	afterBulk = time.Second
)

// channel chooses the channel for a message. Appends stay in order, and do not delay heartbeats.
// Acknowledgements travel with the appends of groups that this node leads, which saves messages,
// unless these are large.
func (n *Node) channel(m *raft.Message, size int) env.Channel {
	switch m.Type {
	case raft.MsgAppend:
		if size >= bulkBytes {
			n.bulk = n.host.Now()
		}
		return env.ChannelLog
	case raft.MsgAppendResp:
		if n.bulk == 0 || n.host.Now().Sub(n.bulk) >= afterBulk {
			return env.ChannelLog
		}
	}
	return env.ChannelControl
}

// SendHash implements replica.Node.
func (n *Node) SendHash(to raft.ReplicaID, r *replica.Replica, index, hash uint64) {
	if n.stopped {
		return
	}
	n.host.Send(env.NodeID(to.Node()), env.ChannelControl,
		appendHash(nil, hashReport{group: r.Group(), from: r.ID(), index: index, hash: hash}))
}
