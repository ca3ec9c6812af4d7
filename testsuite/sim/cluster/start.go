package cluster

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/holdfastdb/holdfast/kv/limit"

	"github.com/holdfastdb/holdfast/kv/datadir"
	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/node"
	"github.com/holdfastdb/holdfast/kv/placement"
	"github.com/holdfastdb/holdfast/kv/storage/memory"
	"github.com/holdfastdb/holdfast/kv/storage/rowcache"
	"github.com/holdfastdb/holdfast/kv/wal"
	"github.com/holdfastdb/holdfast/netsim"
	"github.com/holdfastdb/holdfast/testsuite/plan"
)

// dataDir is a node's data directory on its disk.
const dataDir = "data"

// rowBytes is the memory of a node for rows: little, so that they push each other out.
const rowBytes = 4 << 10

// boot starts one incarnation (CLU-1).
func (c *Cluster) boot(number int, h env.Host, disk *netsim.Disk) (env.Program, error) {
	s := &c.plan.Settings
	proc := c.procs[number-1]
	m := &Member{Number: number, Process: proc, Incarnation: proc.Incarnation(), cluster: c}
	m.quirks = newQuirks(m)
	seed := netsim.Derive(c.plan.Seed, "node", uint64(number), proc.Incarnation())
	dir, err := c.openDir(number, disk)
	if err != nil {
		return nil, err
	}
	data, err := dir.Start(datadir.StartOptions{
		Log: wal.Options{
			SegmentBytes: s.SegmentBytes, TailBytes: min(s.MaxCacheBytes, tailBytes),
			Store: netsim.Derive(c.plan.Seed, "store", uint64(number), proc.Incarnation()) | 1,
		},
		WhyKeep: func() string { return c.whyKeep(number, nil) },
		OpenEngine: func(path string) (env.Engine, error) {
			return memory.Open(disk, path, memory.Options{FlushEvery: s.FlushEvery})
		},
		NewNode: func(d *datadir.Data) (*node.Node, error) {
			cfg := c.config(number, d.Start)
			cfg.Limits.MaxLevel, cfg.Tuning.Observer = c.maxLevel(number), m.noteLimit
			return node.New(cfg, node.Deps{
				Host: &host{Host: h, member: m, quirks: m.quirks}, Log: d.Log, Recovery: d.Recovery, Engine: m.metered(d.Engine),
				Rows: rowcache.New(make([]byte, rowBytes)), Gate: dir, Seed: seed, Load: c.load(number),
				Observer: c.watcher.Observer(),
			})
		},
	})
	if err != nil {
		return nil, errors.Join(err, dir.Close())
	}
	m.Node, m.data, m.dir = data.Node, data, dir
	c.members[number-1] = m
	delete(c.wiped, number)
	c.watcher.Recovered(m)
	return m, nil
}

// openDir opens a node's data directory as its operator would: as that of a new node until it has
// run, and with --rejoin after its disk was lost. Where the old program does not take the data,
// today's is installed.
func (c *Cluster) openDir(number int, disk *netsim.Disk) (*datadir.Dir, error) {
	o := datadir.Options{
		FS: disk, Path: dataDir, Create: c.members[number-1] == nil, Rejoin: c.wiped[number],
		Identity: datadir.Identity{
			Cluster: clusterID, ClusterName: clusterName, Node: env.NodeID(number), Sharded: c.plan.Sharded(), Level: c.maxLevel(number),
		},
	}
	for i := 1; i <= c.plan.Nodes && number <= c.plan.Nodes; i++ {
		o.Identity.InitialMembers = append(o.Identity.InitialMembers, env.NodeID(i))
	}
	dir, err := datadir.Open(o)
	if c.old[number] && errors.Is(err, datadir.ErrNewerFormat) {
		c.old[number] = false
		return c.openDir(number, disk)
	}
	return dir, err
}

