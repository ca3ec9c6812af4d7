package core

import (
	"fmt"

	"github.com/holdfastdb/holdfast/hashing"
	"github.com/holdfastdb/holdfast/kv/kvpb"
)

// Limits of a plausible routing table.
const (
	maxPartitions = 1 << 16
	maxNodes      = 1 << 14
	maxReplicas   = 64
)

// table is a valid routing table.
type table struct {
	version    uint64
	partitions int
	seed       uint64
	// cluster identifies the cluster, 0 if the node does not know it; tags: the tag of a key
	// determines its partition.
	cluster uint64
	tags    bool
	// nodes are the addresses by node, listed the set of addresses.
	nodes  map[uint64]string
	listed map[string]bool
	// places are by partition number - 1.
	places []placement
}

// placement is where a partition is; the zero value is unknown.
type placement struct {
	epoch    uint64
	replicas []uint64
	leader   uint64
}

// readTable returns the table in an answer, or what is wrong with it. It keeps only the strings of
// the answer.
func readTable(p *kvpb.RoutingTable) (t table, message string) {
	switch {
	case p == nil:
		return t, "the answer has no routing table"
	case p.Partitions > maxPartitions || len(p.Nodes) > maxNodes:
		return t, fmt.Sprintf("the routing table has %d partitions and %d nodes, the limits are %d and %d",
			p.Partitions, len(p.Nodes), maxPartitions, maxNodes)
	}
	t = table{
		version: p.Version, partitions: int(p.Partitions), seed: p.Seed, cluster: p.ClusterId, tags: p.KeyTags,
		nodes: make(map[uint64]string, len(p.Nodes)), listed: make(map[string]bool, len(p.Nodes)),
		places: make([]placement, p.Partitions),
	}
	for _, n := range p.Nodes {
		if n.GetNode() == 0 {
			return t, "the routing table lists a node without an id"
		}
		t.nodes[n.Node] = n.Address
		if n.Address != "" {
			t.listed[n.Address] = true
		}
	}
	for _, at := range p.Places {
		number := at.GetPartition()
		if number == 0 || number > uint64(p.Partitions) {
			return t, fmt.Sprintf("the routing table places partition %d of %d", number, p.Partitions)
		}
		place := &t.places[number-1]
		if place.replicas != nil {
			return t, fmt.Sprintf("the routing table places partition %d twice", number)
		}
		if n := len(at.Replicas); n == 0 || n > maxReplicas {
			return t, fmt.Sprintf("the routing table places partition %d on %d nodes", number, n)
		}
		*place = placement{epoch: at.Epoch, replicas: append([]uint64(nil), at.Replicas...), leader: at.Leader}
	}
	return t, ""
}

func (t *table) sharded() bool { return t.partitions > 0 }

func (t *table) partitionOf(key []byte) int {
	if t.tags {
		return hashing.TaggedPartition(t.seed, t.partitions, key)
	}
	return hashing.Partition(t.seed, t.partitions, key)
}

// partitionOfAll returns the partition of all keys with a prefix, if it is one: that of the tag in
// the prefix.
func (t *table) partitionOfAll(prefix []byte) (int, bool) {
	if _, tagged := hashing.Tag(prefix); !t.tags || !tagged {
		return 0, false
	}
	return t.partitionOf(prefix), true
}

// PartitionOf returns the partition of a key, by the routing table of a cluster with partitions.
func PartitionOf(r *kvpb.RoutingTable, key []byte) int { return distribution(r).partitionOf(key) }

// PartitionOfAll returns the partition of all keys with a prefix, if it is one.
func PartitionOfAll(r *kvpb.RoutingTable, prefix []byte) (int, bool) {
	return distribution(r).partitionOfAll(prefix)
}

// distribution has only what determines the partitions of keys.
func distribution(r *kvpb.RoutingTable) *table {
	return &table{partitions: int(r.Partitions), seed: r.Seed, tags: r.KeyTags}
}

// contradicts tells whether two tables differ in what never changes in a cluster.
func (t *table) contradicts(other *table) bool {
	switch {
	case t.cluster != other.cluster && t.cluster != 0 && other.cluster != 0, t.partitions != other.partitions:
		return true
	case t.partitions == 0:
		return false
	}
	return t.seed != other.seed || t.tags != other.tags
}

// keepNewerPlacements keeps the places of the previous table with a later epoch.
func (t *table) keepNewerPlacements(before *table) {
	for i := range before.places {
		if before.places[i].epoch > t.places[i].epoch {
			t.places[i] = before.places[i]
		}
	}
}
