package play

import (
	"slices"
	"time"

	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/node/envelope"
	"github.com/holdfastdb/holdfast/kv/placement"
	"github.com/holdfastdb/holdfast/netsim"
	"github.com/holdfastdb/holdfast/raft"
	"github.com/holdfastdb/holdfast/testsuite/plan"
	"github.com/holdfastdb/holdfast/testsuite/sim"
	"github.com/holdfastdb/holdfast/testsuite/sim/cluster"
)

const (
	// maxMessages bounds the messages of a recording.
	maxMessages = 40_000
	// shownEntries is the number of entries of a log in ReplicaState.Terms.
	shownEntries = 12
)

// recorder observes a run.
type recorder struct {
	recording *Recording
	plan      *plan.Plan
	cluster   *cluster.Cluster // nil until the first look
	began     []sim.FaultBegan

	// now is the time of the current event, event its number. touched are the nodes whose state it
	// may have changed.
	now     time.Duration
	event   uint64
	touched []int

	replicas  map[replicaKey]ReplicaState
	processes map[int]string
	// starts counts the starts of nodes.
	starts  map[int]uint64
	table   *placement.State
	entries map[entryKey]Entry
	// onWay has the positions of messages that have not arrived.
	onWay map[messageKey]int
	// heard is when a replica last heard of a leader.
	heard map[replicaKey]time.Duration
	// asked are replicas that a leader asked to take over.
	asked map[replicaKey]bool
	// faulted is set if the current event began or ended a fault.
	faulted bool
	cuts    cutLinks
}

type replicaKey struct {
	node  int
	group raft.GroupID
}

type entryKey struct {
	group       raft.GroupID
	index, term uint64
}

type messageKey struct {
	from, to env.NodeID
	ordinal  uint64
}

func newRecorder(p *plan.Plan) *recorder {
	rec := &Recording{
		Healed: micros(p.HealAt), Nodes: p.Machines(), Spares: p.Spares, Clients: p.AllClients(), Processes: []ProcessState{}, Replicas: []ReplicaState{},
		Entries: []Entry{}, Messages: []Message{}, Requests: []Request{}, Events: []Event{}, Faults: []Fault{}, Cuts: []CutLink{},
	}
	for _, g := range sim.ReportGroups(p) {
		rec.Groups = append(rec.Groups, GroupName{g.ID, g.Name, g.Partition})
	}
	return &recorder{
		recording: rec, plan: p, replicas: make(map[replicaKey]ReplicaState), processes: make(map[int]string),
		starts:  make(map[int]uint64),
		entries: make(map[entryKey]Entry), onWay: make(map[messageKey]int), heard: make(map[replicaKey]time.Duration),
		asked: make(map[replicaKey]bool), cuts: make(cutLinks),
	}
}

// attach is called at intervals. The first call makes the cluster known.
func (r *recorder) attach(c *cluster.Cluster) {
	if r.cluster != nil {
		return
	}
	r.cluster = c
	for n := 1; n <= c.Size(); n++ {
		r.touch(n)
	}
	now := r.now
	r.now = 0
	r.settle()
	r.now = now
}

// trace is called for each step of the trace.
func (r *recorder) trace(e netsim.Event) {
	if e.N != r.event {
		r.settle()
		r.event = e.N
	}
	r.now = time.Duration(e.At)
	switch e.Kind {
	case netsim.KindDisk, netsim.KindDiskFault, netsim.KindNote:
		return
	case netsim.KindFault:
		r.faulted = true
		return
	case netsim.KindDropLoss, netsim.KindDropFull, netsim.KindDropHook:
		r.arrived(e, "lost by the network")
	case netsim.KindDropCut:
		r.arrived(e, "the link is cut")
	case netsim.KindDropDead:
		r.arrived(e, "the receiver is down")
	case netsim.KindDeliver:
		r.arrived(e, "")
	}
	if e.To < netsim.FirstClient && r.shown(e.To) {
		r.touch(int(e.To))
	}
}

// shown reports whether a process is a node or a client of the recording. A message may be
// addressed to a node that does not exist.
func (r *recorder) shown(id env.NodeID) bool {
	n := number(id)
	return n != 0 && -r.recording.Clients <= n && n <= r.recording.Nodes
}

func (r *recorder) touch(node int) {
	if !slices.Contains(r.touched, node) {
		r.touched = append(r.touched, node)
	}
}

// settle records the states that the current event has changed.
func (r *recorder) settle() {
	if r.cluster == nil {
		return
	}
	for _, n := range r.touched {
		r.observe(n)
	}
	r.touched = r.touched[:0]
	if r.faulted {
		r.faulted = false
		r.cuts.update(r.recording, micros(r.now), r.cluster.World.IsCut)
	}
}

