package plan

import (
	"cmp"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/holdfastdb/holdfast/netsim"
	"github.com/holdfastdb/holdfast/testsuite/plan/limits"
)

// part is a part of a plan with its own random stream (PLAN-1).
type part struct {
	stream string
	draw   func(*Plan, *rand.Rand)
}

func (p *Plan) drawParts(parts []part) {
	for _, part := range parts {
		part.draw(p, netsim.NewStream(p.Seed, part.stream))
	}
}

// The parts of a plan, other than the size of the cluster and the workloads.
var (
	commonParts = []part{
		{"plan/settings", (*Plan).drawSettings},
		{"plan/apply-delay", func(p *Plan, s *rand.Rand) {
			p.Settings.ApplyDelay = Pick[time.Duration](s, 0, 0, 1, 4) * p.Settings.ElectionTimeout / 4
		}},
		{"plan/network", (*Plan).drawNetwork},
		{"plan/snapshots", (*Plan).drawSnapshots},
		{"plan/leadership", (*Plan).drawLeadership},
		{"plan/quirks", (*Plan).drawQuirks},
		{"plan/refusals", (*Plan).drawRefusals},
		{"plan/limits", func(p *Plan, s *rand.Rand) { p.Limits = limits.Draw(s, p.Sharded()) }},
	}
	unshardedParts = []part{
		{"plan/faults", (*Plan).drawFaults},
		{"plan/members", (*Plan).drawMemberChanges},
		{"plan/client-faults", (*Plan).drawClientFaults},
		{"plan/further-faults", (*Plan).drawRareFaults},
		{"plan/ranks", (*Plan).drawRanks},
		{"plan/restarts", (*Plan).drawRestarts},
		{"plan/upgrade", (*Plan).drawUpgrade},
		{"plan/moments", (*Plan).drawTriggers},
	}
	shardedParts = []part{
		{"plan/faults", (*Plan).drawFaults},
		{"sharded/changes", (*Plan).drawNodeChanges},
		{"plan/client-faults", (*Plan).drawClientFaults},
		{"sharded/strays", (*Plan).drawStrays},
		{"plan/further-faults", (*Plan).drawRareFaults},
		{"plan/ranks", (*Plan).drawRanks},
		{"plan/restarts", (*Plan).drawRestarts},
		{"plan/upgrade", (*Plan).drawUpgrade},
		{"plan/moments", (*Plan).drawTriggers},
		{"sharded/forged-orders", (*Plan).drawForgedOrders},
		{"sharded/control-faults", (*Plan).drawControlFaults},
		{"sharded/stuck-moves", (*Plan).drawStuckMoves},
		{"sharded/lost-disks", (*Plan).drawLostDisks},
		{"sharded/outsiders", (*Plan).drawOutsiders},
		{"sharded/table-crashes", (*Plan).drawTableCrashes},
		{"sharded/deaf-nodes", (*Plan).drawDeafNodes},
		{"sharded/replicas", (*Plan).drawReplicaChanges},
	}
)

// Draw returns a seed's plan for an unsharded cluster. It uses swarm testing: each seed enables a
// different mixture of faults, because a fault that is always on hides what another would find.
func Draw(seed uint64) *Plan { return DrawWithout(seed, "") }

// DrawWithout is Draw without the faults that one random stream draws, such as "plan/members".
func DrawWithout(seed uint64, stream string) *Plan {
	p := &Plan{Version: Version, Seed: seed}
	s := netsim.NewStream(seed, "plan/size")
	p.Nodes = Pick(s, 3, 3, 3, 3, 5, 5, 5, 1, 2, 4, 7)
	p.Clients = 1 + s.IntN(6)
	p.HealAt = Between(s, time.Second, 10*time.Second)
	p.drawWorkloads(BeforeFaults)
	p.drawParts(commonParts)
	if s.IntN(3) == 0 {
		for n := 1; n <= (p.Nodes-1)/2; n++ {
			if s.IntN(2) == 0 {
				p.StayDead = append(p.StayDead, n)
			}
		}
	}
	// The core must make progress while the others stay down.
	if p.Nodes >= 3 && len(p.StayDead) == 0 && s.IntN(8) == 0 {
		f := Fault{At: Between(s, 0, p.HealAt), For: p.HealAt, Kind: HangDisk, Param: s.Int64N(2), Leader: true, Targets: []int{1 + s.IntN(p.Nodes)}}
		p.Faults = append(p.Faults, f)
	}
	p.drawParts(slices.DeleteFunc(slices.Clone(unshardedParts), func(x part) bool { return x.stream == stream }))
	p.drawWorkloads(AfterFaults)
	p.SortFaults()
	return p
}

// SortFaults sorts the faults by time.
func (p *Plan) SortFaults() {
	slices.SortStableFunc(p.Faults, func(a, b Fault) int { return cmp.Compare(a.At, b.At) })
}

