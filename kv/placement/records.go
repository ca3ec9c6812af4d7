package placement

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/holdfastdb/holdfast/hashing"
	"github.com/holdfastdb/holdfast/kv/feature"
	"github.com/holdfastdb/holdfast/raft/confchange"
)

// MetaGroup is the group that holds the records. The partitions are the groups 1 to
// Cluster.Partitions.
const MetaGroup = 1 << 32

const (
	// MaxPartitions bounds Cluster.Partitions.
	MaxPartitions = 1024
	// MaxReplicas bounds the replicas of a partition, and of the metadata group.
	MaxReplicas = confchange.MaxVoters
	// MaxNodes bounds the nodes in service, which excludes removed nodes.
	MaxNodes = hashing.MaxNodes
	// MaxRecords bounds the number of all nodes. The records of removed nodes are kept, so that no
	// id is assigned twice.
	MaxRecords = 4096
	// MaxAddress, MaxZone and MaxName limit the lengths of strings, in bytes.
	MaxAddress = confchange.MaxInfo
	MaxZone    = 64
	MaxName    = 64
	// maxNode is the largest node id: it is half of a replica id.
	maxNode = math.MaxUint32
)

// Cluster holds the parameters of the cluster.
type Cluster struct {
	// Name is a human-readable name, and may be empty.
	Name string
	// Partitions is 1 to MaxPartitions, and never changes. Replicas is 1 to MaxReplicas.
	Partitions int
	Replicas   int
	// Seed is the hash seed, and VirtualNodes is a parameter of the ring. They are recorded because
	// all drivers must compute the same placement.
	Seed         uint64
	VirtualNodes int
	// Level is the feature level of the cluster (package feature): every node supports it, and
	// protects its data from older programs.
	Level uint64
	// KeyTags places keys with the same {tag} in the same partition (hashing.TaggedPartition). It
	// is fixed when the cluster is bootstrapped.
	KeyTags bool
	// Recovered is the id that the cluster got when it was recovered from the loss of a majority
	// (kv/recovery), 0 if it never was.
	Recovered uint64
	// Version is the version of the record. Every transaction writes this record (PLACE-1).
	Version uint64
}

// NodeState is the state of a node in the placement.
type NodeState uint8

const (
	// Up nodes get replicas according to their weight.
	Up NodeState = iota + 1
	// Draining nodes keep their replicas until they are elsewhere, and get no new ones.
	Draining
	// Removed nodes are no longer part of the cluster, and their ids are never used again.
	Removed
)

// String names the state.
func (s NodeState) String() string {
	if s < Up || s > Removed {
		return fmt.Sprintf("unknown state %d", uint8(s))
	}
	return [...]string{"up", "draining", "removed"}[s-Up]
}

// Node is a node of the cluster. Whether it is alive is not recorded: liveness is known only from
// reports.
type Node struct {
	// ID is 1 to 1<<32-1.
	ID uint64
	// Address is where the node serves; it is empty once the node is removed.
	Address string
	// Store identifies the node's store, and is not 0. A node that lost its store gets a new one.
	Store uint64
	// Weight is the share of the replicas that the node gets, in units of hashing.DefaultWeight.
	Weight uint32
	// Zone is the node's failure domain; a node without a zone is a failure domain by itself.
	Zone  string
	State NodeState
	// Forced is set if a Draining node gives up even replicas that no other node can take.
	Forced bool
	// Version is the version of the record.
	Version uint64
}

// Replica is an initial replica of a group: a node, and the store on it.
type Replica struct {
	Node, Store uint64
}

// Partition lists the nodes that should have replicas of a group.
type Partition struct {
	Group uint64
	// Epoch counts the changes of Replicas, from 1.
	Epoch uint64
	// Replicas are the target nodes, 1 to MaxReplicas, each once. The first is the preferred
	// leader.
	Replicas []uint64
	// Initial are the initial replicas. They never change.
	Initial []Replica
	// Version is the version of the record.
	Version uint64
}

var (
	errCluster   = errors.New("placement: invalid cluster record")
	errNode      = errors.New("placement: invalid node record")
	errPartition = errors.New("placement: invalid partition record")
)

func (c *Cluster) check() error {
	switch {
	case c.Partitions < 1 || c.Partitions > MaxPartitions:
		return fmt.Errorf("%w: %d partitions: it must be 1 to %d", errCluster, c.Partitions, MaxPartitions)
	case c.Replicas < 1 || c.Replicas > MaxReplicas:
		return fmt.Errorf("%w: %d replicas: it must be 1 to %d", errCluster, c.Replicas, MaxReplicas)
	case c.VirtualNodes < 1 || c.VirtualNodes > hashing.MaxVirtualNodes:
		return fmt.Errorf("%w: %d virtual nodes: it must be 1 to %d", errCluster, c.VirtualNodes, hashing.MaxVirtualNodes)
	case c.Level < feature.LevelFirst || c.Level > feature.MaxLevel:
		return fmt.Errorf("%w: feature level %d: it must be %d to %d", errCluster, c.Level, feature.LevelFirst, feature.MaxLevel)
	case c.KeyTags && c.Level < levelKeyTags:
		return fmt.Errorf("%w: key tags need feature level %d, not %d", errCluster, levelKeyTags, c.Level)
	case c.Recovered != 0 && c.Level < feature.LevelClusterID:
		return fmt.Errorf("%w: an id needs feature level %d, not %d", errCluster, feature.LevelClusterID, c.Level)
	case len(c.Name) > MaxName:
		return fmt.Errorf("%w: a name of %d bytes: the limit is %d", errCluster, len(c.Name), MaxName)
	}
	return nil
}

