package oracle

import (
	"slices"

	"github.com/holdfastdb/holdfast/checker/verdict"
	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/node"
	"github.com/holdfastdb/holdfast/kv/node/envelope"
	"github.com/holdfastdb/holdfast/netsim"
	"github.com/holdfastdb/holdfast/raft"
	"github.com/holdfastdb/holdfast/testsuite/sim/cluster"
)

// Names of the oracles that concern a node as a whole.
const (
	// CoreInvariant has raft's own invariants.
	CoreInvariant = "core-invariant"
	// NodeFailure: a node stops serving though its disk did not fail.
	NodeFailure = "node-failure"
)

// Oracle implements cluster.Watcher. It has a watch for each group.
type Oracle struct {
	// Report is called with the first violation.
	Report func(*verdict.Violation)
	// Mute names oracles whose violations are ignored; may be nil.
	Mute func(oracle string) bool
	// MayFail reports whether a node may stop serving by itself now.
	MayFail func(number int) bool
	// Damaged reports whether a fault damaged or deleted a node's disk. Audits count its data as
	// present, since the atlas limits the number of such nodes.
	Damaged func(number int) bool
	// Forced reports whether a node was drained by force, which may leave too few replicas.
	Forced func(number int) bool
	// OnAppend is called for each entry that a leader appends, with the commit index of its group.
	// It may be nil.
	OnAppend func(e *raft.Entry, committed uint64)

	cluster *cluster.Cluster
	sharded bool
	// restored is set if the cluster is restored from a backup.
	restored bool
	// groups are ascending.
	groups []*groupWatch
	tables tables
	// all are the groups; turns counts the turns of each node, by number, since its start. turned
	// is scratch for the groups that took part in one.
	all, turned []raft.GroupID
	turns       []uint64
	// stores are the log ids that the nodes last started with.
	stores map[int]uint64
	done   bool
	// Evidence counts what was seen.
	Evidence verdict.Evidence
	// keepHistory is set if each partition has a History.
	keepHistory bool
	onCommit    []func(*CommittedEntry)
	// specification is nil if that oracle is muted.
	specification *specification
	// leases: leaders may have leases.
	leases bool
	// acks is the number of acknowledged writes, nextAudit that of the next audit.
	acks, nextAudit, auditEvery uint64
}

// New returns an oracle; auditEvery is the number of acknowledged writes between two audits, at
// first.
func New(auditEvery uint64) *Oracle {
	return &Oracle{
		Report: func(*verdict.Violation) {}, MayFail: func(int) bool { return false },
		Damaged:  func(int) bool { return false },
		Forced:   func(int) bool { return false },
		Evidence: newEvidence(), stores: make(map[int]uint64), tables: newTables(), auditEvery: auditEvery, nextAudit: auditEvery,
	}
}

// Watch sets the cluster.
func (o *Oracle) Watch(c *cluster.Cluster) {
	o.cluster, o.sharded, o.leases, o.all = c, c.Plan().Sharded(), c.Plan().Settings.LeaseReads, c.Groups()
	o.specification = newSpecification(o)
	o.turns, o.tables.seen = make([]uint64, c.Size()+1), make([]seenTable, c.Size()+1)
	if o.sharded {
		return
	}
	g := o.group(node.TheGroup)
	for n := 1; n <= c.Plan().Nodes; n++ {
		g.initial = append(g.initial, Member{ID: uint64(n), Node: uint64(n), Voter: true})
	}
}

// LeaderIn returns the node that has led a group in a term, or 0.
func (o *Oracle) LeaderIn(group raft.GroupID, term uint64) int {
	return int(o.group(group).election.leaders[groupTerm{uint64(group), term}])
}

// Restored notes that the cluster is restored from a backup.
func (o *Oracle) Restored() { o.restored = true }

func (o *Oracle) group(id raft.GroupID) *groupWatch {
	at := 0
	for ; at < len(o.groups) && o.groups[at].id <= uint64(id); at++ {
		if o.groups[at].id == uint64(id) {
			return o.groups[at]
		}
	}
	g := newGroupWatch(o, id)
	o.groups = slices.Insert(o.groups, at, g)
	return g
}

// Check reports a violation, unless it is nil, its oracle is muted, or another was reported before.
func (o *Oracle) Check(v *verdict.Violation) {
	if v == nil || o.done || o.Mute != nil && o.Mute(v.Oracle) {
		return
	}
	o.done = true
	v.At = int64(o.cluster.World.Now())
	o.Report(v)
}

