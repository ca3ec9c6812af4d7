package node

import (
	"fmt"
	"time"

	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/machine"
	"github.com/holdfastdb/holdfast/kv/node/control"
	"github.com/holdfastdb/holdfast/kv/node/front"
	"github.com/holdfastdb/holdfast/kv/placement"
	"github.com/holdfastdb/holdfast/kv/replica"
	"github.com/holdfastdb/holdfast/kv/transfer"
	"github.com/holdfastdb/holdfast/kv/wal"
	"github.com/holdfastdb/holdfast/raft"
)

// TheGroup is the only Raft group of an unsharded cluster. In a sharded cluster, partition p is
// group p.
const TheGroup = control.TheGroup

// The types of Config and Deps that belong to a subpackage are available here too, so that a node
// can be configured with this package alone.
type (
	// Member is one node of the cluster.
	Member = control.Member
	// Start selects what a node without a log does when it starts.
	Start = control.Start
	// Sharding configures the partitions of a cluster.
	Sharding = control.Sharding
	// LevelGate protects the node's data from programs that do not support its feature level.
	LevelGate = control.LevelGate
	// Large configures the admission control for large writes.
	Large = front.Large
)

// The values of Start are described in package control.
const (
	StartAsIs      = control.StartAsIs
	StartBootstrap = control.StartBootstrap
	StartRejoin    = control.StartRejoin
)

// Config configures a Node. DefaultConfig sets everything except the identity of the node and its
// cluster.
type Config struct {
	ID env.NodeID
	// Cluster identifies the cluster. Nodes of different clusters do not communicate.
	Cluster     uint64
	ClusterName string
	// Version is the version of the program, which Status reports.
	Version string
	// Members are the nodes known at the start. With StartBootstrap they are the initial members of
	// the cluster: they must include this node, and have the same IDs on every node. Otherwise they
	// only serve to find the cluster.
	Members []Member
	// Address is where this node can be reached.
	Address string
	Start   Start
	// Join adds the node to a sharded cluster.
	Join     bool
	Sharding Sharding
	// Damage describes the damaged data that was set aside before a StartRejoin.
	Damage string

	HeartbeatInterval time.Duration
	ElectionTimeout   time.Duration
	// PreVote and CheckQuorum should be enabled in production (raft.Config). Safety does not
	// depend on them, and tests find more bugs without them.
	PreVote     bool
	CheckQuorum bool

	MaxAppendBytes      int
	MaxInflightAppends  int
	MaxInflightBytes    int
	MaxUncommittedBytes int
	MaxCacheBytes       int
	MaxApplyBytes       int
	// ApplyDelay is described in replica.Config.
	ApplyDelay time.Duration
	// ApplyLanes is how many replicas may use their state machines at the same time, from 1 to
	// env.ApplyLanes.
	ApplyLanes      int
	MaxWaitingReads int
	Large           Large
	// CompactBytes is how many bytes of entries all groups together apply before the engine is
	// flushed and the log is compacted. 0 disables compaction.
	CompactBytes int
	// Snapshots limits the transfer of Raft snapshots.
	Snapshots transfer.Limits
	// LeaseReads and MaxClockDrift are described in raft.Config.
	LeaseReads    bool
	MaxClockDrift int
	// OnViolation is described in raft.Config.
	OnViolation func(what string)
	// OnDecision receives a sentence for each decision about nodes and partitions that this node
	// makes, with its reason. It may be nil.
	OnDecision func(what string)

	Limits machine.Limits
	Tuning Tuning
}

func (c *Config) sharded() bool { return c.Sharding.Partitions > 0 }

// mayHold reports whether a node with this configuration can have a replica of the group.
func (c *Config) mayHold(g raft.GroupID) bool {
	if !c.sharded() {
		return g == TheGroup
	}
	return g == placement.MetaGroup || g >= 1 && g <= placement.MaxPartitions
}

// onlyGroup returns TheGroup for an unsharded cluster, and 0 for a sharded one.
func (c *Config) onlyGroup() raft.GroupID {
	if c.sharded() {
		return 0
	}
	return TheGroup
}

// DefaultConfig returns the production settings. A follower that does not hear from its leader
// campaigns after 200 to 400 ms, which is four to eight heartbeats.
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
		Large:               Large{Bytes: 64 << 10, Alone: 4 << 20, Shared: 1 << 20, Pause: 3, Waiting: 128 << 20},
		CompactBytes:        64 << 20,
		Snapshots:           snapshotLimits(),
		Limits:              machine.DefaultLimits(),
		Tuning:              defaultTuning(),
	}
}

// snapshotLimits returns the production limits for Raft snapshots. A transfer sends at most 32 MiB
// per second, so that it does not slow the group down.
func snapshotLimits() transfer.Limits {
	l := transfer.DefaultLimits()
	l.BytesPerSecond = 32 << 20
	return l
}

// SnapshotLimits returns limits for Raft snapshots whose timeouts scale with the election timeout.
func SnapshotLimits(electionTimeout time.Duration) transfer.Limits {
	l := transfer.DefaultLimits()
	l.RetryAfter, l.MaxRetryAfter = electionTimeout, 4*electionTimeout
	l.SilenceTimeout, l.StallTimeout, l.IdleTimeout = 20*electionTimeout, 200*electionTimeout, 100*electionTimeout
	return l
}

func (c *Config) validate() error {
	if c.ID == 0 || c.ID > control.MaxNodeID {
		return fmt.Errorf("invalid node id %d: it must be 1 to %d", c.ID, uint64(control.MaxNodeID))
	}
	seen := make(map[env.NodeID]bool, len(c.Members))
	for _, m := range c.Members {
		if m.ID == 0 || m.ID > control.MaxNodeID || seen[m.ID] {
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
	return c.validateTuning()
}

// spareCacheShare is the ratio of MaxCacheBytes to the entries that a replica keeps in memory for
// watches and for a change of leaders, when all replicas have them.
const spareCacheShare = 4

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
			SpareCacheBytes:     c.MaxCacheBytes / spareCacheShare,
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
		Limits:          c.Tuning.Replica,
		Watch:           c.Tuning.Watch,
	}
}

func (c *Config) controlConfig(deps *Deps) control.Config {
	return control.Config{
		ID: c.ID, ClusterName: c.ClusterName, Members: c.Members, Address: c.Address, Start: c.Start, Join: c.Join,
		Sharding: c.Sharding, HeartbeatInterval: c.HeartbeatInterval, ElectionTimeout: c.ElectionTimeout,
		MaxLevel: c.Limits.MaxLevel, Store: deps.Recovery.Store, Seed: deps.Seed, Limits: c.Tuning.Control, OnDecision: c.OnDecision,
	}
}

// Deps are the resources that a Node uses. The node does not close them.
type Deps struct {
	Host     env.Host
	Log      *wal.Log
	Recovery *wal.Recovery
	Engine   env.Engine
	// Rows is a cache that the node's state machines share. It may be nil.
	Rows env.RowCache
	// Gate protects the data from older programs. It may be nil if no older program can run on it.
	Gate LevelGate
	// Load returns how busy the node has been since the last call, from 1 to 100 percent, or 0 if
	// that is unknown. It may be nil. The driver concentrates leaders on a few nodes as long as
	// those are not busy.
	Load func() int
	// Seed starts the node's random streams. It should differ between nodes and between restarts.
	Seed uint64
	// Observer is nil except in the simulation.
	Observer Observer
}
