package plan

import (
	"errors"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/netsim"
)

// Link is one direction between two processes. Clients have the ids from netsim.FirstClient on.
type Link struct{ From, To env.NodeID }

// Isolate cuts a node off from all others, or if Param is 1 only from nodes, not from clients.
var Isolate = FaultKind{&kind{
	Name: "isolate", Class: ClassNetwork, nodes: 2, story: "{node} is cut off from the others for {for}.",
	draw: either, Begin: cut,
	Links: func(f *Fault, target, nodes, clients int) []Link {
		rest := others(target, nodes)
		for c := 1; f.Param == 0 && c <= clients; c++ {
			rest = append(rest, netsim.FirstClient+env.NodeID(c))
		}
		return apart([]env.NodeID{env.NodeID(target)}, rest)
	},
}}

// Split cuts Targets off from the other nodes; each client stays with one side. With Leader, the
// leader replaces the first target.
var Split = FaultKind{&kind{
	Name: "split", Class: ClassNetwork, Aim: AtNodes, nodes: 2, story: "{nodes} are cut off from the rest for {for}.",
	draw: func(p *Plan, s *rand.Rand, f *Fault) {
		order := s.Perm(p.Nodes)
		f.Targets = f.Targets[:0]
		for _, n := range order[:(p.Nodes+s.IntN(2))/2] {
			f.Targets = append(f.Targets, n+1)
		}
		slices.Sort(f.Targets)
	},
	Begin: cut,
	Links: func(f *Fault, target, nodes, clients int) []Link {
		var sides [2][]env.NodeID
		first := f.Hits(target)
		for number := 1; number <= nodes; number++ {
			side := 1
			if slices.Contains(first, number) {
				side = 0
			}
			sides[side] = append(sides[side], env.NodeID(number))
		}
		for c := 1; c <= clients; c++ {
			sides[c%2] = append(sides[c%2], netsim.FirstClient+env.NodeID(c))
		}
		return apart(sides[0], sides[1])
	},
}}

// OneWay drops what a node sends to other nodes, or if Param is 1 what it receives.
var OneWay = FaultKind{&kind{
	Name: "one-way", Class: ClassNetwork, nodes: 2, story: "{node} is cut off from the others in one direction for {for}.",
	draw: either, Begin: cut,
	Links: func(f *Fault, target, nodes, _ int) []Link {
		links := outgoing(f, target, nodes, 0)
		for i, l := range links {
			if f.Param == 1 {
				links[i] = Link{l.To, l.From}
			}
		}
		return links
	},
}}

// Bridge splits the nodes into two halves that both reach node 1.
var Bridge = FaultKind{&kind{
	Name: "bridge", Class: ClassNetwork, Aim: AtNobody, nodes: 3,
	story: "The nodes are cut into two halves that share node 1, for {for}.",
	Begin: cut,
	Links: func(_ *Fault, _, nodes, _ int) []Link {
		var sides [2][]env.NodeID
		for i := 2; i <= nodes; i++ {
			sides[i%2] = append(sides[i%2], env.NodeID(i))
		}
		return apart(sides[0], sides[1])
	},
}}

// Ring connects each node with only two neighbours.
var Ring = FaultKind{&kind{
	Name: "ring", Class: ClassNetwork, Aim: AtNobody, nodes: 4, // a ring of three is whole
	story: "Each node reaches only its two neighbours for {for}.",
	Begin: cut,
	Links: func(_ *Fault, _, nodes, _ int) (links []Link) {
		for i := 1; i <= nodes; i++ {
			for j := i + 2; j <= nodes; j++ {
				if j-i != nodes-1 {
					links = append(links, apart([]env.NodeID{env.NodeID(i)}, []env.NodeID{env.NodeID(j)})...)
				}
			}
		}
		return links
	},
}}

// Clog delays messages from the target to other nodes until the fault ends.
var Clog = FaultKind{&kind{
	Name: "clog", Class: ClassNetwork, nodes: 2, story: "Messages of node {target} to other nodes are held back for {for}.",
	draw: either, Links: outgoing,
	Begin: func(a *ActiveFault) {
		a.Links = outgoing(a.Fault, a.Target, a.Plan.Machines(), 0)
		for _, l := range a.Links {
			a.World.Clog(l.From, l.To)
		}
		a.End = func() {
			for _, l := range a.Links {
				a.World.Unclog(l.From, l.To)
			}
		}
	},
}}

// Swizzle cuts Targets off from the other nodes one by one in the first half, and reconnects them
// one by one in the second, in orders drawn from Param. Clients still reach them.
var Swizzle = FaultKind{&kind{
	Name: "swizzle", Class: ClassNetwork, Aim: AtNodes, nodes: 2,
	story: "{nodes} are cut off from the other nodes one by one, and reconnected in another order, within {for}.",
	draw: func(p *Plan, s *rand.Rand, f *Fault) {
		f.Leader, f.Param = false, s.Int64N(1000)
		f.Targets = slices.Clone(s.Perm(p.Nodes)[:1+s.IntN(p.Nodes)])
		for i := range f.Targets {
			f.Targets[i]++
		}
		slices.Sort(f.Targets)
	},
	Begin: func(a *ActiveFault) {
		off := make(map[int]bool)
		turn := func(number int, cut bool) {
			off[number], a.Links = cut, nil
			for _, n := range a.Targets {
				if off[n] {
					a.Links = append(a.Links, apart([]env.NodeID{env.NodeID(n)}, others(n, a.Plan.Machines()))...)
				}
			}
			if cut {
				a.sever()
			} else {
				a.reconnect()
			}
		}
		a.cuts, a.End = true, a.reconnect
		half, count := a.For/2, time.Duration(len(a.Targets))
		order := slices.Clone(a.Targets)
		arrange(a, order, "swizzle/out", byNumber)
		for i, number := range order {
			a.after(half*time.Duration(i)/count, func() { turn(number, true) })
		}
		order = slices.Clone(a.Targets)
		arrange(a, order, "swizzle/back", byNumber)
		for i, number := range order {
			a.after(half+half*time.Duration(i+1)/count, func() { turn(number, false) })
		}
	},
}}

