package control

import (
	"maps"
	"slices"

	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/kv/placement"
	"github.com/holdfastdb/holdfast/raft"
)

// Members returns the known nodes of the cluster. For an unsharded cluster these are the members of
// the Raft configuration or, while there is none, the nodes in the settings.
func (d *Directory) Members() (members []*kvpb.Member) {
	if d.cfg.sharded() {
		addresses := d.addresses()
		for _, id := range slices.Sorted(maps.Keys(addresses)) {
			members = append(members, &kvpb.Member{Node: uint64(id), PeerAddress: addresses[id], ClientAddress: addresses[id]})
		}
		return members
	}
	if r := d.replicas.Replica(TheGroup); r != nil {
		for _, m := range r.Raft().Configuration().Members {
			address := d.AddressOf(env.NodeID(m.Node()))
			members = append(members, &kvpb.Member{Node: m.Node(), PeerAddress: address, ClientAddress: address})
		}
	}
	if len(members) > 0 {
		return members
	}
	for _, m := range d.cfg.Members {
		members = append(members, &kvpb.Member{Node: uint64(m.ID), PeerAddress: m.PeerAddress, ClientAddress: m.ClientAddress})
	}
	return members
}

// RoutingTable returns the table by which clients route their requests, or nil if the node has none
// yet. For an unsharded cluster it only has the cluster's ID and the addresses of its nodes, and is
// empty at the first feature level.
func (d *Directory) RoutingTable() *kvpb.RoutingTable {
	if d.awaitsID() {
		return nil // A client asks only once, and could never tell its cluster from another one.
	}
	t := &kvpb.RoutingTable{ClusterId: d.ClusterID()}
	if !d.cfg.sharded() {
		if t.ClusterId != 0 {
			t.Nodes = d.ReplicaNodes(uint64(TheGroup))
		}
		return t
	}
	if d.table == nil {
		return nil
	}
	cluster := &d.table.Cluster
	t.Version, t.Partitions, t.Seed, t.KeyTags = d.table.Version, uint32(cluster.Partitions), cluster.Seed, cluster.KeyTags
	for i := range d.table.Nodes {
		if x := &d.table.Nodes[i]; x.State != placement.Removed {
			t.Nodes = append(t.Nodes, &kvpb.RoutingNode{Node: x.ID, Address: d.currentAddress(env.NodeID(x.ID), x.Address)})
		}
	}
	for i := range d.table.Partitions {
		if p := &d.table.Partitions[i]; p.Group != placement.MetaGroup {
			t.Places = append(t.Places, &kvpb.RoutingPartition{
				Partition: p.Group, Epoch: p.Epoch, Replicas: p.Replicas, Leader: uint64(d.LeaderOf(raft.GroupID(p.Group))),
			})
		}
	}
	return t
}

// ReplicaNodes returns the nodes that should have a replica of a partition, as far as this node
// knows. It returns nil if there is no such partition, and an empty list if a new cluster has not
// placed the partition yet.
func (d *Directory) ReplicaNodes(partition uint64) (nodes []*kvpb.RoutingNode) {
	switch t := d.table; {
	case !d.cfg.sharded() && raft.GroupID(partition) == TheGroup:
		for _, m := range d.Members() {
			nodes = append(nodes, &kvpb.RoutingNode{Node: m.Node, Address: m.ClientAddress})
		}
	case t != nil && t.Partition(partition) != nil:
		for _, id := range t.Partition(partition).Replicas {
			nodes = append(nodes, &kvpb.RoutingNode{Node: id, Address: d.AddressOf(env.NodeID(id))})
		}
	case t != nil && partition >= 1 && partition <= uint64(t.Cluster.Partitions):
		return []*kvpb.RoutingNode{}
	}
	return nodes
}