// Recovered implements cluster.Watcher. Votes and acknowledged entries must survive a restart.
func (o *Oracle) Recovered(m *cluster.Member) {
	store := o.cluster.Store(m.Number)
	again := o.stores[m.Number] != 0 && o.stores[m.Number] != store && o.Damaged(m.Number)
	o.stores[m.Number] = store
	o.turns[m.Number] = 0
	for _, g := range o.groups {
		if w := g.nodes[m.Number]; w != nil && again && !g.configs.Ever(of(w.replica)) {
			// Its votes and acknowledgements are lost with its log. If the entry that added it is
			// lost too, another replica may get its id in the new log; if it becomes a member all
			// the same, Configurations finds the second one.
			g.recovery.Forget(of(w.replica))
		}
		g.nodes[m.Number] = nil
	}
	for rep := range m.Replicas() {
		o.group(rep.Group()).recovered(m, rep)
	}
}

// AfterTurn implements cluster.Watcher.
func (o *Oracle) AfterTurn(m *cluster.Member) {
	if err := m.Failed(); err != nil && !o.done {
		if !o.MayFail(m.Number) {
			o.Check(verdict.Violationf(NodeFailure, "stopped", "node %d stopped serving: %v", m.Number, err).On(0, uint64(m.Number)))
		}
		return
	}
	if err := m.Damage(); err != nil && !o.done && !o.MayFail(m.Number) {
		o.Check(verdict.Violationf(NodeFailure, "stopped", "node %d considers its intact data damaged: %v", m.Number, err).On(0, uint64(m.Number)))
	}
	for _, group := range o.toLookAt(m) {
		rep, g := m.Replica(group), o.group(group)
		if rep != nil && !o.done {
			g.afterTurn(m, rep)
		}
		if o.sharded && !o.done {
			g.observeReplica(m, rep)
		}
	}
	if o.sharded && !o.done {
		o.observeTable(m)
		o.observeDrains(m)
	}
}

// everyGroup is the number of a node's turns between two checks of all its groups.
const everyGroup = 32

// toLookAt are the groups that may have changed in the node's last turn. The node guarantees that
// others did not (NODE-10), so all are checked now and then.
func (o *Oracle) toLookAt(m *cluster.Member) []raft.GroupID {
	o.turns[m.Number]++
	if len(o.all) == 1 || o.turns[m.Number]%everyGroup == 1 {
		return o.all
	}
	o.turned = o.turned[:0]
	for group := range m.Turned() {
		if !slices.Contains(o.turned, group) {
			o.turned = append(o.turned, group)
		}
	}
	return o.turned
}

// Sending implements cluster.Watcher: it records what messages guarantee.
func (o *Oracle) Sending(m *cluster.Member, to env.NodeID, channel env.Channel, payload []byte) {
	o.carried(channel, payload)
	if to < netsim.FirstClient && channel == env.ChannelControl {
		o.specification.sending(m, payload)
	}
	if !o.leases && len(o.tables.dead) == 0 && envelope.IsHeartbeat(payload) {
		return // most messages; without read leases they guarantee nothing
	}
	msg, ok := envelope.PeekRaft(payload)
	if !ok || o.done {
		return
	}
	if o.tables.dead[deadReplica{msg.Group, msg.From, o.cluster.Store(m.Number)}] {
		o.Check(verdict.Violationf(Placement, "zombie", "replica %d of group %d, which was destroyed or replaced before, sends a message",
			msg.From, msg.Group).On(uint64(msg.Group), uint64(msg.From)))
	}
	if rep := m.Replica(msg.Group); rep != nil && msg.From == rep.ID() {
		o.group(msg.Group).sending(rep, &msg)
	}
}

// Answering implements cluster.Watcher: it audits an acknowledged write now and then, and the first
// under each configuration, in what the disks would hold after a power loss now.
func (o *Oracle) Answering(m *cluster.Member, group raft.GroupID, index uint64) {
	if o.done {
		return
	}
	o.specification.answering(m, group, index)
	o.acks++
	due := o.acks >= o.nextAudit
	if due {
		// An audit reads whole logs: were the distance constant, a write would cost more and more.
		o.nextAudit = o.acks + max(o.auditEvery, o.acks/4)
	}
	o.group(group).answering(m, index, due)
}

// AuditDue reports whether there were enough acknowledged writes for an audit.
func (o *Oracle) AuditDue() bool { return o.acks >= o.auditEvery }

// Finish checks at the end of a run that all audited writes are still durable on a quorum.
func (o *Oracle) Finish() {
	for _, g := range o.groups {
		g.finish()
	}
}

var _ cluster.Watcher = (*Oracle)(nil)
