package control

import (
	"fmt"
	"slices"

	"github.com/holdfastdb/holdfast/kv/auth/users"
	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/feature"
	"github.com/holdfastdb/holdfast/kv/placement"
	"github.com/holdfastdb/holdfast/kv/replica"
	"github.com/holdfastdb/holdfast/raft"
)

// Directory holds what the node knows about its cluster. In a sharded cluster that comes from the
// partition table and from the driver's responses, which the Agent passes on. In an unsharded
// cluster it comes from the replica of TheGroup. Any of it may be out of date.
type Directory struct {
	local
	// table is the newest partition table that the node has seen, or nil (NODE-13).
	table *placement.State
	// encoded is the table in the form in which it is sent and stored.
	encoded []byte
	// leaders holds hints about the leader of each group.
	leaders map[raft.GroupID]env.NodeID
	// driverNode is the last known placement driver, or 0. A node without a table needs
	// driverAddress to reach it.
	driverNode    env.NodeID
	driverAddress string
	// rejection explains why the cluster does not admit this node, or is empty.
	rejection string

	// onUsers, onPeers and locate are set by OnUsers, OnMembersChanged and LocateBy, or are nil.
	onUsers func(*users.List)
	onPeers func(map[env.NodeID]string)
	locate  func(env.NodeID) string
	// nextAddressCheck is when a leader next looks for members without an address.
	nextAddressCheck env.Instant
	// awaitsID reports whether this node of an unsharded cluster has yet to learn the cluster's ID.
	awaitsID func() bool
}

// load reads the stored table.
func (d *Directory) load(engine env.Reader) (err error) {
	if !d.cfg.sharded() {
		return nil
	}
	if d.table, err = ReadTable(engine); d.table != nil {
		d.encoded = placement.AppendTable(nil, d.table)
	}
	if replica.IsDamage(err) { // The driver sends a new table.
		d.run.ReadFailed(err)
		return nil
	}
	return err
}

// setTable replaces the table, and reports whether the nodes or the users have changed.
func (d *Directory) setTable(t *placement.State) (nodesOrUsersChanged bool) {
	sameNodes := d.table != nil && slices.EqualFunc(d.table.Nodes, t.Nodes, func(x, y placement.Node) bool {
		return x.ID == y.ID && x.Address == y.Address
	})
	sameUsers := d.table != nil && d.table.UsersVersion == t.UsersVersion
	if !sameUsers && d.onUsers != nil {
		d.onUsers(t.Users)
	}
	d.table, d.encoded = t, placement.AppendTable(nil, t)
	return !sameNodes || !sameUsers
}

// Table returns the newest partition table that the node has seen, or nil. Callers must not modify
// it.
func (d *Directory) Table() *placement.State { return d.table }

// TableVersion returns the version of the table, or 0 if there is none.
func (d *Directory) TableVersion() uint64 {
	if d.table == nil {
		return 0
	}
	return d.table.Version
}

// OnUsers calls f with the users in the node's table, now and whenever they change. It does not
// call f while the node has no table. The list of an unsharded cluster is nil.
func (d *Directory) OnUsers(f func(*users.List)) {
	d.onUsers = f
	switch {
	case !d.cfg.sharded():
		f(nil)
	case d.table != nil:
		f(d.table.Users)
	}
}

// ClusterID returns the ID of the cluster, or 0 if the node does not know it.
func (d *Directory) ClusterID() uint64 {
	if d.cfg.sharded() {
		if d.table != nil {
			return d.table.Cluster.ID()
		}
	} else if r := d.replicas.Replica(TheGroup); r != nil {
		_, id := r.Level()
		return id
	}
	return 0
}

// Level returns the feature level of the cluster, as far as the node knows.
func (d *Directory) Level() uint64 {
	if d.cfg.sharded() {
		if d.table != nil {
			return d.table.Cluster.Level
		}
	} else if r := d.replicas.Replica(TheGroup); r != nil {
		level, _ := r.Level()
		return level
	}
	return feature.LevelFirst
}

