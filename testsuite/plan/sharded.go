package plan

import (
	"math/rand/v2"
	"time"

	"github.com/holdfastdb/holdfast/netsim"
)

// DrawSharded returns a seed's plan for a sharded cluster. It is like Draw, but has node changes
// (joins, drains, removals, weights, zones) instead of membership changes.
func DrawSharded(seed uint64) *Plan {
	p := &Plan{Version: Version, Seed: seed, Sharding: &Sharding{}}
	s := netsim.NewStream(seed, "sharded/size")
	p.Nodes = Pick(s, 3, 3, 3, 4, 5, 5, 1, 2, 6)
	p.Clients = 1 + s.IntN(5)
	p.HealAt = Between(s, 2*time.Second, 15*time.Second)
	p.drawWorkloads(BeforeFaults)
	p.drawParts(commonParts)
	p.Settings.MaxCacheBytes = max(p.Settings.MaxCacheBytes, 1<<10) // groups share the lane that reads the log
	p.drawSharding(netsim.NewStream(seed, "sharded/sharding"))
	p.Settings.Priorities = nil // the table says who is preferred
	if netsim.NewStream(seed, "sharded/tags").IntN(3) == 0 {
		p.tagKeys()
	}
	p.Sharding.ApplyLanes = Pick(netsim.NewStream(seed, "sharded/lanes"), 0, 0, 2, 4)
	p.drawLeaders(netsim.NewStream(seed, "sharded/leaders"))
	if s.IntN(4) == 0 && p.spare() > 0 {
		p.StayDead = []int{1 + s.IntN(p.Nodes)}
	}
	p.drawParts(shardedParts)
	p.drawWorkloads(AfterFaults)
	p.SortFaults()
	p.spareDriver()
	return p
}

// tagKeys enables key tags, and gives about half of the keys the same tag.
func (p *Plan) tagKeys() {
	p.Sharding.KeyTags = true
	tagged := make(map[string]string)
	for i, key := range p.Keys() {
		tagged[key] = key
		if i%2 == 0 {
			tagged[key] = "{tag}" + key
		}
	}
	for i := range p.Operations {
		op := &p.Operations[i]
		op.Key = tagged[op.Key]
		for j := range op.Also {
			op.Also[j].Key = tagged[op.Also[j].Key]
		}
	}
}

// spareDriver keeps the placement driver from replacing nodes in a plan that loses a node
// permanently. Together, that would exceed the single loss that three replicas survive.
func (p *Plan) spareDriver() {
	h := p.Sharding
	h.ExpectFor = 8 * h.ReportEvery
	if p.Lost() > 0 {
		h.DeadAfter, h.ExpectFor = max(h.DeadAfter, p.HealAt), max(h.ExpectFor, 4*p.HealAt)
	}
}

func (p *Plan) drawSharding(s *rand.Rand) {
	h := p.Sharding
	h.Partitions = Pick(s, 1, 2, 4, 4, 8)
	h.Replicas = Pick(s, 3, 3, 3, 1, 2, 5)
	h.ReportEvery = Pick[time.Duration](s, 1, 2, 5) * p.Settings.ElectionTimeout / 2
	h.DeadAfter = Pick[time.Duration](s, 4, 8, 40) * h.ReportEvery
	h.FlapDamping = Pick[time.Duration](s, 0, 2, 10) * h.ReportEvery
	h.MaxMoves = Pick(s, 1, 2, 8)
	h.QuiesceAfter = Pick[time.Duration](s, 0, 1, 3, 10) * p.Settings.ElectionTimeout
	if s.IntN(3) == 0 {
		for range p.Nodes + MaxSpares {
			h.Weights = append(h.Weights, Pick[uint32](s, 50, 100, 100, 200))
		}
	}
	if s.IntN(3) == 0 {
		for range p.Nodes + MaxSpares {
			h.Zones = append(h.Zones, Pick(s, "a", "b", "c"))
		}
	}
}

// drawLeaders draws whether leadership is gathered on a few nodes, and how often they are too busy
// for that.
func (p *Plan) drawLeaders(s *rand.Rand) {
	if h := p.Sharding; s.IntN(3) > 0 {
		h.GatherAfter = Pick[time.Duration](s, 1, 4, 20) * h.ReportEvery
		h.Busy = Pick(s, 0, 0.1, 0.4)
	}
}

// spare returns how many nodes may be lost permanently without any partition losing its majority,
// wherever it is placed.
func (p *Plan) spare() int {
	if !p.Sharded() {
		return (p.Nodes - 1) / 2
	}
	return (min(p.LeastReplicas(), p.Nodes, 3) - 1) / 2
}