// config returns the configuration of a node.
func (c *Cluster) config(number int, start node.Start) node.Config {
	s := &c.plan.Settings
	cfg := NodeLimits(c.plan)
	cfg.ID, cfg.Cluster, cfg.ClusterName = env.NodeID(number), clusterID, clusterName
	cfg.Address, cfg.Start = Address(number), start
	for i := 1; i <= len(c.procs); i++ {
		if i > c.plan.Nodes && start == node.StartBootstrap {
			break
		}
		m := node.Member{ID: env.NodeID(i), PeerAddress: Address(i), ClientAddress: Address(i)}
		if i <= len(s.Priorities) {
			m.Priority = uint8(s.Priorities[i-1])
		}
		cfg.Members = append(cfg.Members, m)
	}
	cfg.HeartbeatInterval, cfg.ElectionTimeout = s.Heartbeat, s.ElectionTimeout
	cfg.PreVote, cfg.CheckQuorum = !s.NoPreVote, !s.NoCheckQuorum
	cfg.ApplyDelay = s.ApplyDelay
	cfg.LeaseReads, cfg.MaxClockDrift = s.LeaseReads, s.MaxClockDrift
	cfg.Snapshots = node.SnapshotLimits(s.ElectionTimeout)
	if s.SnapshotChunkBytes > 0 {
		cfg.Snapshots.ChunkBytes, cfg.Snapshots.Window = s.SnapshotChunkBytes, s.SnapshotWindow
	}
	if c.plan.Sharded() {
		c.shard(&cfg, number)
	}
	return cfg
}

// shard configures a node of a sharded cluster. The initial members know each other, and the
// spare nodes know the initial members.
func (c *Cluster) shard(cfg *node.Config, number int) {
	h := c.plan.Sharding
	cfg.Members = slices.DeleteFunc(cfg.Members, func(m node.Member) bool { return m.ID > env.NodeID(c.plan.Nodes) })
	cfg.Join = number > c.plan.Nodes
	cfg.ApplyLanes = max(1, h.ApplyLanes)
	cfg.Sharding = node.Sharding{
		Partitions: h.Partitions, Replicas: h.Replicas, ReportEvery: h.ReportEvery, QuiesceAfter: h.QuiesceAfter,
		KeyTags: h.KeyTags,
		Driver: placement.DriverConfig{
			ReportEvery: h.ReportEvery, DeadAfter: h.DeadAfter, FlapDamping: h.FlapDamping, MaxMoves: h.MaxMoves, MaxMovesPerNode: h.MaxMoves,
			GatherAfter: h.GatherAfter, ExpectFor: h.ExpectFor,
		},
	}
	if number <= len(h.Weights) {
		cfg.Sharding.Weight = h.Weights[number-1]
	}
	if number <= len(h.Zones) {
		cfg.Sharding.Zone = h.Zones[number-1]
	}
}

// busyFor times ReportEvery is how long a node is busy at least: so long that its average rises.
const busyFor = 8

// load returns how busy a node is, for its reports. It depends on the plan and the time alone.
func (c *Cluster) load(number int) func() int {
	h := c.plan.Sharding
	if h == nil || h.GatherAfter == 0 {
		return nil
	}
	return func() int {
		const idle, busy = 5, 100
		now := time.Duration(c.World.Now())
		s := netsim.NewStream(c.plan.Seed, "load", uint64(number), uint64(now/(busyFor*h.ReportEvery)))
		if now < c.plan.HealAt && s.Float64() < h.Busy {
			return busy
		}
		return idle
	}
}

// Address is where a node serves.
func Address(number int) string { return fmt.Sprintf("node-%d:1", number) }

// NodeLimits returns the default configuration of a node, with the bounds and batch sizes of a
// plan.
func NodeLimits(p *plan.Plan) node.Config {
	cfg, s := node.DefaultConfig(), &p.Settings
	cfg.MaxAppendBytes, cfg.MaxInflightAppends = s.MaxAppendBytes, s.MaxInflightAppends
	cfg.MaxUncommittedBytes, cfg.MaxCacheBytes = s.MaxUncommittedBytes, s.MaxCacheBytes
	cfg.MaxApplyBytes, cfg.CompactBytes = s.MaxApplyBytes, int(s.CompactBytes)
	cfg.Limits.SessionTTL, cfg.Limits.SessionWindow, cfg.Limits.MaxSessions = s.SessionTTL, s.SessionWindow, s.MaxSessions
	p.Limits.ApplyToNode(&cfg)
	return cfg
}

func (m *Member) noteLimit(name limit.Name) {
	if name == limit.WatchReadBytes {
		m.WatchSteps++
	}
	if m.cluster.OnLimit != nil {
		m.cluster.OnLimit(name)
	}
}

// Wipe loses a node's whole disk: its process crashes, and it rejoins from its next start on.
func (c *Cluster) Wipe(number int) {
	p := c.procs[number-1]
	p.Crash(netsim.PowerLoss)
	p.Disk().Wipe()
	c.wiped[number] = true
}