// ID identifies the cluster. It is not 0.
func (c *Cluster) ID() uint64 { return cmp.Or(c.Recovered, c.Seed, 1) }

// Partition returns the partition of a key.
func (c *Cluster) Partition(key []byte) int {
	if c.KeyTags {
		return hashing.TaggedPartition(c.Seed, c.Partitions, key)
	}
	return hashing.Partition(c.Seed, c.Partitions, key)
}

func (c *Cluster) hashing() hashing.Config {
	return hashing.Config{
		Seed: c.Seed, Partitions: c.Partitions, Replicas: c.Replicas, VirtualNodes: c.VirtualNodes,
	}
}

// has reports whether the cluster has such a group.
func (c *Cluster) has(group uint64) bool {
	return group == MetaGroup || group >= 1 && group <= uint64(c.Partitions)
}

func (n *Node) check() error {
	switch {
	case n.ID < 1 || n.ID > maxNode:
		return fmt.Errorf("%w: node %d: ids are 1 to %d", errNode, n.ID, uint64(maxNode))
	case n.Store == 0:
		return fmt.Errorf("%w: node %d: no store", errNode, n.ID)
	case n.Address == "" && n.State != Removed || len(n.Address) > MaxAddress:
		return fmt.Errorf("%w: node %d: an address of %d bytes: it must have 1 to %d", errNode, n.ID, len(n.Address), MaxAddress)
	case n.Weight < 1 || n.Weight > hashing.MaxWeight:
		return fmt.Errorf("%w: node %d: weight %d: it must be 1 to %d; to empty a node, drain it",
			errNode, n.ID, n.Weight, hashing.MaxWeight)
	case len(n.Zone) > MaxZone:
		return fmt.Errorf("%w: node %d: a zone of %d bytes: the limit is %d", errNode, n.ID, len(n.Zone), MaxZone)
	case n.State < Up || n.State > Removed || n.Forced && n.State != Draining:
		return fmt.Errorf("%w: node %d: %v, forced: %t", errNode, n.ID, n.State, n.Forced)
	}
	return nil
}

func (p *Partition) check() error {
	switch {
	case !isGroup(p.Group):
		return fmt.Errorf("%w: group %d does not exist", errPartition, p.Group)
	case p.Epoch == 0:
		return fmt.Errorf("%w: group %d: epochs begin with 1", errPartition, p.Group)
	}
	if err := distinct(p.Replicas); err != nil {
		return fmt.Errorf("%w: group %d: target: %w", errPartition, p.Group, err)
	}
	initial := make([]uint64, len(p.Initial))
	for i, r := range p.Initial {
		initial[i] = r.Node
		if r.Store == 0 {
			return fmt.Errorf("%w: group %d: no store for its initial replica on node %d", errPartition, p.Group, r.Node)
		}
	}
	if err := distinct(initial); err != nil {
		return fmt.Errorf("%w: group %d: initial replicas: %w", errPartition, p.Group, err)
	}
	return nil
}

// isGroup reports whether a cluster can have such a group.
func isGroup(group uint64) bool { return group == MetaGroup || group >= 1 && group <= MaxPartitions }

func distinct(nodes []uint64) error {
	if len(nodes) < 1 || len(nodes) > MaxReplicas {
		return fmt.Errorf("%d nodes: it must be 1 to %d", len(nodes), MaxReplicas)
	}
	for i, n := range nodes {
		if n < 1 || n > maxNode {
			return fmt.Errorf("invalid node %d", n)
		}
		if slices.Contains(nodes[:i], n) {
			return fmt.Errorf("node %d is listed twice", n)
		}
	}
	return nil
}

// initialStore returns the store of the group's initial replica on a node, or 0 if it had none
// there.
func (p *Partition) initialStore(node uint64) uint64 {
	for _, r := range p.Initial {
		if r.Node == node {
			return r.Store
		}
	}
	return 0
}

// The keys of the records.
const (
	clusterKey    = "cluster"
	nodePrefix    = "node/"
	partitionName = "part/"
)

func (n *Node) key() []byte { return strconv.AppendUint([]byte(nodePrefix), n.ID, 10) }

func (p *Partition) key() []byte { return strconv.AppendUint([]byte(partitionName), p.Group, 10) }

// number returns the id after the prefix, or false if the key is not exactly the prefix and an id.
func number(key, prefix string) (uint64, bool) {
	digits, ok := strings.CutPrefix(key, prefix)
	if !ok {
		return 0, false
	}
	n, err := strconv.ParseUint(digits, 10, 64)
	return n, err == nil && strconv.FormatUint(n, 10) == digits
}