func (r *recorder) observe(n int) {
	state, p, m := "up", r.cluster.Process(n), r.cluster.Member(n)
	switch {
	case !p.Alive():
		state = "down"
	case p.Paused():
		state = "paused"
	case m != nil && m.Failed() != nil:
		state = "stopped"
	}
	if r.processes[n] != state {
		r.processes[n] = state
		r.recording.Processes = append(r.recording.Processes, ProcessState{micros(r.now), n, state})
	}
	if m == nil || !p.Alive() {
		return
	}
	if r.starts[n] != m.Incarnation {
		r.starts[n] = m.Incarnation
		for key := range r.replicas {
			if key.node == n {
				// It is a follower now, but not because of an election.
				r.replicas[key], r.heard[key] = ReplicaState{}, r.now
			}
		}
	}
	held := make(map[raft.GroupID]bool)
	for rep := range m.Replicas() {
		held[rep.Group()] = true
		r.replica(replicaKey{n, rep.Group()}, rep.Raft())
	}
	r.placed(m.Table())
	for _, g := range r.recording.Groups {
		key := replicaKey{n, raft.GroupID(g.ID)}
		if _, known := r.replicas[key]; known && !held[key.group] {
			delete(r.replicas, key)
			r.recording.Replicas = append(r.recording.Replicas, ReplicaState{At: micros(r.now), Node: n, Group: g.ID})
			r.narrate("placement", n, g.ID, "Node %d has deleted its replica of %s, which is elsewhere now.", n, r.name(g.ID))
		}
	}
}

// replica records the state of a replica if it has changed.
func (r *recorder) replica(key replicaKey, core *raft.Raft) {
	was, known := r.replicas[key]
	is := ReplicaState{
		At: was.At, Node: key.node, Group: uint64(key.group), Role: core.Role().String(), Term: core.Term(), Leader: int(core.Leader().Node()),
		Last: core.LastIndex(), Durable: core.Durable(), Commit: core.Commit(), Quiet: core.Quiescent(),
	}
	for i := is.Last - min(is.Last, shownEntries) + 1; i <= is.Last; i++ {
		if term, ok := core.TermAt(i); ok && i >= core.FirstIndex() {
			is.Terms = append(is.Terms, term)
		}
	}
	if known && same(&was, &is) {
		return
	}
	is.At = micros(r.now)
	r.replicas[key] = is
	r.recording.Replicas = append(r.recording.Replicas, is)
	r.narrateRole(&was, &is, core)
	r.narrateCommit(&was, &is, core)
}

func same(a, b *ReplicaState) bool {
	return a.Role == b.Role && a.Term == b.Term && a.Leader == b.Leader && a.Last == b.Last && a.Durable == b.Durable &&
		a.Commit == b.Commit && a.Quiet == b.Quiet && slices.Equal(a.Terms, b.Terms)
}

// sent records a message that leaves its sender.
func (r *recorder) sent(now time.Duration, m *netsim.Message) {
	if m.From == m.To || !r.shown(m.From) || !r.shown(m.To) {
		return
	}
	out := Message{At: micros(now), End: -1, From: number(m.From), To: number(m.To)}
	if m.From >= netsim.FirstClient || m.To >= netsim.FirstClient {
		describeRequest(&out, m.Payload)
	} else if rm, ok := envelope.PeekRaft(m.Payload); ok {
		describeRaft(&out, &rm)
		r.learn(rm.Group, rm.Entries)
	} else if envelope.DescribeLeaderChecks(m.Payload) != "" {
		out.Kind, out.Text = "other", "leadership check before a read"
	} else {
		out.Kind, out.Text = "other", "status report, partition table or chunk of a Raft snapshot"
	}
	if len(r.recording.Messages) == maxMessages {
		if r.recording.MessagesEnd == 0 {
			r.recording.MessagesEnd = out.At
		}
		return
	}
	r.onWay[messageKey{m.From, m.To, m.Ordinal}] = len(r.recording.Messages)
	r.recording.Messages = append(r.recording.Messages, out)
}

// arrived records the end of a message.
func (r *recorder) arrived(e netsim.Event, lost string) {
	key := messageKey{e.From, e.To, e.Ordinal}
	if i, ok := r.onWay[key]; ok {
		m := &r.recording.Messages[i]
		m.End, m.Lost = micros(r.now), lost
		delete(r.onWay, key)
	}
	m, ok := envelope.PeekRaft(e.Payload)
	if !ok || lost != "" {
		return
	}
	switch to := (replicaKey{int(e.To), m.Group}); m.Type {
	case raft.MsgAppend, raft.MsgHeartbeat:
		r.heard[to] = r.now
	case raft.MsgTimeoutNow:
		r.asked[to] = true
	}
}

// learn records what entries contain.
func (r *recorder) learn(group raft.GroupID, entries []raft.Entry) {
	for i := range entries {
		e := &entries[i]
		key := entryKey{group, e.Index, e.Term}
		if _, known := r.entries[key]; !known {
			text, client := describeEntry(group, e)
			r.entries[key] = Entry{uint64(group), e.Index, e.Term, text, client}
			r.recording.Entries = append(r.recording.Entries, r.entries[key])
		}
	}
}

// learnFirst adds the first entry of each group, which its members begin with: nobody sends it.
func (r *recorder) learnFirst() {
	for _, g := range r.recording.Groups {
		r.learn(raft.GroupID(g.ID), []raft.Entry{{Index: 1, Term: 1, Kind: raft.EntryConfig}})
	}
}
