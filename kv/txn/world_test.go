package txn_test

import (
	"math/rand/v2"
	"slices"
	"strconv"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/feature"
	"github.com/holdfastdb/holdfast/kv/kvop"
	"github.com/holdfastdb/holdfast/kv/machine"
	"github.com/holdfastdb/holdfast/kv/replica"
	"github.com/holdfastdb/holdfast/kv/storage"
	"github.com/holdfastdb/holdfast/kv/storage/memory"
	"github.com/holdfastdb/holdfast/kv/txn"
	"github.com/holdfastdb/holdfast/kv/txn/reserve"
	"github.com/holdfastdb/holdfast/raft"
	"github.com/holdfastdb/holdfast/spec/commitcheck"
)

// world has the logs of some partitions, which nodes lead in turn, and a bad network between the
// nodes. Everything happens in the order of a seed.
type world struct {
	t          require.TestingT
	rng        *rand.Rand
	now        env.Instant
	nodes      []*node
	partitions []*partition
	inFlight   []packet
	todo       []func()
	healed     bool
	clients    []*client
	// rejections is how many of the next commits are rejected.
	rejections int
	// heavy makes each transaction also read the key "big".
	heavy bool
	// slowClients repeat a request so late that its participants have asked for the decision.
	slowClients bool
	// cut, if set, reports whether the link between two nodes loses all messages, even after healing.
	cut func(a, b int) bool
	// checker checks each step against the specification.
	checker *commitcheck.Checker
}

var specification = commitcheck.Compile()

type packet struct {
	from    env.NodeID
	to      int
	payload []byte
}

// partition is a log and its state machine. Entries are proposed, then committed in order; when the
// leader changes, some of the proposed ones are lost.
type partition struct {
	id       raft.GroupID
	machine  *machine.Machine
	leader   int
	term     uint64
	proposed []proposal
	session  uint64
}

type proposal struct {
	entry  raft.Entry
	writer replica.Writer
}

// node implements txn.Node.
type node struct {
	*world
	id      int
	manager *txn.Manager
}

const (
	numPartitions = 3
	numNodes      = 3
)

func newWorld(t require.TestingT, seed uint64) *world {
	w := &world{t: t, rng: rand.New(rand.NewPCG(seed, 1))}
	w.checker = commitcheck.New(specification, func(v commitcheck.Rejection) {
		require.Fail(t, "the specification rejects a step", "seed %d: %s", seed, v.Message)
	})
	for i := range numNodes {
		n := &node{world: w, id: i}
		n.manager = txn.New(n, n, env.NodeID(i+1), seed+uint64(i), txn.DefaultLimits())
		n.manager.Observe(w.checker)
		w.nodes = append(w.nodes, n)
	}
	for i := range numPartitions {
		e, err := memory.Open(storage.Files(vfs.NewMem()), "engine", memory.Options{})
		require.NoError(t, err)
		m, err := machine.Open(raft.GroupID(i+1), 1, e, machine.DefaultLimits())
		require.NoError(t, err)
		m.Observe(w.checker)
		p := &partition{id: raft.GroupID(i + 1), machine: m}
		w.partitions = append(w.partitions, p)
		w.elect(p)
		w.propose(p, &machine.Command{Kind: machine.CmdRaiseLevel, Seq: feature.LevelTxn, Session: 5}, nil)
		w.propose(p, &machine.Command{Kind: machine.CmdOpenSession}, &opened{p})
		w.commit(p, 3)
	}
	for len(w.todo) > 0 {
		w.do()
	}
	return w
}

// opened records the ID of a new session.
type opened struct{ p *partition }

func (o *opened) Written(res *machine.Result) { o.p.session = res.Session }
func (o *opened) WriteDropped(replica.Drop)   {}

func (w *world) propose(p *partition, c *machine.Command, writer replica.Writer) {
	var data []byte
	kind := raft.EntryNoOp
	if c != nil {
		data, kind = machine.AppendCommand(nil, c), raft.EntryNormal
	}
	p.proposed = append(p.proposed, proposal{raft.Entry{Term: p.term, Kind: kind, Data: data}, writer})
}

// commit commits the oldest n entries.
func (w *world) commit(p *partition, n int) {
	for range min(n, len(p.proposed)) {
		x := p.proposed[0]
		p.proposed = p.proposed[1:]
		index, _ := p.machine.Applied()
		x.entry.Index = index + 1
		out, err := p.machine.Apply([]raft.Entry{x.entry}, nil)
		require.NoError(w.t, err)
		if x.writer != nil {
			w.todo = append(w.todo, func() { x.writer.Written(&out[0]) })
		}
	}
	for _, n := range w.nodes {
		if p.machine.Txns().Any() {
			n.manager.NotePending(p.id)
		}
	}
}

