package inprocess

import (
	"cmp"
	"sync/atomic"
	"time"

	"github.com/holdfastdb/holdfast/internal/schedule"
	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/limit"
	"github.com/holdfastdb/holdfast/kv/node"
	"github.com/holdfastdb/holdfast/kv/osio"
	"github.com/holdfastdb/holdfast/kv/server"
	"github.com/holdfastdb/holdfast/kv/storage"
	"github.com/holdfastdb/holdfast/netsim"
	"github.com/holdfastdb/holdfast/testsuite/plan/limits"
)

// config returns the configuration with which an operator would start the process. A setting that
// has a field in server.Config is passed in that field, so that the run tests its way to the node.
func (p *Process) config() server.Config {
	n, c := p.node, p.node.Cluster
	s, v := &c.Plan.Settings, &c.Run.Variant
	cfg := server.Config{
		Node: env.NodeID(n.Number), ClusterName: c.Name, Version: "in-process",
		Members: map[env.NodeID]string{env.NodeID(n.Number): n.Address()}, Join: n.Number > c.Plan.Nodes,
		Listen: p.net.Listen, Dial: p.net.Dial, RedisAddress: n.RedisAddress(), MetricsAddress: n.HTTPAddress(),
		Dir: DataDir, FS: storage.Files(p.mount), MaxFiles: 1 << 14, CacheBytes: v.CacheBytes, CompactBytes: int(s.CompactBytes),
		HeartbeatInterval: s.Heartbeat, ElectionTimeout: s.ElectionTimeout, LeaseReads: s.LeaseReads, MaxClockDrift: s.MaxClockDrift,
		Load: n.load, Logger: c.Run.journal.logger(p.alive),
		Tuning: v.Tuning,
	}
	if v.ShortRedisTimeout {
		cfg.RedisTimeout = s.ElectionTimeout
	}
	t := &cfg.Tuning
	t.SegmentBytes, t.TailBytes, t.ReclaimDelay = s.SegmentBytes, min(s.MaxCacheBytes, 64<<10), s.ElectionTimeout
	t.Clock, t.Node, t.OnPanic = new(osio.ClockSince(time.Now())), p.tune, p.panicked
	t.NoWriteStalls = true
	t.NoProcessMetrics = schedule.Active() // Their values would change the length of a response.
	if v.OwnClientDelay > 0 {
		t.OwnClient = DelayOwnClient(v.OwnClientDelay, new(atomic.Bool))
	}
	if h := c.Plan.Sharding; h != nil && t.MaxHeld > 0 { // the plan's watches stay open in each partition
		t.MaxHeld += (h.Partitions - 1) * t.MaxHeld / 2
	}
	for _, member := range c.Nodes[:c.Plan.Nodes] {
		cfg.Members[env.NodeID(member.Number)] = member.Address()
	}
	if h := c.Plan.Sharding; h != nil {
		cfg.Partitions, cfg.Replicas, cfg.KeyTags, cfg.SettingsGiven = h.Partitions, h.Replicas, h.KeyTags, true
		cfg.DeadAfter, cfg.SpreadLeaders = h.DeadAfter, h.GatherAfter == 0
		if n.Number <= len(h.Weights) {
			cfg.Weight = h.Weights[n.Number-1]
		}
		if n.Number <= len(h.Zones) {
			cfg.Zone = h.Zones[n.Number-1]
		}
	}
	if c.PKI != nil {
		cfg.TLSDir = c.PKI.NodeDir(n)
	}
	n.mu.Lock()
	cfg.New, cfg.Rejoin = !n.hasRun && !n.wiped, n.wiped
	if n.old {
		cfg.Tuning.MaxLevel = c.Plan.OldLevel()
	}
	n.mu.Unlock()
	for _, configure := range c.Configure {
		configure(n, &cfg)
	}
	return cfg
}

// tune applies the settings of the plan that operators cannot change.
func (p *Process) tune(cfg *node.Config, deps *node.Deps) {
	pl := p.node.Cluster.Plan
	s := &pl.Settings
	cfg.PreVote, cfg.CheckQuorum = !s.NoPreVote, !s.NoCheckQuorum
	cfg.MaxAppendBytes, cfg.MaxInflightAppends = s.MaxAppendBytes, s.MaxInflightAppends
	cfg.MaxUncommittedBytes, cfg.MaxCacheBytes = s.MaxUncommittedBytes, s.MaxCacheBytes
	cfg.MaxApplyBytes, cfg.ApplyDelay = s.MaxApplyBytes, s.ApplyDelay
	cfg.Snapshots = node.SnapshotLimits(s.ElectionTimeout)
	if s.SnapshotChunkBytes > 0 {
		cfg.Snapshots.ChunkBytes, cfg.Snapshots.Window = s.SnapshotChunkBytes, s.SnapshotWindow
	}
	cfg.Limits.SessionTTL, cfg.Limits.SessionWindow, cfg.Limits.MaxSessions = s.SessionTTL, s.SessionWindow, s.MaxSessions
	for i := range cfg.Members {
		if m := &cfg.Members[i]; int(m.ID) <= len(s.Priorities) {
			m.Priority = uint8(s.Priorities[m.ID-1])
		}
	}
	if h := pl.Sharding; h != nil {
		cfg.ApplyLanes = max(1, h.ApplyLanes)
		cfg.Sharding.ReportEvery, cfg.Sharding.QuiesceAfter = h.ReportEvery, h.QuiesceAfter
		d := &cfg.Sharding.Driver
		d.ReportEvery, d.FlapDamping, d.ExpectFor = h.ReportEvery, h.FlapDamping, h.ExpectFor
		d.MaxMoves, d.MaxMovesPerNode, d.GatherAfter = h.MaxMoves, h.MaxMoves, cmp.Or(h.GatherAfter, d.GatherAfter)
	}
	pl.Limits.ApplyToNode(cfg)
	cfg.Tuning.Observer = func(name limit.Name) { p.node.Cluster.Run.Count(limits.Counter(name), 1) }
	if observe := p.node.Cluster.observe; observe != nil {
		deps.Observer = observe(p)
	}
	deps.Host = &host{Host: deps.Host, process: p}
}

// load returns how busy the node claims to be. A busy period lasts for several reports, so that it
// raises the node's average.
func (n *Node) load() int {
	const idle, busy, reports = 5, 100, 8
	p, now := n.Cluster.Plan, n.Cluster.Run.Now()
	if h := p.Sharding; h != nil && now >= 0 && now < p.HealAt {
		if netsim.NewStream(p.Seed, "load", uint64(n.Number), uint64(now/(reports*h.ReportEvery))).Float64() < h.Busy {
			return busy
		}
	}
	return idle
}
