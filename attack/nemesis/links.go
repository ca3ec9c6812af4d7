package nemesis

import (
	"slices"

	"github.com/holdfastdb/holdfast/attack/relay"
)

// others returns the nodes on the other side of a network fault, in a cluster of n nodes.
func (s Step) others(n int) []uint64 {
	return slices.DeleteFunc(nodeIDs(n), func(id uint64) bool { return id == s.Bridge || slices.Contains(s.Nodes, id) })
}

// links returns the links between the selected nodes and the others, in both directions. If all
// nodes are selected, it returns all links between them. A single node only has its clients' link.
func (s Step) links(n int) (links []relay.Link) {
	if n == 1 {
		return []relay.Link{{From: relay.Outside, To: 1}}
	}
	others := s.others(n)
	for i, a := range s.Nodes {
		peers := others
		if len(others) == 0 {
			peers = s.Nodes[:i]
		}
		for _, b := range peers {
			links = append(links, relay.Link{From: a, To: b}, relay.Link{From: b, To: a})
		}
	}
	return links
}

// rule returns what a network fault does to its links.
func (s Step) rule() relay.Rule {
	switch {
	case s.Kind == Delay:
		return relay.Rule{Delay: s.Delay}
	case s.Kind == Throttle:
		limit, _ := ParseBandwidth(s.Bandwidth) // The plan is valid.
		return relay.Rule{BytesPerSecond: limit, Shared: true}
	case s.Mode == modeReset:
		return relay.Rule{Cut: true}
	}
	return relay.Rule{Hold: relay.HoldBoth}
}

// linkRules returns the rules of a network fault in a cluster of n nodes.
func (s Step) linkRules(n int) map[relay.Link]relay.Rule {
	rules := map[relay.Link]relay.Rule{}
	for _, l := range s.links(n) {
		rule := s.rule()
		// Either side may have opened a connection, so a one-way partition affects all links.
		switch outbound := slices.Contains(s.Nodes, l.From); {
		case !s.oneWay():
		case outbound == (s.Mode == modeOutbound):
			rule.Hold = relay.HoldForth
		default:
			rule.Hold = relay.HoldBack
		}
		rules[l] = rule
	}
	return rules
}

func (s Step) oneWay() bool { return s.Mode == modeInbound || s.Mode == modeOutbound }

// merge returns the rule of a link to which two rules apply (NEMESIS-5).
func merge(a, b relay.Rule) relay.Rule {
	a.Delay += b.Delay
	a.Jitter += b.Jitter
	a.Hold |= b.Hold
	a.Cut = a.Cut || b.Cut
	if b.BytesPerSecond > 0 && (a.BytesPerSecond == 0 || b.BytesPerSecond < a.BytesPerSecond) {
		a.BytesPerSecond = b.BytesPerSecond
		a.Shared = b.Shared
	}
	return a
}

// effectsOf returns the number of those effects that a rule can have caused.
func effectsOf(rule relay.Rule, e relay.Effects) int64 {
	if rule.Cut || rule.Hold != 0 {
		return e.Blocked()
	}
	return e.Late
}
