package plan

import (
	"math/rand/v2"
	"slices"
	"time"

	"github.com/holdfastdb/holdfast/netsim"
)

// Swarm returns the plan of Draw or DrawSharded, plus the workloads of the later stages.
func Swarm(seed uint64, sharded bool) *Plan { return Unfinished(seed, sharded).Finish() }

// Unfinished is like Swarm, but leaves out the stage Last and the named workloads of the stage
// SwarmOnly. The caller may change the faults, and then calls Finish.
func Unfinished(seed uint64, sharded bool, without ...string) *Plan {
	p := drawCluster(seed, sharded)
	p.drawWorkloads(SwarmOnly, without...)
	return p
}

// Finish sorts the faults of a plan, draws the workloads of the stage Last, and returns the plan.
func (p *Plan) Finish() *Plan {
	p.SortFaults()
	p.drawWorkloads(Last)
	return p
}

func drawCluster(seed uint64, sharded bool) *Plan {
	if sharded {
		return DrawSharded(seed)
	}
	return Draw(seed)
}

// sound reports whether a derived plan can be executed, and a correct cluster survives it.
func (p *Plan) sound() bool { return p.Validate() == nil && p.Fair() == nil }

// DrawFocused returns a plan with many faults, mostly of one class. It finds bugs that need several
// similar faults in a row.
func DrawFocused(seed uint64, sharded bool) *Plan {
	p := Unfinished(seed, sharded)
	s := netsim.NewStream(seed, "focused")
	class := Pick(s, Classes()...)
	spares := p.Spares
	p.Faults = slices.DeleteFunc(p.Faults, func(f Fault) bool { return f.Kind.Class == class || s.IntN(4) != 0 })
	var kinds []FaultKind
	for _, k := range slices.Concat(swarm, rare) {
		if k.Class == class {
			kinds = append(kinds, k)
		}
	}
	switch {
	case class == ClassClient:
		p.scheduleClientFaults(netsim.NewStream(seed, "focused/clients"))
	case class == ClassMembers && sharded:
		p.drawNodeChanges(netsim.NewStream(seed, "focused/changes"))
	case class == ClassMembers:
		p.drawMemberChanges(netsim.NewStream(seed, "focused/members"))
	default:
		p.drawFocus(s, kinds)
	}
	p.Spares = max(p.Spares, spares)
	return p.orSwarm(seed, sharded)
}

// orSwarm returns the finished plan, or the plan of Swarm if it is not sound.
func (p *Plan) orSwarm(seed uint64, sharded bool) *Plan {
	p.Finish()
	if sharded {
		p.spareDriver()
	}
	if !p.sound() {
		return Swarm(seed, sharded)
	}
	return p
}

// drawFocus draws successive faults of some kinds.
func (p *Plan) drawFocus(s *rand.Rand, kinds []FaultKind) {
	mean := Pick[time.Duration](s, 20, 80, 250) * time.Millisecond
	longest := Pick[time.Duration](s, 100, 500, 2000) * time.Millisecond
	p.ScheduleFaults(s, mean, p.HealAt, p.HealAt, func(f *Fault) bool {
		f.Kind, f.Leader, f.For = Pick(s, kinds...), s.IntN(2) == 0, Between(s, 10*time.Millisecond, longest)
		return p.aim(s, f)
	})
}

// drawRanks gives some plans periods in which each link has a different delay.
func (p *Plan) drawRanks(s *rand.Rand) {
	if p.Nodes < 2 || s.IntN(8) != 0 {
		return
	}
	for range 1 + s.IntN(3) {
		p.Faults = append(p.Faults, Fault{
			At: Between(s, 0, p.HealAt), For: Between(s, p.HealAt/8, p.HealAt/2), Kind: RankLinks, Param: 1 + s.Int64N(1<<30),
		})
	}
}

// maxChangePoints bounds how often DrawRanked changes the order.
const maxChangePoints = 6

// DrawRanked returns a swarm's plan in which the delays of messages depend on ranks of links, which
// change a few times (RankLinks). The probability of finding a bug that needs d such changes
// depends on d, not on the length of the run. Burckhardt et al. 2010 ("A Randomized Scheduler with
// Probabilistic Guarantees of Finding Bugs") do this to threads.
func DrawRanked(seed uint64, sharded bool) *Plan {
	p := Unfinished(seed, sharded)
	s := netsim.NewStream(seed, "ranked")
	if s.IntN(2) == 0 {
		p.Faults = slices.DeleteFunc(p.Faults, func(Fault) bool { return s.IntN(3) != 0 })
	}
	p.Network.Loss, p.Network.Tail = 0, 0
	points := []time.Duration{0}
	for range s.IntN(maxChangePoints) {
		points = append(points, time.Duration(s.Int64N(int64(p.HealAt))).Round(time.Microsecond))
	}
	slices.Sort(points)
	for i, at := range points {
		end := p.HealAt
		if i+1 < len(points) {
			end = points[i+1]
		}
		p.Faults = append(p.Faults, Fault{At: at, For: end - at, Kind: RankLinks, Param: 1 + s.Int64N(1<<30)})
	}
	return p.orSwarm(seed, sharded)
}
