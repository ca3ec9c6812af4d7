package plan

import (
	"math/rand/v2"
	"slices"
	"time"

	"github.com/holdfastdb/holdfast/checker/history"
)

// The kinds of faults, by the schedule that draws them. A seed's faults depend on the order: add
// new kinds at the end of rare.
var (
	swarm = []FaultKind{
		Kill, PowerLoss, Fuse, Blackout, Pause, Isolate, Split, OneWay, Bridge, Ring, Clog,
		SlowDisk, StallDisk, SlowApply, FailDisk, ClockJump, ClockDrift,
		FailWrite, FullDisk, SlowSnapshot, StallSnapshot, BitRot, Misdirect, FailRead, Wipe,
	}
	memberChanges = []FaultKind{AddNode, RemoveNode, Promote, Demote, Replace, TransferLeader}
	nodeChanges   = []FaultKind{Join, Drain, Retire, Reweight, Rezone}
	ClientFaults  = []FaultKind{DeafClient, DivertClient, SilentClient, CrashClient}
	// rare kinds are in few plans.
	rare = []FaultKind{Swizzle, Throttle, SlowProcess, ClockOffset, ClockStrobe, FloodSessions, SwapDisks}
	// single are drawn elsewhere: by Draw, by drawRanks and DrawRanked, in place of some BitRot and
	// some Fuse, by drawStrays, and by drawForgedOrders.
	single = []FaultKind{HangDisk, RankLinks, LoseFile, FuseFile, StrayClient, ForgedOrder}
)

// Kinds are all kinds of faults, in a fixed order.
func Kinds() []FaultKind {
	return slices.Concat(single, swarm, memberChanges, ClientFaults, rare, nodeChanges, controlFaults, []FaultKind{SetReplicas})
}

// ScheduleFaults draws successive faults until end, with a mean interval. The first one begins no
// later than first. draw completes each fault, or returns false to skip it.
func (p *Plan) ScheduleFaults(s *rand.Rand, mean, first, end time.Duration, draw func(f *Fault) bool) {
	for at := min(Between(s, 0, mean), first); at < end; at += time.Millisecond + Between(s, 0, 3*mean) {
		if f := (Fault{At: at}); draw(&f) {
			p.Faults = append(p.Faults, f)
		}
	}
}

// bag draws a few of the kinds, each with a weight of up to most.
func bag(s *rand.Rand, kinds []FaultKind, few, most int) (list []FaultKind) {
	for range 1 + s.IntN(few) {
		k, weight := kinds[s.IntN(len(kinds))], 1
		if most > 1 {
			weight += s.IntN(most)
		}
		list = append(list, slices.Repeat([]FaultKind{k}, weight)...)
	}
	return list
}

// drawFaults draws a few kinds for each seed, and allows overtime for those that miss.
func (p *Plan) drawFaults(s *rand.Rand) {
	p.Overtime = p.drawnOvertime()
	kinds := bag(s, swarm, 5, 4)
	mean := Pick[time.Duration](s, 50, 150, 400, 1000, 3000) * time.Millisecond
	p.ScheduleFaults(s, mean, p.HealAt/2, p.HealAt, func(f *Fault) bool {
		f.Kind, f.Leader = Pick(s, kinds...), s.IntN(3) == 0
		f.For = Between(s, 10*time.Millisecond, 3*time.Second)
		return p.aim(s, f)
	})
}

// aim draws a fault's target and its remaining fields.
func (p *Plan) aim(s *rand.Rand, f *Fault) bool {
	f.Targets = []int{1 + s.IntN(p.Nodes)}
	return p.complete(s, f)
}

// complete draws the rest of a fault that has its target. It reports whether the fault can have an
// effect in this plan, and a correct cluster survives it.
func (p *Plan) complete(s *rand.Rand, f *Fault) bool {
	if f.Kind.draw != nil {
		f.Kind.draw(p, s, f)
	}
	if f.Kind.Aim == AtNobody {
		f.Targets, f.Leader = nil, false
	}
	if f.Kind.Loses {
		with := *p
		with.Faults = append(with.Faults[:len(p.Faults):len(p.Faults)], *f)
		if with.Lost() > p.spare() {
			return false
		}
	}
	return (f.Kind.fits == nil || f.Kind.fits(p, f)) && p.fairFault(f) == nil
}

// compacts reports whether the run is probably long enough for compactions.
func (p *Plan) compacts() bool {
	const entry = 100 // bytes, about
	writes := int64(0)
	for i := range p.Operations {
		if p.Operations[i].Kind != history.Get {
			writes++
		}
	}
	return p.Settings.CompactBytes > 0 && 2*p.Settings.CompactBytes <= writes*entry
}

// drawMemberChanges gives half of the plans spare nodes and changes of members.
func (p *Plan) drawMemberChanges(s *rand.Rand) {
	if s.IntN(2) == 0 {
		return
	}
	p.Spares = Pick(s, 0, 1, 1, 2, 3)
	kinds := bag(s, memberChanges, 4, 3)
	mean := Pick[time.Duration](s, 100, 500, 2000) * time.Millisecond
	// Changes take time, so the first comes early and the last not at the end.
	const least = 300 * time.Millisecond
	p.ScheduleFaults(s, mean, p.HealAt/4, p.HealAt-least, func(f *Fault) bool {
		f.Kind, f.Leader = Pick(s, kinds...), s.IntN(2) == 0
		f.For = Between(s, 10*time.Millisecond, min(2*time.Second, p.HealAt/4))
		f.Targets, f.Param = []int{1 + s.IntN(p.Machines())}, s.Int64N(2)
		return p.complete(s, f)
	})
}

