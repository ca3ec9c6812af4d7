package control

import (
	"slices"

	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/placement"
	"github.com/holdfastdb/holdfast/raft"
)

// tables checks what a node does with the partition tables that it adopts.
type tables struct {
	*subject
	current *placement.State
	// mustPersist is the version of the last table that changed the nodes or the users, until the
	// node has stored it, and otherwise 0.
	mustPersist uint64
}

// observe checks the node's table if it has changed.
func (t *tables) observe() {
	old, next := t.current, t.Table()
	if next == old {
		return
	}
	t.current = next
	if old != nil && old.Cluster.ID() != next.Cluster.ID() {
		t.broken("table-of-another-cluster", 0, "belongs to cluster %016x, and adopts a table of cluster %016x", old.Cluster.ID(), next.Cluster.ID())
	}
	sameAddress := func(x, y placement.Node) bool { return x.ID == y.ID && x.Address == y.Address }
	if old == nil || old.UsersVersion != next.UsersVersion || !slices.EqualFunc(old.Nodes, next.Nodes, sameAddress) {
		t.mustPersist = next.Version
	}
	t.checkInitialReplicas()
}

// checkInitialReplicas requires that the node has, once had, or is creating each initial replica
// that its table assigns to its store. Nobody else will create them (NODE-5).
func (t *tables) checkInitialReplicas() {
	if t.current == nil {
		return
	}
	self := placement.Replica{Node: uint64(t.Number), Store: t.env.Cluster.Store(t.Number)}
	for i := range t.current.Partitions {
		p := &t.current.Partitions[i]
		group := raft.GroupID(p.Group)
		if p.Group != placement.MetaGroup && slices.Contains(p.Initial, self) && !t.EverHad(group) && !t.Creating(group) {
			t.broken("initial-replica-missing", group, "does not create its initial replica of group %d, which table %d assigns to it", group, t.current.Version)
		}
	}
}

// afterTurn requires that a table with other nodes or users is durable once the node has stored it.
// A node that forgot it could no longer find the cluster, or would admit a revoked user.
func (t *tables) afterTurn() {
	t.observe()
	if t.mustPersist == 0 || t.StoringTable() {
		return
	}
	version := t.mustPersist
	t.mustPersist = 0
	if t.env.Oracle.MayFail(t.Number) || t.env.Oracle.Damaged(t.Number) {
		return
	}
	t.checked("stored tables")
	if durable, err := t.env.Cluster.DurableTable(t.Number); err == nil && (durable == nil || durable.Version < version) {
		t.broken("table-not-durable", 0, "has stored table %d, which has other nodes or users, but a power loss would take it away", version)
	}
}

// maxUnanswered is how many reports in a row a node may send to one silent node. It gives a known
// driver three report intervals, and returns to the leader of its own replica of the metadata group
// after each other candidate. One of those candidates may be the silent node itself.
const maxUnanswered = 16

// reports checks that a node whose reports get no response looks for the driver elsewhere.
type reports struct {
	*subject
	// unanswered counts the latest reports, which all went to the node to.
	to         env.NodeID
	unanswered int
	// table is the node's table at the time of the first of them.
	table *placement.State
}

func (r *reports) answered() { r.unanswered = 0 }

func (r *reports) sending(to env.NodeID) {
	if to != r.to || r.Table() != r.table {
		r.to, r.table, r.unanswered = to, r.Table(), 0
	}
	r.unanswered++
	if r.unanswered <= maxUnanswered || r.table == nil {
		return
	}
	alternative := func(n placement.Node) bool {
		return n.State != placement.Removed && n.ID != uint64(to) && n.ID != uint64(r.Number)
	}
	if slices.ContainsFunc(r.table.Nodes, alternative) {
		r.broken("reports-to-silent-node", 0, "has sent %d reports to node %d without a response, and tries no other node", r.unanswered, to)
	}
}