// Throttle limits each link from the target to other nodes to Param bytes a second.
var Throttle = FaultKind{&kind{
	Name: "throttle", Class: ClassNetwork, nodes: 2,
	story: "The links from node {target} to other nodes carry only {param} bytes a second, for {for}.",
	draw: func(_ *Plan, s *rand.Rand, f *Fault) {
		f.Param = Pick[int64](s, 10_000, 30_000, 100_000)
		f.For += 300 * time.Millisecond // for messages to meet
	},
	check: positive,
	Begin: func(a *ActiveFault) {
		a.Links = outgoing(a.Fault, a.Target, a.Plan.Machines(), 0)
		a.throttle()
		before := a.throttled()
		a.Effects = func() uint64 { return a.throttled() - before }
		a.End = func() {
			for _, l := range a.Links {
				a.World.ResetLink(l.From, l.To)
			}
			for _, other := range a.Active() {
				if other.Kind == a.Kind {
					other.throttle()
				}
			}
		}
	},
}}

// RankLinks ranks the links between nodes by Param, and delays the messages of each by its rank, up
// to one and a half election timeouts.
var RankLinks = FaultKind{&kind{
	Name: "rank-links", Class: ClassNetwork, Aim: AtNobody, nodes: 2,
	story: "Messages between nodes are delayed by a ranking of their links for {for}.",
	Begin: func(a *ActiveFault) {
		var links []Link
		for number := 1; number <= a.Plan.Machines(); number++ {
			links = append(links, outgoing(a.Fault, number, a.Plan.Machines(), 0)...)
		}
		arrange(a, links, "rank", func(l Link) []uint64 { return []uint64{uint64(l.From), uint64(l.To)} })
		// A majority may be among the undelayed half; elections may fail because of the order.
		a.Late = make(map[Link]time.Duration)
		half := len(links) / 2
		for i, l := range links[half:] {
			a.Late[l] = a.Plan.Settings.ElectionTimeout * 3 / 2 * time.Duration(i+1) / time.Duration(len(links)-half)
		}
	},
}}

// ForgedOrder orders the target to destroy all its replicas. The order comes from a node without
// the metadata group, which Param chooses. A node must obey only those that have it.
var ForgedOrder = FaultKind{&kind{
	Name: "forged-order", Class: ClassNetwork,
	story: "{node} is told to destroy its replicas, by a node that may not order that, for {for}.",
	draw:  func(_ *Plan, s *rand.Rand, f *Fault) { f.Param = s.Int64N(MaxNodes) },
	fair: func(p *Plan, _ *Fault) error {
		if !p.Sharded() {
			return errors.New("needs partitions: in other clusters no node has replicas destroyed")
		}
		return nil
	},
	check: func(f *Fault) error {
		if f.Param < 0 {
			return errors.New("needs a parameter that is not negative: it chooses the sender")
		}
		return nil
	},
	Begin: func(a *ActiveFault) { a.OrderDestruction(a) },
}}

// either draws one of two forms.
func either(_ *Plan, s *rand.Rand, f *Fault) { f.Param = s.Int64N(2) }

func others(number, nodes int) (ids []env.NodeID) {
	for i := 1; i <= nodes; i++ {
		if i != number {
			ids = append(ids, env.NodeID(i))
		}
	}
	return ids
}

// outgoing are the links from the target to other nodes.
func outgoing(_ *Fault, target, nodes, _ int) (links []Link) {
	for _, to := range others(target, nodes) {
		links = append(links, Link{env.NodeID(target), to})
	}
	return links
}

// apart are all links between two groups of nodes.
func apart(left, right []env.NodeID) (links []Link) {
	for _, a := range left {
		for _, b := range right {
			links = append(links, Link{a, b}, Link{b, a})
		}
	}
	return links
}

func cut(a *ActiveFault) {
	a.Links = a.Kind.Links(a.Fault, a.Target, a.Plan.Machines(), a.Plan.AllClients())
	a.cuts, a.End = true, a.reconnect
	a.sever()
}

func (a *ActiveFault) sever() {
	for _, l := range a.Links {
		a.World.Cut(l.From, l.To)
	}
}

// reconnect removes all cuts except those of active faults.
func (a *ActiveFault) reconnect() {
	a.World.HealAll()
	for _, other := range a.Active() {
		if other.cuts {
			other.sever()
		}
	}
}

// throttledInFlight bounds the queued messages of a throttled channel, so that the backlog is soon
// gone afterwards.
const throttledInFlight = 64

func (a *ActiveFault) throttle() {
	for _, l := range a.Links {
		cfg := a.World.LinkConfig(l.From, l.To)
		cfg.BytesPerSecond, cfg.MaxInFlight = a.Param, throttledInFlight
		a.World.SetLink(l.From, l.To, cfg)
	}
}

// throttled counts the effects of throttling.
func (a *ActiveFault) throttled() (hits uint64) {
	for _, l := range a.Links {
		stats := a.World.LinkStats(l.From, l.To)
		hits += stats.Throttled + stats.Refused
	}
	return hits
}
