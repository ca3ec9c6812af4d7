package core

import (
	"fmt"

	"github.com/holdfastdb/holdfast/hashing"
	"github.com/holdfastdb/holdfast/kv/kvpb"
)

// A routing table that exceeds these limits is rejected as implausible.
const (
	maxPartitions = 1 << 16
	maxNodes      = 1 << 14
	maxReplicas   = 64
)

// table is a routing table that has been validated.
type table struct {
	version    uint64
	partitions int
	seed       uint64
	// cluster is the cluster's ID, or 0 if the node does not know it. tags is set if the tag of a
	// key determines its partition.
	cluster uint64
	tags    bool
	// nodes maps node IDs to addresses, and listed is the set of these addresses.
	nodes  map[uint64]string
	listed map[string]bool
	// places is indexed by partition number - 1.
	places []placement
}

// placement says which nodes hold a partition. The zero value means that this is unknown.
type placement struct {
	epoch    uint64
	replicas []uint64
	leader   uint64
}

// readTable converts the routing table of a response, or returns a message that explains why it is
// invalid. The result shares only strings with the response.
func readTable(p *kvpb.RoutingTable) (t table, message string) {
	switch {
	case p == nil:
		return t, "the response has no routing table"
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

// partitionOfAll reports whether all keys with a prefix are in one partition, and returns that
// partition. This is the case if the cluster uses key tags and the prefix contains a complete tag.
func (t *table) partitionOfAll(prefix []byte) (int, bool) {
	if _, tagged := hashing.Tag(prefix); !t.tags || !tagged {
		return 0, false
	}
	return t.partitionOf(prefix), true
}

// PartitionOf returns the partition of a key according to the routing table of a sharded cluster.
func PartitionOf(r *kvpb.RoutingTable, key []byte) int { return distribution(r).partitionOf(key) }

// PartitionOfAll reports whether all keys with a prefix are in one partition, and returns that
// partition.
func PartitionOfAll(r *kvpb.RoutingTable, prefix []byte) (int, bool) {
	return distribution(r).partitionOfAll(prefix)
}

// distribution returns a table with only the fields that map keys to partitions.
func distribution(r *kvpb.RoutingTable) *table {
	return &table{partitions: int(r.Partitions), seed: r.Seed, tags: r.KeyTags}
}

// contradicts reports whether two tables differ in a property that never changes within a cluster.
func (t *table) contradicts(other *table) bool {
	switch {
	case t.cluster != other.cluster && t.cluster != 0 && other.cluster != 0, t.partitions != other.partitions:
		return true
	case t.partitions == 0:
		return false
	}
	return t.seed != other.seed || t.tags != other.tags
}

// keepNewerPlacements retains those placements of the previous table that have a higher epoch.
func (t *table) keepNewerPlacements(before *table) {
	for i := range before.places {
		if before.places[i].epoch > t.places[i].epoch {
			t.places[i] = before.places[i]
		}
	}
}
