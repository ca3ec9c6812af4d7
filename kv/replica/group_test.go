package replica

import (
	"fmt"
	"slices"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/health"
	"github.com/holdfastdb/holdfast/kv/kvop"
	"github.com/holdfastdb/holdfast/kv/machine"
	"github.com/holdfastdb/holdfast/kv/storage/memory"
	"github.com/holdfastdb/holdfast/kv/transfer"
	"github.com/holdfastdb/holdfast/kv/wal"
	"github.com/holdfastdb/holdfast/kv/watch"
	"github.com/holdfastdb/holdfast/netsim"
	"github.com/holdfastdb/holdfast/raft"
	"github.com/holdfastdb/holdfast/raft/confchange"
)

const partition raft.GroupID = 7

// group holds the replicas of one partition. A test decides which message arrives, which job runs
// and which write becomes durable.
type group struct {
	t        require.TestingT
	now      env.Instant
	nodes    []*testNode // the replica of node i+1 is nodes[i]
	messages []raft.Message
	// chunks and acks are the messages of snapshot transfers that are in flight.
	chunks []transfer.Chunk
	acks   []transfer.Ack
	// tail is how many entries recovery returns.
	tail int
	// first is the entry that bootstraps the group.
	first raft.Entry
	// isolated are the replicas that are cut off from all others.
	isolated map[raft.ReplicaID]bool
	tune     func(*Config)
}

// testNode is a node with one replica, and that replica's log and engine.
type testNode struct {
	g  *group
	id raft.ReplicaID
	r  *Replica

	// state, mark and entries are the durable log. unsynced are the writes that are not durable
	// yet.
	state    raft.HardState
	mark     raft.Mark
	entries  []raft.Entry
	unsynced []raft.Persist
	disk     *netsim.Disk
	engine   env.Engine

	jobs       [env.NumLanes][]env.Job
	failure    error
	reports    []hashReport
	sent       int
	reads      int   // counts the reads of the log
	damage     error // the last that the replica has reported
	unreadable error
	mute       bool // the log returns neither entries nor an error
	// proposed are all payloads that were ever submitted here.
	proposed map[string]bool
	// configs counts calls of ConfigChanged, sentChunks those of SendChunk.
	configs, sentChunks int
}

func newGroup(t require.TestingT, n int, tune func(*Config)) *group {
	g := &group{t: t, isolated: map[raft.ReplicaID]bool{}, tune: tune}
	var voters []uint64
	for i := range n {
		voters = append(voters, uint64(i+1))
	}
	g.first = raft.Entry{Index: 1, Term: 1, Kind: raft.EntryConfig, Data: confchange.Initial(voters).Append(nil)}
	for i := range n {
		h := g.add(raft.ReplicaID(i + 1))
		h.state, h.entries = raft.HardState{Term: 1, Commit: 1}, []raft.Entry{g.first}
		require.NoError(t, h.start())
	}
	return g
}

// settled returns a group whose leader has committed an entry of its term.
func settled(t require.TestingT, n int, tune func(*Config)) (*group, *testNode) {
	g := newGroup(t, n, tune)
	return g, g.elect(1)
}

// add creates a node for a new, empty replica. It replaces an older replica with the same node id.
func (g *group) add(id raft.ReplicaID) *testNode {
	h := &testNode{g: g, id: id, proposed: map[string]bool{}}
	if i := int(id.Node()) - 1; i < len(g.nodes) {
		g.nodes[i] = h
	} else {
		g.nodes = append(g.nodes, h)
	}
	h.newEngine()
	return h
}

// node returns the node of a replica, or nil if the replica does not exist.
func (g *group) node(id raft.ReplicaID) *testNode {
	if i := int(id.Node()) - 1; i < len(g.nodes) && g.nodes[i].id == id {
		return g.nodes[i]
	}
	return nil
}

func (g *group) config(id raft.ReplicaID) Config {
	cfg := Config{
		Raft: raft.Config{
			Group: partition, ID: id, Seed: uint64(id),
			HeartbeatInterval: 10 * time.Millisecond, ElectionTimeout: 100 * time.Millisecond,
			MaxAppendBytes: 1 << 12, MaxInflightAppends: 8, MaxInflightBytes: 1 << 14,
			MaxUncommittedBytes: 1 << 20, MaxCacheBytes: 1 << 20, MaxPendingReads: 100,
		},
		MaxApplyBytes: 1 << 12, MaxWaitingReads: 100, Snapshots: transfer.DefaultLimits(),
		Limits: DefaultLimits(), Watch: watch.DefaultLimits(),
	}
	cfg.Snapshots.ChunkBytes = 64
	if g.tune != nil {
		g.tune(&cfg)
	}
	return cfg
}

