package control

import (
	"cmp"
	"math"
	"slices"
	"time"

	"github.com/holdfastdb/holdfast/kv/limit"

	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/placement"
	"github.com/holdfastdb/holdfast/raft"
)

// TheGroup is the only Raft group of an unsharded cluster. In a sharded cluster, partition p is
// group p.
const TheGroup raft.GroupID = 1

// MaxNodeID is the largest node ID, because a replica ID has 32 bits for it.
const MaxNodeID = math.MaxUint32

// Member is one node of the cluster.
type Member struct {
	ID env.NodeID
	// PeerAddress and ClientAddress are where other nodes and clients connect.
	PeerAddress   string
	ClientAddress string
	// Priority makes the node the preferred leader over nodes with a lower priority. It is only
	// used with StartBootstrap, and must be configured identically on every node.
	Priority uint8
}

// Start selects what a node without a log does when it starts.
type Start uint8

const (
	// StartAsIs waits to be added to a cluster. A node that has a log simply restarts.
	StartAsIs Start = iota
	// StartBootstrap is for an initial member of a new cluster that has never run before.
	StartBootstrap
	// StartRejoin is for a member that lost its data. It asks the other nodes for new replicas.
	StartRejoin
)

// Sharding configures the partitions of a cluster. All nodes must agree on whether it is sharded.
type Sharding struct {
	// Partitions and Replicas (per partition) are recorded when the cluster is bootstrapped, and
	// from then on the records apply. If Partitions is 0, the cluster is unsharded.
	Partitions, Replicas int
	// KeyTags places keys with the same {tag} in the same partition. It is only used when the
	// cluster is bootstrapped.
	KeyTags bool
	// Zone and Weight describe this node when it joins (placement.Node).
	Zone   string
	Weight uint32
	// ReportEvery is the interval between a node's reports to the driver.
	ReportEvery time.Duration
	// Driver applies while this node is the placement driver.
	Driver placement.DriverConfig
	// QuiesceAfter is described in raft.Config.
	QuiesceAfter time.Duration
}

// Limits bound the work of the placement driver. All must be positive.
type Limits struct {
	// PendingChanges bounds the requested changes of records that wait to be written, and Conflicts
	// how often one of them is retried because the records had changed.
	PendingChanges, Conflicts int
	// PageBytes is the approximate size of one page when the records are read.
	PageBytes int
	// Observer is notified when a limit is reached. It may be nil.
	Observer limit.Observer
}

// DefaultLimits returns the limits of production.
func DefaultLimits() Limits { return Limits{PendingChanges: 256, Conflicts: 16, PageBytes: 1 << 20} }

// Config configures a Plane. Fields without a comment are described in node.Config.
type Config struct {
	ID          env.NodeID
	ClusterName string
	Members     []Member
	Address     string
	Start       Start
	Join        bool
	Sharding    Sharding
	Limits      Limits
	OnDecision  func(what string)

	HeartbeatInterval time.Duration
	ElectionTimeout   time.Duration

	// MaxLevel is the highest feature level that this program supports.
	MaxLevel uint64
	// Store identifies the node's store. It changes when the node loses its data.
	Store uint64
	// Seed is a random number, from which a new cluster derives its ID.
	Seed uint64
}

func (c *Config) sharded() bool { return c.Sharding.Partitions > 0 }

// firstGroup returns the group that a cluster is bootstrapped with.
func (c *Config) firstGroup() raft.GroupID {
	if c.sharded() {
		return placement.MetaGroup
	}
	return TheGroup
}

// InitialMetaMembers selects the initial members of the metadata group from the initial members of
// the cluster: the nodes with the lowest IDs.
func InitialMetaMembers(members []Member) []Member {
	sorted := slices.Clone(members)
	slices.SortFunc(sorted, func(a, b Member) int { return cmp.Compare(a.ID, b.ID) })
	return sorted[:placement.MetaVoters(len(sorted))]
}