// self returns this node's record in the table, or nil.
func (d *Directory) self() *placement.Node {
	if d.table == nil {
		return nil
	}
	return d.table.Node(uint64(d.cfg.ID))
}

// recorded reports whether the table lists this node with its current store.
func (d *Directory) recorded() bool {
	self := d.self()
	return self != nil && self.Store == d.cfg.Store
}

// assigned reports whether the table assigns a replica of a group to a node.
func (d *Directory) assigned(g raft.GroupID, id env.NodeID) bool {
	if d.table == nil {
		return false
	}
	p := d.table.Partition(uint64(g))
	return p != nil && slices.Contains(p.Replicas, uint64(id))
}

// otherNodes returns the nodes in the table, except this node and removed ones.
func (d *Directory) otherNodes() (nodes []env.NodeID) {
	if d.table == nil {
		return nil
	}
	for i := range d.table.Nodes {
		if x := &d.table.Nodes[i]; x.State != placement.Removed && env.NodeID(x.ID) != d.cfg.ID {
			nodes = append(nodes, env.NodeID(x.ID))
		}
	}
	return nodes
}

// LeaderOf returns the node that probably leads a group, or 0.
func (d *Directory) LeaderOf(g raft.GroupID) env.NodeID {
	if r := d.replicas.Replica(g); r != nil {
		if leader := r.Raft().Leader(); leader != 0 {
			return env.NodeID(leader.Node())
		}
	}
	return d.leaders[g]
}

// LeaderHint returns the leader that a replica follows, if any, and a message that redirects a
// client to it.
func (d *Directory) LeaderHint(r *replica.Replica) (node uint64, address, message string) {
	leader := r.Raft().Leader()
	if leader == 0 || leader == r.ID() {
		return 0, "", fmt.Sprintf("node %d does not know the leader of partition %d: try again", d.cfg.ID, r.Group())
	}
	node, address = leader.Node(), d.AddressOf(env.NodeID(leader.Node()))
	return node, address, fmt.Sprintf("the leader of partition %d is node %d at %s, not node %d", r.Group(), node, address, d.cfg.ID)
}

// driverHint returns the probable placement driver for a node that asks, or for an operator if
// asker is 0. The hint may be out of date, so it never names this node or the asker: that would
// keep the asker from trying other nodes.
func (d *Directory) driverHint(asker env.NodeID) (node uint64, address string) {
	for _, id := range []env.NodeID{d.LeaderOf(placement.MetaGroup), d.driverNode} {
		if id != 0 && id != asker && id != d.cfg.ID {
			return uint64(id), d.AddressOf(id)
		}
	}
	return 0, ""
}

// Rejection returns why the cluster does not admit this node, or "".
func (d *Directory) Rejection() string { return d.rejection }

// NoTableMessage explains to a client why this node has no partition table.
func (d *Directory) NoTableMessage() string {
	switch {
	case d.rejection != "":
		return fmt.Sprintf("the cluster rejected node %d: %s", d.cfg.ID, d.rejection)
	case d.cfg.sharded():
		return fmt.Sprintf("node %d is waiting for a response from the other nodes of its cluster", d.cfg.ID)
	case d.replicas.Replica(TheGroup) == nil:
		return d.NoReplicaMessage(TheGroup)
	}
	return fmt.Sprintf("node %d is waiting for a leader to tell it the ID of its cluster", d.cfg.ID)
}

// NoReplicaMessage explains to a client why this node does not serve a group.
func (d *Directory) NoReplicaMessage(g raft.GroupID) string {
	switch {
	case d.run.Stopped():
		return d.run.StopMessage()
	case g != 0 && (d.cfg.sharded() || g != TheGroup):
		return fmt.Sprintf("node %d has no replica of partition %d", d.cfg.ID, g)
	case d.cfg.Start == StartRejoin:
		return fmt.Sprintf("node %d lost its data and is waiting to rejoin the cluster", d.cfg.ID)
	}
	return fmt.Sprintf("node %d is not a member of the cluster yet: add it with \"holdfast cluster add\"", d.cfg.ID)
}