func (h *testNode) newEngine() {
	h.disk = netsim.NewDisk(uint64(h.id), netsim.DiskConfig{})
	h.openEngine()
}

func (h *testNode) openEngine() {
	e, err := memory.Open(h.disk, "engine", memory.Options{})
	require.NoError(h.g.t, err)
	h.engine = e
}

// crash simulates a power loss, and restarts the replica from what is durable.
func (h *testNode) crash() error {
	h.disk.PowerLoss()
	h.openEngine()
	return h.start()
}

// start starts the replica from its durable log and its engine.
func (h *testNode) start() error {
	m, err := openMachine(h)
	require.NoError(h.g.t, err)
	restored := raft.Restored{
		HardState: h.state, LastIndex: h.mark.Index + uint64(len(h.entries)),
		SnapIndex: h.mark.Index, SnapTerm: h.mark.Term, SnapConfig: h.mark.Config,
	}
	for _, e := range h.entries {
		if e.Kind == raft.EntryConfig {
			restored.Configs = append(restored.Configs, raft.ConfigEntry{Index: e.Index, Data: e.Data})
		}
		if n := len(restored.Runs); n == 0 || restored.Runs[n-1].Term != e.Term {
			restored.Runs = append(restored.Runs, raft.TermRun{First: e.Index, Term: e.Term})
		}
	}
	restored.Tail = h.entries[max(0, len(h.entries)-h.g.tail):]
	h.unsynced, h.jobs, h.failure = nil, [env.NumLanes][]env.Job{}, nil
	r, err := New(h.g.config(h.id), restored, m, h, h, h.g.now)
	if err == nil {
		h.r = r
	}
	return err
}

// Send implements Node.
func (h *testNode) Send(m *raft.Message) {
	h.sent++
	if h.g.isolated[h.id] || h.g.isolated[m.To] {
		return
	}
	copied, err := raft.DecodeMessage(raft.AppendMessage(nil, m))
	require.NoError(h.g.t, err)
	h.g.messages = append(h.g.messages, copied)
}

// hashReport is what a replica sent to its peers at a hash point.
type hashReport struct{ index, hash uint64 }

// SendHash implements Node.
func (h *testNode) SendHash(to raft.ReplicaID, r *Replica, index, hash uint64) {
	require.Same(h.g.t, h.r, r)
	if n := len(h.reports); n == 0 || h.reports[n-1].index != index {
		h.reports = append(h.reports, hashReport{index, hash})
	}
	if other := h.g.node(to); other != nil && !h.g.isolated[h.id] && !h.g.isolated[to] {
		other.r.Hashes().Receive(h.id, index, hash)
	}
}

// SendChunk implements Node.
func (h *testNode) SendChunk(c *transfer.Chunk) {
	h.sentChunks++
	if h.g.isolated[h.id] || h.g.isolated[c.To] {
		return
	}
	copied, err := transfer.DecodeChunk(transfer.AppendChunk(nil, c))
	require.NoError(h.g.t, err)
	h.g.chunks = append(h.g.chunks, copied)
}

// Health implements Node.
func (h *testNode) Health() *health.Monitor { return health.New(time.Hour) }

// SendAck implements Node.
func (h *testNode) SendAck(a *transfer.Ack) {
	if h.g.isolated[h.id] || h.g.isolated[a.To] {
		return
	}
	copied, err := transfer.DecodeAck(transfer.AppendAck(nil, a))
	require.NoError(h.g.t, err)
	h.g.acks = append(h.g.acks, copied)
}

// ConfigChanged implements Node.
func (h *testNode) ConfigChanged(*Replica) { h.configs++ }

// Persist implements Node.
func (h *testNode) Persist(r *Replica, p raft.Persist) {
	require.Same(h.g.t, h.r, r)
	for _, e := range p.Entries {
		h.proposed[string(e.Data)] = true
	}
	p.Entries = slices.Clone(p.Entries)
	h.unsynced = append(h.unsynced, p)
}

// Submit implements Node.
func (h *testNode) Submit(_ *Replica, lane env.Lane, job env.Job) {
	h.jobs[lane] = append(h.jobs[lane], job)
}

// ReadFailed implements Node.
func (h *testNode) ReadFailed(err error) {
	if IsDamage(err) {
		h.damage = err
	} else {
		h.Fail(err)
	}
}

// Fail implements Node.
func (h *testNode) Fail(err error) {
	if h.failure == nil {
		h.failure = err
		h.r.Stop()
	}
}

