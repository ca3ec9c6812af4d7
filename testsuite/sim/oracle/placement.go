package oracle

import (
	"slices"

	"github.com/cespare/xxhash/v2"

	"github.com/holdfastdb/holdfast/checker/verdict"
	"github.com/holdfastdb/holdfast/kv/placement"
	"github.com/holdfastdb/holdfast/kv/replica"
	"github.com/holdfastdb/holdfast/raft"
	"github.com/holdfastdb/holdfast/testsuite/sim/cluster"
)

// Placement is the oracle for partition tables and destroyed replicas.
const Placement = "placement"

// tables is what is known of partition tables.
type tables struct {
	// hashes are the hashes of the tables, and newest is the newest table.
	hashes map[tableID]uint64
	newest *placement.State
	// draining is set while newest has nodes that are being drained.
	draining bool
	// seen are the versions of the nodes' tables, by number.
	seen []seenTable
	// dead are the replicas that were destroyed or replaced, with their log: the id of one that was
	// never in a committed configuration may be used again in another log.
	dead   map[deadReplica]bool
	drains drains
}

// tableID identifies a table, either whole or without its users.
type tableID struct {
	version   uint64
	withUsers bool
}

// seenTable is the version of the table that an incarnation of a node has.
type seenTable struct {
	member  *cluster.Member
	version uint64
}

type deadReplica struct {
	group   raft.GroupID
	replica raft.ReplicaID
	store   uint64
}

func newTables() tables {
	return tables{hashes: map[tableID]uint64{}, dead: map[deadReplica]bool{}}
}

// agree records a table, and reports whether it equals the others of its version. A removed node
// gets the table without the secrets of users (NODE-30), so only the rest of such a table counts.
func (ts *tables) agree(t *placement.State) bool {
	same := func(id tableID, t *placement.State) bool {
		hash := xxhash.Sum64(placement.AppendTable(nil, t))
		known, ok := ts.hashes[id]
		ts.hashes[id] = hash
		return !ok || known == hash
	}
	rest := *t
	rest.Users = nil
	return same(tableID{t.Version, false}, &rest) && (t.Users.Withheld() || same(tableID{t.Version, true}, t))
}

// observeTable checks a node's table after a turn: it only gets newer, all nodes have the same one
// under each version, and epochs never decrease.
func (o *Oracle) observeTable(m *cluster.Member) {
	t, seen := m.Table(), &o.tables.seen[m.Number]
	if seen.member != m {
		*seen = seenTable{member: m}
	}
	if t == nil || t.Version == seen.version {
		return
	}
	if t.Version < seen.version {
		o.Check(verdict.Violationf(Placement, "table-goes-back", "node %d had table version %d, and now has version %d",
			m.Number, seen.version, t.Version).On(placement.MetaGroup, uint64(m.Number)))
		return
	}
	seen.version = t.Version
	if !o.tables.agree(t) {
		o.Check(verdict.Violationf(Placement, "two-tables", "nodes have different tables of version %d", t.Version).On(placement.MetaGroup, uint64(m.Number)))
		return
	}
	if n := o.tables.newest; n == nil || t.Version > n.Version {
		o.compare(n, t)
		if n != nil {
			o.checkDrains(m, n, t)
		}
		o.tables.newest = t
		o.tables.draining = slices.ContainsFunc(t.Nodes, func(n placement.Node) bool { return n.State == placement.Draining })
	}
}

// compare checks the changes between two tables.
func (o *Oracle) compare(old, t *placement.State) {
	o.Count("tables", 1)
	if old == nil {
		return
	}
	for i := range old.Partitions {
		was := &old.Partitions[i]
		is := t.Partition(was.Group)
		switch {
		case is == nil || is.Epoch < was.Epoch:
			o.Check(verdict.Violationf(Placement, "epoch-goes-back", "group %d had epoch %d in table %d, but is older or missing in table %d",
				was.Group, was.Epoch, old.Version, t.Version).On(was.Group, 0))
		case is.Epoch > was.Epoch:
			o.Count("placements changed", 1)
		}
	}
	if was, is := old.Cluster, t.Cluster; was.Seed != is.Seed || was.Partitions != is.Partitions {
		o.Check(verdict.Violationf(Placement, "keys-move", "how keys map to partitions has changed from table %d to %d", old.Version, t.Version).
			On(placement.MetaGroup, 0))
	}
	o.Count("nodes that joined", int64(len(t.Nodes)-len(old.Nodes)))
}

// observeReplica reports a replica that was destroyed as a member of its group, and a destroyed one
// that is back. rep is nil if the node has none.
func (o *groupWatch) observeReplica(m *cluster.Member, rep *replica.Replica) {
	was, is := o.present[m.Number], deadReplica{}
	if rep != nil {
		is = deadReplica{raft.GroupID(o.id), rep.ID(), o.cluster.Store(m.Number)}
	}
	if was == is {
		return
	}
	o.present[m.Number] = is
	if was.replica != 0 {
		o.tables.dead[was] = true
		if was.store == o.cluster.Store(m.Number) && o.needs(was.replica) {
			o.Check(verdict.Violationf(Placement, "member-destroyed", "node %d destroyed replica %d of group %d, which is a member",
				m.Number, was.replica, o.id).On(o.id, uint64(was.replica)))
		}
		if is.replica == 0 {
			o.Count("replicas destroyed", 1)
		}
	}
	if o.tables.dead[is] {
		o.Check(verdict.Violationf(Placement, "zombie", "node %d has replica %d of group %d again, which was destroyed or replaced before",
			m.Number, is.replica, o.id).On(o.id, uint64(is.replica)))
	}
}

// needs reports whether the replica is in the newest committed configuration. Learners of removed
// nodes do not count: such a node destroys those that are still empty.
func (o *groupWatch) needs(id raft.ReplicaID) bool {
	i := slices.IndexFunc(o.newestMembers, func(m Member) bool { return m.ID == uint64(id) })
	if i < 0 {
		return false
	}
	m := &o.newestMembers[i]
	if m.Voter || m.Outgoing || o.tables.newest == nil {
		return true
	}
	n := o.tables.newest.Node(m.Node)
	return n != nil && n.State != placement.Removed
}

// epochs checks that the epochs of a group's committed configurations never decrease.
func (o *groupWatch) epochs(index, epoch uint64) {
	if last := o.newestEpoch; index > last.index && epoch < last.epoch || index < last.index && epoch > last.epoch {
		o.Check(verdict.Violationf(Placement, "configuration-goes-back",
			"the configuration at entry %d has epoch %d, but the configuration at entry %d has epoch %d", index, epoch, last.index, last.epoch).On(o.id, 0))
	}
	if index > o.newestEpoch.index {
		o.newestEpoch.index, o.newestEpoch.epoch = index, epoch
	}
}
