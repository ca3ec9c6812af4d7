package attack

import (
	"time"

	"github.com/holdfastdb/holdfast/testsuite/live/proxy"
	"github.com/holdfastdb/holdfast/testsuite/plan"
)

// linksOf are the links that a fault blocks in the simulation. hit is its target.
func linksOf(f *plan.Fault, hit uint64, nodes int) (links []proxy.Link) {
	for _, l := range f.Kind.Links(f, int(hit), nodes, 0) {
		links = append(links, proxy.Link{From: uint64(l.From), To: uint64(l.To)})
	}
	if f.Kind == plan.Isolate && f.Param != 1 {
		links = append(links, proxy.Link{From: proxy.Outside, To: hit})
	}
	return links
}

// rules returns the rules for all links, from the plan's delays and the active faults. Faults with
// an even number stall links, the others cut them; a clog always stalls, since everything must
// arrive.
func rules(p *plan.Plan, nodes []uint64, active []*activeFault) map[proxy.Link]proxy.Rule {
	out := map[proxy.Link]proxy.Rule{}
	for _, from := range nodes {
		for _, to := range nodes {
			if from != to {
				// Half of the plan's delay in each direction.
				out[proxy.Link{From: from, To: to}] = proxy.Rule{Delay: p.Network.DelayBase / 2, Jitter: p.Network.DelayJitter / 2}
			}
		}
	}
	for _, s := range active {
		for _, l := range s.links {
			r := out[l]
			if s.cuts {
				r.Cut = true
			} else {
				r.Hold = proxy.HoldBoth
			}
			out[l] = r
		}
	}
	return out
}

// leastDelay is the shortest delay that the proxies produce.
const leastDelay = 200 * time.Microsecond

// worthwhile removes delays that are shorter than what the proxies need anyway.
func worthwhile(rules map[proxy.Link]proxy.Rule) map[proxy.Link]proxy.Rule {
	for l, r := range rules {
		if r.Delay+r.Jitter < leastDelay {
			r.Delay, r.Jitter = 0, 0
			rules[l] = r
		}
	}
	return rules
}
