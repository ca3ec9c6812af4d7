package plan

import (
	"errors"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/holdfastdb/holdfast/kv/placement"
)

// SetReplicas changes the number of replicas to Param. In the simulation, a copy of the request
// arrives every For once another one has replaced that number.
var SetReplicas = FaultKind{&kind{
	Name: "set-replicas", Class: ClassMembers, Aim: AtNobody, Sharded: true, story: "The operator sets the number of replicas to {param}.",
	draw: func(_ *Plan, s *rand.Rand, f *Fault) { f.Param = Pick[int64](s, 1, 2, 3, 3, 4, 5, 5) },
	fits: func(p *Plan, f *Fault) bool {
		// A plan that loses a node needs a majority without it.
		return f.Param >= 3 || p.Lost() == 0
	},
	check: func(f *Fault) error {
		if f.Param < 1 || f.Param > placement.MaxReplicas || f.For <= 0 {
			return errors.New("needs a valid number of replicas as its parameter, and a duration")
		}
		return nil
	},
	Begin: func(a *ActiveFault) { a.SetReplicas(a) },
}}

// LeastReplicas returns the lowest number of replicas that a sharded cluster has during the plan.
func (p *Plan) LeastReplicas() int {
	least := p.Sharding.Replicas
	for i := range p.Faults {
		if f := &p.Faults[i]; f.Kind == SetReplicas {
			least = min(least, int(f.Param))
		}
	}
	return least
}

// drawReplicaChanges changes the number of replicas in a third of the plans. Half of the changes
// follow closely on another fault, so that they meet moves, elections and silent nodes.
func (p *Plan) drawReplicaChanges(s *rand.Rand) {
	if s.IntN(3) != 0 {
		return
	}
	others, every := p.Faults, p.Sharding.ReportEvery
	for i := range 1 + s.IntN(4) {
		f := Fault{At: time.Duration(s.Int64N(int64(p.HealAt * 3 / 4))).Round(time.Microsecond), For: Between(s, every, 8*every), Kind: SetReplicas}
		if len(others) > 0 && s.IntN(2) == 0 {
			f.At = min(Pick(s, others...).At+Between(s, 0, 6*every), p.HealAt*3/4)
		}
		if !p.complete(s, &f) {
			continue
		}
		if i == 0 && (p.Upgrade != nil || !p.ReachesMaxLevel()) {
			f.Param = 5 // Lowering the number needs the highest feature level.
		}
		p.Faults = append(p.Faults, f)
	}
	p.drawGrowthDuringRepair(s)
	p.drawShrinkOverZones(s)
}

// drawShrinkOverZones lowers the number of replicas in three zones while the weights change, in
// half of the plans that have the nodes for it. Partitions then need several steps to reach their
// goal.
func (p *Plan) drawShrinkOverZones(s *rand.Rand) {
	h := p.Sharding
	if p.Nodes < 5 || p.Upgrade != nil || s.IntN(2) == 0 {
		return
	}
	h.Zones = nil
	for i := range p.Nodes + MaxSpares {
		h.Zones = append(h.Zones, string(rune('a'+i%3)))
	}
	late := p.HealAt * 3 / 4
	p.Faults = append(p.Faults,
		Fault{At: p.HealAt / 8, For: h.ReportEvery, Kind: SetReplicas, Param: 4},
		Fault{At: late, For: h.ReportEvery, Kind: SetReplicas, Param: 3})
	for range 2 {
		p.Faults = append(p.Faults, Fault{At: late, For: h.ReportEvery, Kind: Reweight, Targets: []int{1 + s.IntN(p.Nodes)}, Param: Pick[int64](s, 1, 1000)})
	}
}

// drawGrowthDuringRepair raises the number of replicas just as a node is found dead, in half of the
// plans that have the nodes and the time for it.
func (p *Plan) drawGrowthDuringRepair(s *rand.Rand) {
	h := p.Sharding
	at := Between(s, p.HealAt/8, p.HealAt/2)
	dead := at + h.DeadAfter
	if p.Nodes < 4 || p.Lost() > 0 || dead > p.HealAt*3/4 || s.IntN(2) == 0 {
		return
	}
	p.Faults = append(p.Faults,
		Fault{At: at, For: h.DeadAfter + 8*h.ReportEvery, Kind: Isolate, Targets: []int{1 + s.IntN(p.Nodes)}},
		Fault{At: dead - Between(s, 0, h.ReportEvery), For: h.ReportEvery, Kind: SetReplicas, Param: 5})
}

// drawDeafNodes gives some plans a node that never again receives anything from the others.
func (p *Plan) drawDeafNodes(s *rand.Rand) {
	// A feature level is raised only when all nodes have been asked.
	if p.Upgrade != nil {
		return
	}
	p.Sharding.DeafSpare = p.Has(Join) && s.IntN(4) == 0
	p.Sharding.StayDeaf = len(p.StayDead) > 0 && p.toleratesDeafVoters() && s.IntN(3) > 0
}

// toleratesDeafVoters reports whether Raft is configured so that a voter which only sends can
// neither remain the leader nor depose others.
func (p *Plan) toleratesDeafVoters() bool { return !p.Settings.NoCheckQuorum && !p.Settings.NoPreVote }

// Deaf reports whether a node receives nothing from other nodes, before or after healing.
func (p *Plan) Deaf(number int, healed bool) bool {
	h := p.Sharding
	return h != nil && (h.DeafSpare && number == p.Nodes+1 || h.StayDeaf && healed && slices.Contains(p.StayDead, number))
}