// elect has a random node lead the partition. The old one does not know what became of its
// proposals, of which the new one has the first few.
func (w *world) elect(p *partition) {
	kept := w.rng.IntN(len(p.proposed) + 1)
	for i := range p.proposed {
		if writer := p.proposed[i].writer; writer != nil {
			w.todo = append(w.todo, func() { writer.WriteDropped(replica.Unknown) })
			p.proposed[i].writer = nil
		}
	}
	p.proposed = p.proposed[:kept]
	p.leader = w.rng.IntN(numNodes)
	p.term++
	w.propose(p, nil, nil)
}

func (n *node) Now() env.Instant { return n.now }
func (n *node) WallNow() int64   { return int64(n.now) }

func (n *node) Leads(g raft.GroupID) uint64 {
	if p := n.partitions[g-1]; p.leader == n.id {
		return p.term
	}
	return 0
}

func (n *node) Write(g raft.GroupID, command []byte, writer replica.Writer) {
	if n.Leads(g) == 0 {
		writer.WriteDropped(replica.NotLeader)
		return
	}
	if n.rng.IntN(20) == 0 && !n.healed {
		writer.WriteDropped(replica.Overloaded)
		return
	}
	if n.rejections > 0 && machine.KindOf(command) == machine.CmdCommit {
		n.rejections--
		writer.WriteDropped(replica.Overloaded)
		return
	}
	p := n.partitions[g-1]
	p.proposed = append(p.proposed, proposal{raft.Entry{Term: p.term, Kind: raft.EntryNormal, Data: command}, writer})
}

func (n *node) Read(g raft.GroupID, read func(*machine.Machine), done func(bool)) {
	p, term := n.partitions[g-1], n.Leads(g)
	n.todo = append(n.todo, func() {
		if _, applied := p.machine.Applied(); term == 0 || applied != term || n.Leads(g) != term {
			done(false)
			return
		}
		read(p.machine)
		done(true)
	})
}

// The nodes have no reservations, but respond to requests for them late, and sometimes act as if a
// key were reserved.
func (n *node) Admit(*reserve.Write) bool { return n.healed || n.rng.IntN(20) != 0 }
func (n *node) End(*reserve.Write)        {}
func (n *node) Release(uint64)            {}
func (n *node) CanReserveRemotely() bool  { return true }

func (n *node) Reserve(_ reserve.Ticket, _ txn.Part, ready func()) { n.todo = append(n.todo, ready) }

func (n *node) Send(g raft.GroupID, try int, payload []byte) {
	to := n.partitions[g-1].leader
	if try%2 == 1 {
		to = n.rng.IntN(numNodes)
	}
	n.Answer(env.NodeID(to+1), payload)
}

func (n *node) Answer(to env.NodeID, payload []byte) {
	if n.cut != nil && n.cut(n.id, int(to)-1) {
		return
	}
	n.inFlight = append(n.inFlight, packet{env.NodeID(n.id + 1), int(to) - 1, payload})
}

// step lets one thing happen.
func (w *world) step() {
	p := w.partitions[w.rng.IntN(numPartitions)]
	switch x := w.rng.IntN(100); {
	case len(w.todo) > 0 && x < 40:
		w.do()
	case len(w.inFlight) > 0 && x < 70:
		w.deliver()
	case x < 90:
		w.commit(p, 1+w.rng.IntN(3))
	case x < 92 && !w.healed:
		w.elect(p)
	case w.healed && len(w.todo)+len(w.inFlight) > 0:
	default:
		w.now = w.now.Add(time.Duration(w.rng.Int64N(int64(20 * time.Millisecond))))
		for _, n := range w.nodes {
			n.manager.Turn(w.now)
		}
	}
	for _, c := range w.clients {
		c.step()
	}
}

func (w *world) do() {
	f := w.todo[0]
	w.todo = w.todo[1:]
	f()
}

// deliver delivers a random message, or loses it, or keeps a copy for later.
func (w *world) deliver() {
	i := w.rng.IntN(len(w.inFlight))
	x := w.inFlight[i]
	fate := w.rng.IntN(10)
	if w.healed {
		fate = 9
	}
	if fate > 1 {
		w.inFlight = slices.Delete(w.inFlight, i, i+1)
	}
	if fate > 0 && fate != 2 {
		require.True(w.t, w.nodes[x.to].manager.Receive(x.from, slices.Clone(x.payload)))
	}
}

