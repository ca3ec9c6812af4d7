package node

import (
	"iter"

	"github.com/holdfastdb/holdfast/kv/auth/users"
	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/kv/node/control"
	"github.com/holdfastdb/holdfast/kv/placement"
	"github.com/holdfastdb/holdfast/kv/replica"
	"github.com/holdfastdb/holdfast/raft"
)

// This file has the entry points for the shells (kv/server, kv/grpcio) and the simulation. Most of
// them delegate to a part of the node, where they are described in full.

// ID returns the node's ID.
func (n *Node) ID() env.NodeID { return n.cfg.ID }

// Request executes a client's request. It calls reply exactly once or, for a watch, until a
// response does not have Watching set. It may call reply before it returns.
func (n *Node) Request(req *kvpb.Request, reply func(*kvpb.Response)) { n.front.Request(req, reply) }

// ChangeMembers changes the membership of an unsharded cluster.
func (n *Node) ChangeMembers(req *kvpb.ChangeMembersRequest, reply func(*kvpb.ChangeMembersResponse)) {
	n.control.Operator.ChangeMembers(req, reply)
}

// TransferLeader transfers the leadership of a group.
func (n *Node) TransferLeader(req *kvpb.TransferLeaderRequest, reply func(*kvpb.TransferLeaderResponse)) {
	n.control.Operator.TransferLeader(req, reply)
}

// HandOver transfers all leaderships of this node, and calls done when that has succeeded or timed
// out.
func (n *Node) HandOver(done func()) { n.control.Operator.HandOver(done) }

// ManageNode changes the state, weight or zone of a node in a sharded cluster.
func (n *Node) ManageNode(req *kvpb.ManageNodeRequest, reply func(*kvpb.ManageNodeResponse)) {
	n.control.Operator.ManageNode(req, reply)
}

// SetReplicas changes the number of replicas of each partition in a sharded cluster.
func (n *Node) SetReplicas(req *kvpb.SetReplicasRequest, reply func(*kvpb.ManageNodeResponse)) {
	n.control.Operator.SetReplicas(req, reply)
}

// Placement responds with the nodes and partitions of a sharded cluster, and the moves in progress.
func (n *Node) Placement(req *kvpb.PlacementRequest, reply func(*kvpb.PlacementResponse)) {
	n.control.Operator.Placement(req, reply)
}

// Access lists or changes users and their permissions.
func (n *Node) Access(req *kvpb.AccessRequest, key string, reply func(*kvpb.AccessResponse)) {
	n.control.Operator.Access(req, key, reply)
}

// Upgrade advances the cluster towards a feature level.
func (n *Node) Upgrade(req *kvpb.UpgradeRequest, reply func(*kvpb.UpgradeResponse)) {
	n.control.Upgrader.Upgrade(req, reply)
}

// Counts returns the numbers of nodes and groups in each state, if this node knows them.
func (n *Node) Counts() (placement.Counts, bool) { return n.control.Operator.Counts() }

// ReplicaNodes returns the nodes that should have a replica of a partition.
func (n *Node) ReplicaNodes(partition uint64) []*kvpb.RoutingNode {
	return n.control.Directory.ReplicaNodes(partition)
}

// OnMembersChanged calls fn with the addresses of the other members, now and whenever they change.
func (n *Node) OnMembersChanged(fn func(map[env.NodeID]string)) {
	n.control.Directory.OnMembersChanged(fn)
}

// OnUsers calls fn with the users of the cluster, as soon as they are known and whenever they
// change.
func (n *Node) OnUsers(fn func(*users.List)) { n.control.Directory.OnUsers(fn) }

// OnConfirmation makes the node confirm that its list of users is current, and calls fn with each
// result (NODE-41). It may be called once. Only then do the node's turns pay for that.
func (n *Node) OnConfirmation(fn func(control.Confirmation)) {
	confirmer := n.control.Confirmer
	confirmer.OnChange(fn)
	n.beforeGroups = append(n.beforeGroups, confirmer.Turn)
	n.afterGroups = append(n.afterGroups, confirmer.NoteReplicas)
}

// LocateBy sets a function that returns the current address of a node, or "".
func (n *Node) LocateBy(fn func(env.NodeID) string) { n.control.Directory.LocateBy(fn) }

// PeerRefused notifies the node that another node refuses connections, which means that its process
// has probably ended (ENV-6). The groups that it leads soon elect new leaders. If it is alive after
// all, nothing changes (NODE-23).
func (n *Node) PeerRefused(id env.NodeID) {
	if !n.run.stopped {
		n.liveness.suspect(n.host.Now(), id)
	}
}

// WaitsFor describes what keeps the node from being ready, or returns "". It must be polled until
// then (NODE-21).
func (n *Node) WaitsFor() string { return n.control.Startup.WaitsFor() }

// CutOff reports whether the node has lost touch with the majority of its cluster (NODE-31). It
// must be polled every control.IsolationPoll.
func (n *Node) CutOff() bool { return n.control.Isolation.CutOff() }

// NoteRejectedCalls makes the node report an overload that only its shell has seen.
func (n *Node) NoteRejectedCalls() { n.front.NoteRejectedCalls() }

// NoteShedResponses makes the node report that connections to its clients are overloaded.
func (n *Node) NoteShedResponses() { n.front.NoteShedResponses() }

// Rejoining reports whether the node lost its data and is not yet a member again (NODE-7).
func (n *Node) Rejoining() bool { return n.control.Rejoiner.Rejoining() }

// Remembers reports whether the log has a record of any replica, even a destroyed one. Such records
// are permanent (WAL-11), so the node will never bootstrap a cluster again.
func (n *Node) Remembers() bool { return n.groups.everHadReplica() }

// Table returns the newest partition table that the node has seen, or nil. Callers must not modify
// it.
func (n *Node) Table() *placement.State { return n.control.Directory.Table() }

// Replica returns the node's replica of a group, or nil. In an unsharded cluster, group 0 stands
// for TheGroup.
func (n *Node) Replica(id raft.GroupID) *replica.Replica { return n.groups.Replica(id) }

// Replicas yields the node's replicas in ascending order of their groups.
func (n *Node) Replicas() iter.Seq[*replica.Replica] { return n.groups.All() }

// Driver returns the placement driver that this node runs, or nil. It is for tests that observe the
// node.
func (n *Node) Driver() *placement.Driver { return n.control.Driver.Planner() }

// Turned yields the groups that took part in the last turn or have received an input since, some
// of them possibly twice. No other replica has changed, or been created or destroyed (NODE-10). It
// is for tests that observe the node.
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