// drawNodeChanges gives most plans with partitions spare nodes and changes of nodes.
func (p *Plan) drawNodeChanges(s *rand.Rand) {
	if s.IntN(5) == 0 {
		return
	}
	p.Spares = Pick(s, 0, 1, 1, 2, 3)
	kinds := bag(s, nodeChanges, 4, 1)
	mean := Pick[time.Duration](s, 300, 1000, 3000) * time.Millisecond
	p.ScheduleFaults(s, mean, p.HealAt/4, p.HealAt-p.HealAt/8, func(f *Fault) bool {
		f.Kind, f.Targets = Pick(s, kinds...), []int{1 + s.IntN(p.Machines())}
		f.For = Between(s, 100*time.Millisecond, p.HealAt/3)
		return p.complete(s, f)
	})
}

// drawForgedOrders gives a quarter of the sharded plans forged orders.
func (p *Plan) drawForgedOrders(s *rand.Rand) {
	if s.IntN(4) != 0 {
		return
	}
	mean := Pick[time.Duration](s, 1000, 3000) * time.Millisecond
	p.ScheduleFaults(s, mean, p.HealAt/2, p.HealAt-p.HealAt/8, func(f *Fault) bool {
		f.Kind, f.Leader, f.For = ForgedOrder, s.IntN(2) == 0, Between(s, 500*time.Millisecond, 3*time.Second)
		return p.aim(s, f)
	})
}

// drawClientFaults gives a third of the plans faults of clients.
func (p *Plan) drawClientFaults(s *rand.Rand) {
	if s.IntN(3) == 0 {
		p.scheduleClientFaults(s)
	}
}

func (p *Plan) scheduleClientFaults(s *rand.Rand) {
	mean := Pick[time.Duration](s, 200, 1000, 3000) * time.Millisecond
	p.ScheduleFaults(s, mean, p.HealAt/4, p.HealAt, func(f *Fault) bool {
		f.Kind, f.Param = Pick(s, ClientFaults...), 1+s.Int64N(int64(p.Clients))
		f.For = Between(s, 50*time.Millisecond, p.HealAt/2)
		return p.complete(s, f)
	})
}

// drawRareFaults gives a quarter of the plans rare faults.
func (p *Plan) drawRareFaults(s *rand.Rand) {
	if s.IntN(4) != 0 {
		return
	}
	kinds := bag(s, rare, 3, 1)
	mean := Pick[time.Duration](s, 300, 1000, 3000) * time.Millisecond
	p.ScheduleFaults(s, mean, p.HealAt/4, p.HealAt-p.HealAt/8, func(f *Fault) bool {
		f.Kind, f.Leader, f.Targets = Pick(s, kinds...), s.IntN(2) == 0, []int{1 + s.IntN(p.Nodes)}
		f.For = Between(s, 100*time.Millisecond, 3*time.Second)
		return p.complete(s, f)
	})
}

// maxEpisodes bounds the partitions of drawRestarts.
const maxEpisodes = 10

// drawRestarts gives some plans short network partitions during which nodes restart or pause within
// an election timeout, as under a supervisor. Their earlier votes and acknowledgements must still
// hold. In half of these plans clients only read meanwhile, so that a node that was cut off may
// still be elected.
func (p *Plan) drawRestarts(s *rand.Rand) {
	if p.Nodes < 3 || s.IntN(4) != 0 {
		return
	}
	timeout := p.Settings.ElectionTimeout
	kind, quiet := Pick(s, Bridge, Bridge, OneWay, Isolate, Split), s.IntN(2) == 0
	at := Between(s, 0, p.HealAt/2)
	for range maxEpisodes {
		cut := Fault{At: at, For: 2*timeout + Between(s, timeout, 6*timeout), Kind: kind, Leader: s.IntN(2) == 0}
		if cut.At+cut.For > p.HealAt || !p.aim(s, &cut) {
			return
		}
		p.Faults = append(p.Faults, cut)
		if quiet {
			p.Operations = slices.DeleteFunc(p.Operations, func(op Operation) bool {
				return op.Kind != history.Get && op.At >= cut.At-timeout/2 && op.At < cut.At+cut.For
			})
		}
		for range 2 + s.IntN(4) {
			p.Faults = append(p.Faults, Fault{
				At:   at + timeout + time.Duration(s.Int64N(int64(cut.For-timeout))).Round(time.Microsecond),
				For:  time.Millisecond + time.Duration(s.Int64N(int64(timeout/3))).Round(time.Microsecond),
				Kind: Pick(s, Kill, Kill, PowerLoss, Pause), Targets: []int{Pick(s, 1, 1+s.IntN(p.Nodes))}, // 1 is the Bridge
			})
		}
		at += cut.For + Between(s, timeout, 20*timeout)
	}
}

// Has reports whether the plan has a fault of a kind.
func (p *Plan) Has(kind FaultKind) bool {
	return slices.ContainsFunc(p.Faults, func(f Fault) bool { return f.Kind == kind })
}
