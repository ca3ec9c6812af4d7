package node

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/machine"
	"github.com/holdfastdb/holdfast/kv/placement"
	"github.com/holdfastdb/holdfast/kv/replica"
	"github.com/holdfastdb/holdfast/kv/transfer"
	"github.com/holdfastdb/holdfast/kv/wal"
	"github.com/holdfastdb/holdfast/raft"
)

// TheGroup is the Raft group of an unsharded cluster. With partitions, the group of partition p is
// p.
const TheGroup raft.GroupID = 1

// Member is one node of the cluster.
type Member struct {
	ID env.NodeID
	// PeerAddress and ClientAddress are where other nodes and clients connect.
	PeerAddress   string
	ClientAddress string
	// Priority makes the node the preferred leader over those with a lower one. It is used with
	// StartBootstrap only, and must be the same on every node.
	Priority uint8
}

// Start says how a node without a log starts.
type Start uint8

const (
	// StartAsIs: it waits to be added to a cluster; a node with a log restarts.
	StartAsIs Start = iota
	// StartBootstrap: it is a founder of a new cluster, and has never run before.
	StartBootstrap
	// StartRejoin: it is a member that lost its data, and asks the others for new replicas.
	StartRejoin
)

// maxNodeID is the largest node id: a replica id holds it in 32 bits.
const maxNodeID = math.MaxUint32

// Config is the configuration of a Node. DefaultConfig sets everything except the identity.
type Config struct {
	ID env.NodeID
	// Cluster identifies the cluster; nodes of different clusters do not communicate.
	Cluster     uint64
	ClusterName string
	// Version is the program's version, for Status.
	Version string
	// Members are the nodes known at the start. With StartBootstrap they are the founders,
	// including this node, with the same ids on every node; otherwise they are only used to find
	// the cluster.
	Members []Member
	// Address is where this node can be reached, for StartRejoin.
	Address string
	Start   Start
	// Join adds the node to a cluster with partitions.
	Join bool
	// Sharding configures partitions.
	Sharding Sharding
	// Damage describes the damaged data that was set aside (StartRejoin).
	Damage string

	HeartbeatInterval time.Duration
	ElectionTimeout   time.Duration
	// PreVote and CheckQuorum should be on (raft.Config). Safety does not depend on them, and tests
	// without them find more bugs.
	PreVote     bool
	CheckQuorum bool

	MaxAppendBytes      int
	MaxInflightAppends  int
	MaxInflightBytes    int
	MaxUncommittedBytes int
	MaxCacheBytes       int
	MaxApplyBytes       int
	// ApplyDelay: see replica.Config.
	ApplyDelay time.Duration
	// ApplyLanes is how many replicas may use their state machines at the same time, 1 to
	// env.ApplyLanes.
	ApplyLanes      int
	MaxWaitingReads int
	// Large limits large writes.
	Large Large
	// CompactBytes is the size of the log entries of all groups after which the engine is flushed
	// and the log is truncated; 0 keeps the log permanently.
	CompactBytes int
	// Snapshots limits the sending of snapshots.
	Snapshots transfer.Limits
	// LeaseReads and MaxClockDrift: see raft.Config.
	LeaseReads    bool
	MaxClockDrift int
	// OnViolation: see raft.Config.
	OnViolation func(what string)

	Limits machine.Limits
}

// Sharding configures the partitions of a cluster. All nodes must agree on whether it has any.
type Sharding struct {
	// Partitions and Replicas (per partition) are recorded when the cluster is founded; later the
	// records count. Partitions 0 means an unsharded cluster, whose members are changed manually.
	Partitions, Replicas int
	// KeyTags places keys with the same {tag} in the same partition. It is used when the cluster is
	// founded.
	KeyTags bool
	// Zone and Weight are those of this node (placement.Node) when it joins.
	Zone   string
	Weight uint32
	// ReportEvery is the time between two reports of a node to the driver.
	ReportEvery time.Duration
	// Driver configures this node as the driver.
	Driver placement.DriverConfig
	// QuiesceAfter: see raft.Config.
	QuiesceAfter time.Duration
}

func (c *Config) sharded() bool { return c.Sharding.Partitions > 0 }

// mayHold reports whether a node with this configuration can have a replica of the group.
func (c *Config) mayHold(g raft.GroupID) bool {
	if !c.sharded() {
		return g == TheGroup
	}
	return g == placement.MetaGroup || g >= 1 && g <= placement.MaxPartitions
}

// metaFounders are the initial members of the metadata group: the founders with the lowest ids.
func (c *Config) metaFounders() []Member {
	founders := slices.Clone(c.Members)
	slices.SortFunc(founders, func(a, b Member) int { return cmp.Compare(a.ID, b.ID) })
	return founders[:placement.MetaVoters(len(founders))]
}

