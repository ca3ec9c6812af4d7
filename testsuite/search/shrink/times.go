package shrink

import (
	"slices"
	"time"

	"github.com/holdfastdb/holdfast/testsuite/plan"
)

// tail removes what comes after the violation. Healing stays a while away, since smaller plans may
// take longer.
func (s *search) tail() pass {
	return pass{"cut the tail", func(*plan.Plan) int { return 1 }, func(p *plan.Plan, _, _ int) {
		at := s.found.At
		if at == 0 || at > p.HealAt {
			return // found after healing: the whole plan came before
		}
		p.HealAt = min(p.HealAt, (at + at/4 + 200*ms).Round(ms))
		p.DropAfter(at)
	}}
}

// Gaps between times are shortened to these lengths.
const (
	shortGap = 20 * ms
	longGap  = 300 * ms
)

// times shortens the plan and rounds its times.
func (s *search) times() []pass {
	gaps := func(name string, most time.Duration) pass {
		return pass{name, func(p *plan.Plan) int { return len(startTimes(p)) }, func(p *plan.Plan, from, to int) { closeGaps(p, from, to, most) }}
	}
	return []pass{
		gaps("close gaps", longGap), gaps("close gaps more", shortGap),
		eachFault("shorten faults", func(f *plan.Fault) { f.For = min(f.For, 10*ms) }),
		eachFault("halve faults", func(f *plan.Fault) {
			if f.For > 10*ms {
				f.For = (f.For / 2).Round(ms)
			}
		}),
		{"round times", func(*plan.Plan) int { return len(grains) }, func(p *plan.Plan, from, _ int) { roundTimes(p, grains[from]) }},
	}
}

// grains are the units for rounding, the coarsest first.
var grains = []time.Duration{100 * ms, 10 * ms, ms, 100 * us}

// startTimes returns the times at which anything begins, in ascending order. The last is HealAt.
func startTimes(p *plan.Plan) []time.Duration {
	list := []time.Duration{p.HealAt}
	for at := range p.StartTimes {
		list = append(list, min(*at, p.HealAt))
	}
	for i := range p.Faults {
		list = append(list, min(p.Faults[i].At, p.HealAt))
	}
	slices.Sort(list)
	return slices.Compact(list)
}

// closeGaps shortens the gaps before the start times in the range [from, to).
func closeGaps(p *plan.Plan, from, to int, most time.Duration) {
	list := startTimes(p)
	earlier := make(map[time.Duration]time.Duration, len(list)) // by how much each time moves
	shift, before := time.Duration(0), time.Duration(0)
	for i, at := range list {
		if gap := at - before; i >= from && i < to && gap > most {
			shift += gap - most
		}
		earlier[at], before = shift, at
	}
	for at := range p.StartTimes {
		*at -= earlier[min(*at, p.HealAt)]
	}
	for i := range p.Faults {
		p.Faults[i].At -= earlier[min(p.Faults[i].At, p.HealAt)]
	}
	p.HealAt -= shift
}

// roundTimes rounds all times down, but HealAt up, so that the order stays.
func roundTimes(p *plan.Plan, grain time.Duration) {
	for at := range p.StartTimes {
		*at = at.Truncate(grain)
	}
	for i := range p.Faults {
		f := &p.Faults[i]
		f.At, f.For = f.At.Truncate(grain), max(f.For.Truncate(grain), min(f.For, grain))
	}
	for w := range plan.Workloads[plan.Rounder] {
		w.Round(p, grain)
	}
	p.HealAt = (p.HealAt + grain - 1).Truncate(grain)
}
