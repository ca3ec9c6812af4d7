package shrink

import (
	"fmt"
	"slices"
	"time"

	"github.com/holdfastdb/holdfast/testsuite/plan"
)

// simplifications returns the passes that simplify what cannot be removed.
func simplifications() []pass {
	var passes []pass
	for w := range plan.Workloads[plan.Simplifier] {
		passes = append(passes, passesOf(w.Simplifications())...)
	}
	return append(passes, []pass{
		eachFault("plain faults", plainFault),
		{"name the leader", func(p *plan.Plan) int { return len(aims(p)) }, func(p *plan.Plan, from, to int) {
			for _, a := range aims(p)[from:to] {
				p.Faults[a.fault].Leader = false
				p.Faults[a.fault].Targets[0] = a.target
			}
		}},
		{"short names", func(*plan.Plan) int { return 2 }, shortNames},
	}...)
}

// eachFault makes a pass that changes faults.
func eachFault(name string, change func(f *plan.Fault)) pass {
	return pass{name, func(p *plan.Plan) int { return len(p.Faults) }, func(p *plan.Plan, from, to int) {
		for i := from; i < to; i++ {
			change(&p.Faults[i])
		}
	}}
}

// plainFault replaces a fault by a simpler one.
func plainFault(f *plan.Fault) {
	f.During, f.Concerned = "", false
	switch f.Kind {
	case plan.PowerLoss, plan.Fuse:
		f.Kind, f.Param = plan.Kill, 0
	case plan.Blackout:
		f.Param = 0
	}
}

// aims are the possible targets of each fault that targets the leader.
func aims(p *plan.Plan) []place {
	var list []place
	for i := range p.Faults {
		f := &p.Faults[i]
		for n := 1; f.Leader && len(f.Targets) > 0 && n <= p.Machines(); n++ {
			if !slices.Contains(f.Targets[1:], n) {
				list = append(list, place{i, n})
			}
		}
	}
	return list
}

// shortNames renames the keys to a, b, c and the values to v1, v2, v3; keys are the first item,
// values the second.
func shortNames(p *plan.Plan, from, to int) {
	keys := p.Keys()
	short := func(key *string) {
		if n := slices.Index(keys, *key); from == 0 && n < 26 {
			*key = string(rune('a' + n))
		}
	}
	for i := range p.Operations {
		op := &p.Operations[i]
		short(&op.Key)
		if op.Kind.CarriesValue() && to == 2 {
			op.Value = fmt.Sprintf("v%d", i+1)
		}
		for j := range op.Also {
			item := &op.Also[j]
			short(&item.Key)
			if item.Kind.CarriesValue() && to == 2 {
				item.Value = fmt.Sprintf("v%d-%d", i+1, j+2)
			}
		}
	}
}

// change is an edit without items; it changes nothing if there is nothing to do.
type change func(p *plan.Plan)

// each makes a pass of changes: all of them, then halves, then single ones.
func each(name string, changes []change) pass {
	return pass{name, func(*plan.Plan) int { return len(changes) }, func(p *plan.Plan, from, to int) {
		for _, c := range changes[from:to] {
			c(p)
		}
	}}
}

// quieten returns the passes that remove delays of messages and disks, and simplify settings.
func quieten() []pass {
	return []pass{
		each("simplify the network", network), each("simplify the disks", disks), each("no quirks", quirks), each("plain settings", settings),
		{"default limits", func(p *plan.Plan) int { return len(p.Limits) }, func(p *plan.Plan, from, to int) {
			p.Limits = p.Limits.Without(p.Limits.Names()[from:to]...)
		}},
	}
}

const (
	us = time.Microsecond
	ms = time.Millisecond
)

var network = []change{
	func(p *plan.Plan) { p.Network.Loss = 0 },
	func(p *plan.Plan) { p.Network.Duplicate = 0 },
	func(p *plan.Plan) { p.Network.Tail, p.Network.TailMax = 0, 0 },
	func(p *plan.Plan) { p.Network.DelayJitter = 0 },
	func(p *plan.Plan) { p.Network.FIFO = true },
	func(p *plan.Plan) { p.Network.DelayBase = ms },
}