// Pick returns one of its arguments at random.
func Pick[T any](s *rand.Rand, from ...T) T { return from[s.IntN(len(from))] }

// Between returns a random duration in a range. It prefers small values, because it squares a
// uniform draw.
func Between(s *rand.Rand, lo, hi time.Duration) time.Duration {
	u := s.Float64()
	return (lo + time.Duration(u*u*float64(hi-lo))).Round(time.Microsecond)
}

// ServerSettings returns settings like a real server's, except that the log is compacted early.
func ServerSettings() Settings {
	return Settings{
		Heartbeat: 50 * time.Millisecond, ElectionTimeout: 200 * time.Millisecond,
		MaxAppendBytes: 256 << 10, MaxInflightAppends: 64, MaxUncommittedBytes: 32 << 20,
		MaxCacheBytes: 1 << 20, MaxApplyBytes: 1 << 20, SegmentBytes: 64 << 10, FlushEvery: 100, CompactBytes: 64 << 10,
		SessionTTL: 10 * time.Minute, SessionWindow: 1024, MaxSessions: 1 << 16,
		AttemptTimeout: time.Second, OperationTimeout: 5 * time.Second,
	}
}

func (p *Plan) drawSettings(s *rand.Rand) {
	st := &p.Settings
	st.Heartbeat = Pick[time.Duration](s, 20, 50, 50, 100) * time.Millisecond
	st.ElectionTimeout = st.Heartbeat * time.Duration(2+s.IntN(5))
	st.NoPreVote = s.IntN(5) == 0
	st.NoCheckQuorum = s.IntN(4) == 0
	st.MaxAppendBytes = Pick(s, 1, 200, 4<<10, 256<<10)
	st.MaxInflightAppends = Pick(s, 1, 2, 8, 64)
	st.MaxUncommittedBytes = Pick(s, 2<<10, 64<<10, 32<<20)
	st.MaxCacheBytes = Pick(s, 1, 1<<10, 1<<20)
	st.MaxApplyBytes = Pick(s, 1, 500, 1<<20)
	st.SegmentBytes = Pick[int64](s, 4<<10, 16<<10, 64<<10)
	st.FlushEvery = Pick(s, 1, 5, 30, 1000)
	st.SessionTTL = Pick(s, 2*time.Second, 10*time.Minute, 10*time.Minute)
	st.SessionWindow = Pick(s, 2, 16, 1024)
	st.MaxSessions = Pick(s, 8, 64, 1<<16)
	st.AttemptTimeout = Pick[time.Duration](s, 1, 2, 5) * st.ElectionTimeout
	st.OperationTimeout = Between(s, time.Second, 6*time.Second)
}

// drawSnapshots draws how often the log is compacted and how Raft snapshots are sent.
func (p *Plan) drawSnapshots(s *rand.Rand) {
	st := &p.Settings
	st.CompactBytes = Pick[int64](s, 2<<10, 2<<10, 16<<10, 1<<20, 0)
	st.SnapshotChunkBytes = Pick(s, 64, 1<<10, 256<<10)
	st.SnapshotWindow = Pick(s, 1, 2, 8)
}

// drawLeadership draws read leases and leadership priorities.
func (p *Plan) drawLeadership(s *rand.Rand) {
	st := &p.Settings
	st.LeaseReads = s.IntN(2) == 0 && !st.NoCheckQuorum
	st.MaxClockDrift = Pick(s, 200, 20_000, 200_000)
	if s.IntN(4) == 0 {
		for range p.Nodes {
			st.Priorities = append(st.Priorities, s.IntN(3))
		}
	}
}

func (p *Plan) drawNetwork(s *rand.Rand) {
	us, ms := time.Microsecond, time.Millisecond
	p.Network = Network{
		DelayBase:   Pick(s, 50*us, 200*us, ms, 5*ms),
		DelayJitter: Pick(s, 100*us, ms, 10*ms),
		Tail:        Pick(s, 0, 0.002, 0.02, 0.05),
		TailMax:     Pick[time.Duration](s, 1, 3, 8) * p.Settings.ElectionTimeout,
		Loss:        Pick(s, 0, 0, 0.01, 0.05, 0.2),
		Duplicate:   Pick(s, 0, 0, 0.02, 0.2),
		FIFO:        s.IntN(3) == 0,
	}
	p.Disk = Disk{
		FsyncBase:   Pick(s, 0, 150*us, ms, 5*ms),
		FsyncJitter: Pick(s, 100*us, ms, 20*ms),
		StallChance: Pick(s, 0, 0.001, 0.01),
		StallMax:    Pick[time.Duration](s, 1, 4) * p.Settings.ElectionTimeout,
		ApplyJitter: Pick(s, 50*us, ms, 20*ms),
	}
}