// DefaultConfig returns the production settings. A follower without contact to the leader campaigns
// after 200 to 400 ms, four to eight heartbeats.
func DefaultConfig() Config {
	return Config{
		HeartbeatInterval:   50 * time.Millisecond,
		ElectionTimeout:     200 * time.Millisecond,
		PreVote:             true,
		CheckQuorum:         true,
		MaxAppendBytes:      256 << 10,
		MaxInflightAppends:  64,
		MaxInflightBytes:    8 << 20,
		MaxUncommittedBytes: 32 << 20,
		MaxCacheBytes:       64 << 20,
		MaxApplyBytes:       1 << 20,
		ApplyDelay:          20 * time.Millisecond,
		ApplyLanes:          1,
		MaxWaitingReads:     1 << 16,
		Large:               Large{Bytes: 64 << 10, Passing: 4 << 20, Beside: 1 << 20, Rest: 3, Waiting: 128 << 20},
		CompactBytes:        64 << 20,
		Snapshots:           snapshotLimits(),
		Limits:              machine.DefaultLimits(),
	}
}

// snapshotLimits are the production limits. A transfer sends at most 32 MiB per second, so that it
// does not slow the group down.
func snapshotLimits() transfer.Limits {
	l := transfer.DefaultLimits()
	l.BytesPerSecond = 32 << 20
	return l
}

// SnapshotLimits returns limits with timeouts proportional to an election timeout.
func SnapshotLimits(electionTimeout time.Duration) transfer.Limits {
	l := transfer.DefaultLimits()
	l.RetryAfter, l.MaxRetryAfter = electionTimeout, 4*electionTimeout
	l.SilenceTimeout, l.StallTimeout, l.IdleTimeout = 20*electionTimeout, 200*electionTimeout, 100*electionTimeout
	return l
}

func (c *Config) validate() error {
	if c.ID == 0 || c.ID > maxNodeID {
		return fmt.Errorf("invalid node id %d: it must be 1 to %d", c.ID, uint64(maxNodeID))
	}
	seen := make(map[env.NodeID]bool, len(c.Members))
	for _, m := range c.Members {
		if m.ID == 0 || m.ID > maxNodeID || seen[m.ID] {
			return fmt.Errorf("member list: node id %d is invalid or listed twice", m.ID)
		}
		seen[m.ID] = true
	}
	if !seen[c.ID] && c.Start == StartBootstrap {
		return fmt.Errorf("node %d is not in the member list: add it, or start with the id of a member", c.ID)
	}
	if err := c.Snapshots.Check(); err != nil {
		return err
	}
	if c.CompactBytes < 0 {
		return fmt.Errorf("CompactBytes is %d, must not be negative", c.CompactBytes)
	}
	if c.ApplyLanes < 1 || c.ApplyLanes > env.ApplyLanes {
		return fmt.Errorf("ApplyLanes is %d, must be 1 to %d", c.ApplyLanes, env.ApplyLanes)
	}
	if c.ApplyDelay < 0 {
		return fmt.Errorf("ApplyDelay is %v, must not be negative", c.ApplyDelay)
	}
	if c.MaxApplyBytes <= 0 || c.MaxWaitingReads <= 0 {
		return fmt.Errorf("MaxApplyBytes (%d) and MaxWaitingReads (%d) must be positive", c.MaxApplyBytes, c.MaxWaitingReads)
	}
	return nil
}

func (c *Config) replicaConfig(g raft.GroupID, id raft.ReplicaID, seed uint64) replica.Config {
	return replica.Config{
		Raft: raft.Config{
			Group:               g,
			ID:                  id,
			Seed:                seed,
			HeartbeatInterval:   c.HeartbeatInterval,
			ElectionTimeout:     c.ElectionTimeout,
			PreVote:             c.PreVote,
			CheckQuorum:         c.CheckQuorum,
			MaxAppendBytes:      c.MaxAppendBytes,
			MaxInflightAppends:  c.MaxInflightAppends,
			MaxInflightBytes:    c.MaxInflightBytes,
			MaxUncommittedBytes: c.MaxUncommittedBytes,
			MaxCacheBytes:       c.MaxCacheBytes,
			MaxPendingReads:     c.MaxWaitingReads,
			HostConfirmsReads:   c.sharded(),
			LeaseReads:          c.LeaseReads,
			MaxClockDrift:       c.MaxClockDrift,
			QuiesceAfter:        c.Sharding.QuiesceAfter,
			OnViolation:         c.OnViolation,
		},
		MaxApplyBytes:   c.MaxApplyBytes,
		ApplyDelay:      c.ApplyDelay,
		MaxWaitingReads: c.MaxWaitingReads,
		CompactBytes:    c.CompactBytes,
		SharedFlush:     c.sharded(),
		Snapshots:       c.Snapshots,
	}
}

// Deps are the resources of a Node, which does not close them.
type Deps struct {
	Host     env.Host
	Log      *wal.Log
	Recovery *wal.Recovery
	Engine   env.Engine
	// Rows is shared by the node's state machines; nil for none.
	Rows env.RowCache
	// Gate protects the data from older programs; nil where there are none.
	Gate LevelGate
	// Load returns how busy this node has been since the last call, 1 to 100 percent, or 0 if that
	// is not known; nil where it never is. Few nodes lead while these are not busy.
	Load func() int
	// Seed starts the node's random streams. It should differ between nodes and between restarts.
	Seed uint64
	// Observer is nil except in the simulation.
	Observer Observer
}
