package attack

import (
	"time"

	"github.com/holdfastdb/holdfast/attack/relay"
	"github.com/holdfastdb/holdfast/testsuite/live/target"
	"github.com/holdfastdb/holdfast/testsuite/plan"
)

// checkLinks returns the reason why rules for the links between a store's nodes would do nothing,
// or nil.
func checkLinks(store target.Store) error {
	if s, ok := store.(interface{ CanDisturbLinks() error }); ok {
		return s.CanDisturbLinks()
	}
	return nil
}

// linksOf are the links that a fault blocks in the simulation. hit is its target.
func linksOf(f *plan.Fault, hit uint64, nodes int) (links []relay.Link) {
	for _, l := range f.Kind.Links(f, int(hit), nodes, 0) {
		links = append(links, relay.Link{From: uint64(l.From), To: uint64(l.To)})
	}
	if f.Kind == plan.Isolate && f.Param != 1 {
		links = append(links, relay.Link{From: relay.Outside, To: hit})
	}
	return links
}

// ruleOf returns what a fault does to its links. Faults with an even number stall them, the others
// cut them; a clog always stalls, since everything must arrive.
func ruleOf(f *plan.Fault, number int) relay.Rule {
	if number%2 == 1 && f.Kind != plan.Clog {
		return relay.Rule{Cut: true}
	}
	return relay.Rule{Hold: relay.HoldBoth}
}

// leastDelay is the shortest delay that the proxies produce.
const leastDelay = 200 * time.Microsecond

// baseline returns the rules for the plan's delays: half of the delay in each direction. It omits
// delays that are shorter than what the proxies need anyway.
func baseline(p *plan.Plan, nodes []uint64) map[relay.Link]relay.Rule {
	rule := relay.Rule{Delay: p.Network.DelayBase / 2, Jitter: p.Network.DelayJitter / 2}
	if rule.Delay+rule.Jitter < leastDelay {
		return nil
	}
	out := map[relay.Link]relay.Rule{}
	for _, from := range nodes {
		for _, to := range nodes {
			if from != to {
				out[relay.Link{From: from, To: to}] = rule
			}
		}
	}
	return out
}