var disks = []change{
	func(p *plan.Plan) { p.Disk.StallChance, p.Disk.StallMax = 0, 0 },
	func(p *plan.Plan) { p.Disk.FsyncJitter = 0 },
	func(p *plan.Plan) { p.Disk.ApplyJitter = 0 },
	func(p *plan.Plan) { p.Disk.FsyncBase = ms },
}

var quirks = []change{
	func(p *plan.Plan) { p.Quirks.Crowd, p.Quirks.LoopBusy = 0, 0 },
	func(p *plan.Plan) { p.Quirks.SpareTick = 0 },
	func(p *plan.Plan) { p.Quirks.LateTick = 0 },
	func(p *plan.Plan) { p.Quirks.LateDone = 0 },
	func(p *plan.Plan) { p.Quirks.FullQueue = 0 },
	func(p *plan.Plan) { p.Quirks.Refusal = 0 },
	func(p *plan.Plan) { p.Quirks.FalseRefusal = 0 },
	func(p *plan.Plan) { p.Quirks.Echo = 0 },
	func(p *plan.Plan) { p.Quirks.Straggler = 0 },
	func(p *plan.Plan) { p.Quirks.SlowFetch = 0 },
	func(p *plan.Plan) { p.Upgrade = nil },
	func(p *plan.Plan) { p.Overtime = 0 },
}

// settings disables optional features, and sets the others to plain values.
var settings = []change{
	func(p *plan.Plan) { p.Settings.LeaseReads, p.Settings.MaxClockDrift = false, 0 },
	func(p *plan.Plan) { p.Settings.Priorities = nil },
	func(p *plan.Plan) { p.Settings.NoPreVote = false },
	func(p *plan.Plan) { p.Settings.NoCheckQuorum = false },
	func(p *plan.Plan) { p.Settings.CompactBytes = 0 },
	func(p *plan.Plan) { p.Settings.SnapshotChunkBytes, p.Settings.SnapshotWindow = 0, 0 },
	func(p *plan.Plan) { p.Settings.MaxAppendBytes = 256 << 10 },
	func(p *plan.Plan) { p.Settings.MaxInflightAppends = 64 },
	func(p *plan.Plan) { p.Settings.MaxUncommittedBytes = 32 << 20 },
	func(p *plan.Plan) { p.Settings.MaxCacheBytes, p.Settings.MaxApplyBytes = 1<<20, 1<<20 },
	func(p *plan.Plan) { p.Settings.SegmentBytes = 64 << 10 },
	func(p *plan.Plan) { p.Settings.FlushEvery = 1000 },
	func(p *plan.Plan) {
		p.Settings.SessionTTL, p.Settings.SessionWindow, p.Settings.MaxSessions = 10*time.Minute, 1024, 1<<16
	},
	func(p *plan.Plan) {
		p.Settings.Heartbeat, p.Settings.ElectionTimeout = 50*ms, 200*ms
		p.Settings.AttemptTimeout, p.Settings.OperationTimeout = 400*ms, 5*time.Second
	},
}

var sharding = []change{
	sharded(func(h *plan.Sharding) { h.Weights = nil }),
	sharded(func(h *plan.Sharding) { h.Zones = nil }),
	sharded(func(h *plan.Sharding) { h.QuiesceAfter = 0 }),
	sharded(func(h *plan.Sharding) { h.KeyTags = false }),
	sharded(func(h *plan.Sharding) { h.FlapDamping = 0 }),
	sharded(func(h *plan.Sharding) { h.MaxMoves = 8 }),
}

// sharded makes a change for plans with partitions only.
func sharded(c func(h *plan.Sharding)) change {
	return func(p *plan.Plan) {
		if p.Sharded() {
			c(p.Sharding)
		}
	}
}