// ReadEntries implements LogReader as kv/wal does.
func (h *testNode) ReadEntries(_ raft.GroupID, lo, hi uint64, maxBytes int) ([]raft.Entry, error) {
	h.reads++
	if h.unreadable != nil || h.mute {
		return nil, h.unreadable
	}
	if lo <= h.mark.Index {
		return nil, fmt.Errorf("entry %d: %w", lo, wal.ErrCompacted)
	}
	hi = min(hi, h.mark.Index+uint64(len(h.entries)))
	if lo > hi {
		return nil, fmt.Errorf("entry %d: %w", lo, wal.ErrNoEntries)
	}
	var part []raft.Entry
	for size := 0; lo <= hi; lo++ {
		e := h.entries[lo-1-h.mark.Index]
		size += e.Size()
		if size > maxBytes && len(part) > 0 {
			break
		}
		part = append(part, e)
	}
	return part, nil
}

// write makes the oldest write durable, without a turn.
func (h *testNode) write() {
	p := h.unsynced[0]
	h.unsynced = h.unsynced[1:]
	h.state = p.State
	if m := p.Mark; m.Index > h.mark.Index {
		at := m.Index - h.mark.Index
		if at <= uint64(len(h.entries)) && h.entries[at-1].Term == m.Term {
			h.entries = slices.Clone(h.entries[at:])
		} else {
			h.entries = nil
		}
		h.mark = m
	}
	if len(p.Entries) > 0 {
		h.entries = append(slices.Clone(h.entries[:p.Entries[0].Index-1-h.mark.Index]), p.Entries...)
	}
	h.r.Persisted(p.Seq)
}

// persist makes all that was submitted durable.
func (h *testNode) persist() {
	for len(h.unsynced) > 0 {
		h.write()
	}
	h.turn()
}

// takeJob removes the oldest job from the lane, without running it.
func (h *testNode) takeJob(lane env.Lane) env.Job {
	job := h.jobs[lane][0]
	h.jobs[lane] = h.jobs[lane][1:]
	return job
}

// run runs and completes the oldest job of the lane; it reports whether there was one.
func (h *testNode) run(lane env.Lane) bool {
	if len(h.jobs[lane]) == 0 {
		return false
	}
	job := h.takeJob(lane)
	job.Run()
	job.Done()
	h.turn()
	return true
}

func (h *testNode) turn() {
	h.checkWriteBytes()
	h.r.Turn(h.g.now)
	h.checkWriteBytes()
}

// finishTurn runs a turn, and settles the group.
func (h *testNode) finishTurn() {
	h.turn()
	h.g.settle()
}

// tick gives the replica a tick at the current time, and a turn.
func (h *testNode) tick() {
	h.r.Tick(h.g.now)
	h.turn()
}

// checkWriteBytes checks REP-8 by recounting the pending writes.
func (h *testNode) checkWriteBytes() {
	r := h.r
	sum, waiting := 0, len(r.writes.commands)+r.appended.len()+r.lockWait.writes.len()
	for _, command := range r.writes.commands {
		sum += len(command)
	}
	for _, a := range r.appended.items[r.appended.head:] {
		sum += a.size
	}
	for _, w := range r.lockWait.writes.items[r.lockWait.writes.head:] {
		sum += len(w.command)
	}
	require.Equal(h.g.t, sum, r.writes.pendingBytes, "REP-8: the count is wrong")
	require.True(h.g.t, sum <= 2*r.cfg.Raft.MaxUncommittedBytes || waiting == 1, "REP-8: %d writes hold %d bytes", waiting, sum)
}

func (h *testNode) leads() bool { return h.r.Raft().Role() == raft.Leader }

// deliver delivers the i-th message in flight.
func (g *group) deliver(i int) {
	m := g.messages[i]
	g.messages = slices.Delete(g.messages, i, i+1)
	if h := g.node(m.To); h != nil && h.failure == nil && !g.isolated[m.To] && !g.isolated[m.From] {
		h.r.Receive(g.now, m)
		h.turn()
	}
}

// deliverTransfer delivers the oldest message of a snapshot transfer, and reports whether there was
// one.
func (g *group) deliverTransfer() bool {
	var from, to raft.ReplicaID
	var receive func(h *testNode)
	switch {
	case len(g.acks) > 0:
		a := g.acks[0]
		g.acks = g.acks[1:]
		from, to, receive = a.From, a.To, func(h *testNode) { h.r.SnapshotSender().Ack(g.now, &a) }
	case len(g.chunks) > 0:
		c := g.chunks[0]
		g.chunks = g.chunks[1:]
		from, to, receive = c.From, c.To, func(h *testNode) { h.r.SnapshotReceiver().Chunk(g.now, &c) }
	default:
		return false
	}
	if h := g.node(to); h != nil && h.failure == nil && !g.isolated[to] && !g.isolated[from] {
		receive(h)
		h.turn()
	}
	return true
}

// exchange delivers messages and makes writes durable, but lets no job run.
func (g *group) exchange(with ...raft.ReplicaID) {
	for again := true; again; {
		again = false
		for _, h := range g.nodes {
			if len(h.unsynced) > 0 && (len(with) == 0 || slices.Contains(with, h.id)) {
				h.persist()
				again = true
			}
		}
		for len(g.messages) > 0 {
			g.deliver(0)
			again = true
		}
		again = g.deliverTransfer() || again
	}
}

