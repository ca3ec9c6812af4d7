package node

import (
	"fmt"

	"github.com/holdfastdb/holdfast/hashing"
	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/kv/placement"
	"github.com/holdfastdb/holdfast/raft"
)

// ofAnotherCluster refuses the request of a client of another cluster: its sessions and its routing
// do not apply here.
func (n *Node) ofAnotherCluster(q *request) bool {
	id := n.clusterID()
	if q.req.ClusterId == 0 || id == 0 || q.req.ClusterId == id {
		return false
	}
	q.refuse(kvpb.Code_WRONG_CLUSTER, fmt.Sprintf("node %d belongs to another cluster (id %016x) than the request (%016x): use a new client",
		n.cfg.ID, id, q.req.ClusterId))
	return true
}

// misplaced is why a key cannot be in a partition, "" if it is there. Clients without support for
// key tags look for a tagged key where its hash is.
func misplaced(c *placement.Cluster, partition uint64, key []byte) string {
	is := uint64(c.Partition(key))
	switch {
	case is == partition:
		return ""
	case uint64(hashing.Partition(c.Seed, c.Partitions, key)) == partition:
		return fmt.Sprintf("this cluster uses key tags: key %q is in the partition of its {tag}, %d, not in %d: use a client that knows key tags",
			key, is, partition)
	}
	// Clients look for the text after the colon.
	return fmt.Sprintf("key %q is in partition %d, not in partition %d: the keys of a request must be of one partition", key, is, partition)
}

// unreadable is why a client without support for key tags cannot use a page of a scan, "" if it
// can: it reports misplaced keys as a fault. Later clients send the id of the cluster.
func (q *request) unreadable() string {
	if !q.node.cfg.sharded() || q.req.ClusterId != 0 || !q.node.agent.table.Cluster.KeyTags {
		return ""
	}
	c := &q.node.agent.table.Cluster
	for i := range q.pairs {
		if key := q.pairs[i].Key; hashing.Partition(c.Seed, c.Partitions, key) != int(q.replica.Group()) {
			return fmt.Sprintf("this cluster uses key tags, as key %q does: use a client that knows key tags", key)
		}
	}
	return ""
}

// route finds the replica for a request. It refuses the request if there is none, or if a key
// belongs to another partition: that never changes, so a write there would be lost.
func (n *Node) route(q *request) bool {
	if !n.cfg.sharded() {
		return n.routeToTheGroup(q)
	}
	t := n.agent.table
	if t == nil {
		q.refuse(kvpb.Code_UNAVAILABLE, n.agent.absentMessage())
		return false
	}
	partition := q.req.Partition
	if partition == 0 {
		if len(q.req.Ops) == 0 || q.req.Ops[0] == nil || q.req.Session != 0 {
			q.refuse(kvpb.Code_INVALID, fmt.Sprintf("the request has no partition: the cluster has %d", t.Cluster.Partitions))
			return false
		}
		partition = uint64(t.Cluster.Partition(q.req.Ops[0].Key))
	}
	if partition > uint64(t.Cluster.Partitions) {
		q.refuse(kvpb.Code_INVALID, fmt.Sprintf("there is no partition %d: the cluster has %d", partition, t.Cluster.Partitions))
		return false
	}
	for _, op := range q.req.Ops {
		if op == nil || q.req.Kind == kvpb.RequestKind_TXN {
			continue // checkRequest says so; a transaction may have any keys
		}
		if message := misplaced(&t.Cluster, partition, op.Key); message != "" {
			q.refuse(kvpb.Code_INVALID, message)
			return false
		}
	}
	if q.replica = n.Replica(raft.GroupID(partition)); q.replica == nil || q.replica.Stopped() {
		q.replica = nil
		n.elsewhere(q, raft.GroupID(partition))
		return false
	}
	return true
}

// elsewhere refuses a request for a partition that the node does not have, with a hint.
func (n *Node) elsewhere(q *request, g raft.GroupID) {
	resp := &kvpb.Response{Code: kvpb.Code_WRONG_PARTITION, Partition: uint64(g), TableVersion: n.agent.version(), Message: n.absentMessage(g)}
	leader := n.agent.leaderOf(g)
	if p := n.agent.table.Partition(uint64(g)); leader == 0 && p != nil {
		leader = env.NodeID(p.Replicas[0])
	}
	if leader != n.cfg.ID {
		resp.LeaderNode, resp.LeaderAddress = uint64(leader), n.addressOf(leader)
	}
	q.respond(resp)
}

// ReplicaNodes returns the nodes that should have a replica of a partition, as far as this node
// knows. It returns nil if there is no such partition, and an empty list if a new cluster has not
// placed the partition yet.
func (n *Node) ReplicaNodes(partition uint64) (nodes []*kvpb.RoutingNode) {
	switch t := n.agent.table; {
	case !n.cfg.sharded() && raft.GroupID(partition) == TheGroup:
		for _, m := range n.members() {
			nodes = append(nodes, &kvpb.RoutingNode{Node: m.Node, Address: m.ClientAddress})
		}
	case n.cfg.sharded() && t != nil && t.Partition(partition) != nil:
		for _, id := range t.Partition(partition).Replicas {
			nodes = append(nodes, &kvpb.RoutingNode{Node: id, Address: n.addressOf(env.NodeID(id))})
		}
	case n.cfg.sharded() && t != nil && partition >= 1 && partition <= uint64(t.Cluster.Partitions):
		return []*kvpb.RoutingNode{}
	}
	return nodes
}

func (n *Node) routeToTheGroup(q *request) bool {
	if q.replica = n.Replica(raft.GroupID(q.req.Partition)); q.replica != nil {
		return true
	}
	code := kvpb.Code_WRONG_PARTITION
	if q.req.Partition == 0 || raft.GroupID(q.req.Partition) == TheGroup {
		code = kvpb.Code_UNAVAILABLE
	}
	q.refuse(code, n.absentMessage(raft.GroupID(q.req.Partition)))
	return false
}

// answerTable responds with the routing table.
func (n *Node) answerTable(q *request) {
	switch t := n.agent.routingTable(); {
	case !n.cfg.sharded():
		q.respond(&kvpb.Response{Code: kvpb.Code_OK, Table: n.tableOfTheGroup()})
	case t == nil:
		q.refuse(kvpb.Code_UNAVAILABLE, n.agent.absentMessage())
	default:
		q.respond(&kvpb.Response{Code: kvpb.Code_OK, Table: t})
	}
}

// tableOfTheGroup is the table of an unsharded cluster: its id, and the addresses of its nodes.
func (n *Node) tableOfTheGroup() *kvpb.RoutingTable {
	t := &kvpb.RoutingTable{ClusterId: n.clusterID()}
	if t.ClusterId == 0 {
		return t
	}
	for _, m := range n.members() {
		t.Nodes = append(t.Nodes, &kvpb.RoutingNode{Node: m.Node, Address: m.ClientAddress})
	}
	return t
}