// client executes one transaction: it adds its own bit to the counter of each of its partitions, so
// that each counter shows which transactions were executed, and how often. It retries the request
// until it has a result.
type client struct {
	w           *world
	bit         int
	coordinator int
	over        []int
	seq         uint64
	next        env.Instant
	res         *machine.Result
	// returned is when the result came, called when the first request was sent.
	called, returned env.Instant
}

func (c *client) delta() int64 { return 1 << c.bit }

func (c *client) step() {
	if c.res != nil || c.w.now < c.next {
		return
	}
	// Some retries arrive before the participants have heard of the commit.
	c.next = c.w.now.Add(5 * time.Millisecond << c.w.rng.IntN(7))
	if c.w.slowClients {
		c.next = c.next.Add(2 * time.Second)
	}
	coordinator := c.w.partitions[c.coordinator]
	t := txn.Txn{Session: coordinator.session, Seq: c.seq}
	for _, p := range c.over {
		t.Parts = append(t.Parts, txn.Part{Group: raft.GroupID(p + 1), Ops: []kvop.Op{{Kind: kvop.Increment, Key: []byte("n"), Delta: c.delta()}}})
	}
	if last := &t.Parts[len(t.Parts)-1]; c.w.heavy {
		last.Ops = append(last.Ops, kvop.Op{Kind: kvop.Get, Key: []byte("big")})
	}
	c.w.nodes[coordinator.leader].manager.Begin(t, c)
}

// Written implements replica.Writer.
func (c *client) Written(res *machine.Result) {
	id := machine.TxnID{Coordinator: raft.GroupID(c.coordinator + 1), Session: c.w.partitions[c.coordinator].session, Seq: c.seq}
	switch res.Status {
	case machine.StatusOK:
		c.w.checker.AnsweredCommitted(id, res.ResultIndex)
	case machine.StatusAborted:
		c.w.checker.AnsweredAborted(id)
	}
	if c.res == nil {
		c.res, c.returned = res, c.w.now
	}
}

// WriteDropped implements replica.Writer.
func (c *client) WriteDropped(replica.Drop) {}

func counter(t require.TestingT, value []byte) int64 {
	n, err := strconv.ParseInt(string(value), 10, 64)
	require.NoError(t, err)
	return n
}

// atRest reports whether all clients have a result, and no transaction is pending.
func (w *world) atRest() bool {
	return !slices.ContainsFunc(w.clients, func(c *client) bool { return c.res == nil }) &&
		!slices.ContainsFunc(w.partitions, func(p *partition) bool { return p.machine.Txns().Any() })
}

// check compares the counters with the results that the clients received.
func (w *world) check() {
	var now [numPartitions]int64
	for i, p := range w.partitions {
		require.Equal(w.t, [2]int{}, [2]int{p.machine.Txns().Prepared, p.machine.Txns().Decisions}, "partition %d at rest", p.id)
		if v, err := p.machine.Get([]byte("n")); err == nil && v.Found {
			now[i] = counter(w.t, v.Value)
		}
	}
	for _, c := range w.clients {
		require.NotNil(w.t, c.res, "transaction %d has no answer", c.bit)
		for _, p := range c.over {
			require.Equal(w.t, c.res.Status == machine.StatusOK, now[p]&c.delta() != 0, "transaction %d in partition %d: %s", c.bit, p+1, c.res.Status)
		}
		if c.res.Status != machine.StatusOK {
			require.Equal(w.t, machine.StatusAborted, c.res.Status)
			continue
		}
		w.checkOrder(c)
	}
	all := int64(0)
	for _, c := range w.clients {
		all |= c.delta()
	}
	for i := range now {
		require.Zero(w.t, now[i]&^all, "a transaction was executed twice in partition %d", i+1)
	}
}

// checkOrder requires that a transaction saw each other transaction in all their common partitions
// or in none, and that it saw every transaction that had returned before it was called.
func (w *world) checkOrder(c *client) {
	for _, other := range w.clients {
		if other == c || other.res.Status != machine.StatusOK {
			continue
		}
		saw := map[bool]int{}
		for i, p := range c.over {
			if slices.Contains(other.over, p) {
				saw[counter(w.t, c.res.Ops[i].Value)&other.delta() != 0]++
			}
		}
		require.False(w.t, saw[true] > 0 && saw[false] > 0, "transaction %d saw half of %d", c.bit, other.bit)
		require.False(w.t, other.returned < c.called && saw[false] > 0, "transaction %d did not see %d, which had ended", c.bit, other.bit)
	}
}