// settle delivers messages, syncs writes and runs jobs until nothing is left, without advancing the
// time.
func (g *group) settle() {
	for again := true; again; {
		g.exchange()
		again = false
		for _, h := range g.nodes {
			for lane := range env.NumLanes {
				again = h.run(lane) || again
			}
		}
	}
}

// campaign lets a replica's election timeout pass.
func (g *group) campaign(id raft.ReplicaID) {
	h := g.nodes[id-1]
	g.now = max(g.now, h.r.Deadline())
	h.tick()
}

// elect makes a replica the leader of a settled group.
func (g *group) elect(id raft.ReplicaID) *testNode {
	for range 5 {
		if g.nodes[id-1].leads() {
			break
		}
		g.campaign(id)
		g.settle()
	}
	require.True(g.t, g.nodes[id-1].leads())
	g.settle()
	return g.nodes[id-1]
}

// heartbeat lets the leader send a heartbeat, and settles the group.
func (g *group) heartbeat(id raft.ReplicaID) {
	g.campaign(id)
	g.settle()
}

// requireConverged checks that all replicas have applied their whole logs and are in the same
// state.
func (g *group) requireConverged() {
	want, hash := g.nodes[0].r.Applied()
	for _, h := range g.nodes {
		require.NoError(g.t, h.failure)
		applied, got := h.r.Applied()
		require.Equal(g.t, []uint64{want, hash}, []uint64{applied, got}, "replica %d", h.id)
		require.Equal(g.t, h.r.Raft().LastIndex(), applied)
	}
}

// outcome records how a write or read has ended.
type outcome struct {
	t    require.TestingT
	name string
	ends int
	drop Drop
}

func (w *outcome) end() {
	w.ends++
	require.Equal(w.t, 1, w.ends, "REP-6: %s is completed twice", w.name)
}

func (w *outcome) dropped(why Drop) {
	w.end()
	w.drop = why
}

// write is a Writer that records its result.
type write struct {
	outcome
	payload []byte
	res     *machine.Result
}

func (w *write) Written(res *machine.Result) {
	w.end()
	kept := *res
	w.res = &kept
}

func (w *write) WriteDropped(why Drop) { w.dropped(why) }

// read is a Reader that records its result.
type read struct {
	outcome
	key   string
	value machine.OpResult
	// ranAt is the machine's applied index during Read, and doneAt the index passed to ReadDone.
	ranAt, doneAt uint64
	// floor is the highest commit index when the read began.
	floor uint64
}

func (rd *read) Read(m *machine.Machine) int {
	var err error
	require.Zero(rd.t, rd.ranAt)
	rd.value, err = m.Get([]byte(rd.key))
	require.NoError(rd.t, err)
	rd.ranAt, _ = m.Applied()
	return len(rd.value.Value)
}

func (rd *read) ReadDone(index uint64) {
	rd.end()
	rd.doneAt = index
}

func (rd *read) ReadDropped(why Drop) { rd.dropped(why) }

func command(key, value string) []byte {
	return machine.AppendCommand(nil, &machine.Command{
		Kind: machine.CmdApply, Time: 1, Ops: []kvop.Op{{Kind: kvop.Put, Key: []byte(key), Value: []byte(value)}},
	})
}

// put submits a write, without a turn.
func (h *testNode) put(key, value string) *write {
	w := &write{outcome: outcome{t: h.g.t, name: fmt.Sprintf("put %s %s at %d", key, value, h.id)}, payload: command(key, value)}
	h.r.Write(w.payload, w)
	return w
}

// send submits any command.
func (h *testNode) send(c machine.Command) *write {
	w := &write{outcome: outcome{t: h.g.t, name: "a command"}, payload: machine.AppendCommand(nil, &c)}
	h.r.Write(w.payload, w)
	return w
}

// get submits a read, without a turn.
func (h *testNode) get(key string, stale bool) *read {
	rd := h.reader(key)
	if stale {
		rd.floor = 0
		h.r.ReadStale(rd)
	} else {
		h.r.Read(rd)
	}
	return rd
}

func (h *testNode) reader(key string) *read {
	rd := &read{outcome: outcome{t: h.g.t, name: fmt.Sprintf("get %s at %d", key, h.id)}, key: key}
	for _, other := range h.g.nodes {
		rd.floor = max(rd.floor, other.r.Raft().Commit())
	}
	return rd
}

// openMachine opens the state machine on the node's engine.
func openMachine(h *testNode) (*machine.Machine, error) {
	return machine.Open(partition, h.id, h.engine, machine.DefaultLimits())
}
