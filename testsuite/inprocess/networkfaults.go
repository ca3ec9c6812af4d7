package inprocess

import (
	"maps"
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/netsim"
	"github.com/holdfastdb/holdfast/testsuite/inprocess/memnet"
	"github.com/holdfastdb/holdfast/testsuite/plan"
)

// networkFaults change links.
var networkFaults = map[plan.FaultKind]func(*fault){
	plan.Isolate: cut, plan.Split: cut, plan.OneWay: cut, plan.Bridge: cut, plan.Ring: cut, plan.Clog: cut,
	plan.DeafClient: cut, plan.DivertClient: cut,
	plan.Swizzle: swizzle, plan.Throttle: throttle, plan.RankLinks: rankLinks,
}

// rule changes some links while it is in force.
type rule struct {
	routes []memnet.Route
	change func(memnet.Route, *memnet.Link)
}

// links describes the network to package memnet: the plan's settings, and the rules of the active
// faults.
type links struct {
	run *Run

	mu     sync.Mutex
	rules  map[*rule]struct{}
	healed bool
}

func newLinks(r *Run) *links {
	l := &links{run: r, rules: map[*rule]struct{}{}}
	l.update(func() {})
	return l
}

// CalmLink is the link of operators, and of everybody after healing. It takes some time, so that a
// loop of requests cannot keep virtual time from advancing.
var CalmLink = memnet.Link{Delay: 100 * time.Microsecond, Jitter: 100 * time.Microsecond}

// update changes the state, and passes a copy of it to the network.
func (l *links) update(change func()) {
	l.mu.Lock()
	defer l.mu.Unlock()
	change()
	r, healed, rules := l.run, l.healed, slices.Collect(maps.Keys(l.rules))
	breaks, n := map[netip.Addr]float64{}, r.Plan.Network
	for _, node := range r.Cluster.Nodes {
		breaks[node.IP] = n.Loss
	}
	for _, client := range r.Clients {
		breaks[client.ip] = max(n.Loss, r.Variant.ClientBreaks)
	}
	r.Net.SetLinks(func(route memnet.Route) memnet.Link {
		from, attacksFrom := breaks[route.From]
		to, attacksTo := breaks[route.To]
		if healed || !attacksFrom || !attacksTo {
			return CalmLink
		}
		link := memnet.Link{
			Delay: max(n.DelayBase, time.Microsecond), Jitter: n.DelayJitter, Tail: n.Tail, TailMax: n.TailMax,
			Break: max(from, to), Fragment: r.Variant.Fragment,
		}
		for _, rule := range rules {
			if slices.Contains(rule.routes, route) {
				rule.change(route, &link)
			}
		}
		return link
	})
}

func (l *links) heal() { l.update(func() { l.healed = true }) }

// enforce applies a rule while during runs, and returns the counters of its routes before and
// after.
func (l *links) enforce(r *rule, during func()) (before, after memnet.Stats) {
	if len(r.routes) == 0 {
		return before, after
	}
	before = l.run.Net.Stats(r.routes...)
	l.update(func() { l.rules[r] = struct{}{} })
	during()
	l.update(func() { delete(l.rules, r) })
	return before, l.run.Net.Stats(r.routes...)
}

func (f *fault) address(id env.NodeID) netip.Addr {
	if id > netsim.FirstClient {
		return f.Clients[id-netsim.FirstClient-1].ip
	}
	return f.Cluster.Node(int(id)).IP
}

// routesFrom returns the routes from a node to all other nodes.
func (f *fault) routesFrom(n *Node) (routes []memnet.Route) {
	for _, other := range f.Cluster.Nodes {
		if other != n {
			routes = append(routes, memnet.Route{From: n.IP, To: other.IP})
		}
	}
	return routes
}

// block blocks routes while during runs.
func (f *fault) block(routes []memnet.Route, rejects bool, during func()) {
	before, after := f.links.enforce(&rule{routes, func(_ memnet.Route, l *memnet.Link) {
		l.Blocked, l.Rejects = true, l.Rejects || rejects
	}}, during)
	f.AddEffects(after.Blocked - before.Blocked)
}

// cut blocks the links that the kind of fault names. Every third cut rejects connections, which
// looks like the exit of a process although the node is alive.
func cut(f *fault) {
	var routes []memnet.Route
	for _, l := range f.Kind.Links(f.Fault.Fault, f.Target, f.Plan.Machines(), f.Plan.AllClients()) {
		routes = append(routes, memnet.Route{From: f.address(l.From), To: f.address(l.To)})
	}
	rejects := f.Kind != plan.Clog && f.Kind != plan.DeafClient && netsim.Derive(f.Plan.Seed, "inprocess/rejects", uint64(f.At))%3 == 0
	f.block(routes, rejects, f.Wait)
}

func swizzle(f *fault) {
	s, count := netsim.NewStream(f.Plan.Seed, "inprocess/swizzle", uint64(f.Param)), len(f.Targets)
	out, back, step := s.Perm(count), s.Perm(count), f.For/2/time.Duration(count)
	var wg sync.WaitGroup
	for i, number := range f.Targets {
		routes := f.routesFrom(f.Cluster.Node(number))
		for _, r := range routes {
			routes = append(routes, memnet.Route{From: r.To, To: r.From})
		}
		wg.Go(func() {
			if f.Sleep(step * time.Duration(out[i])) {
				f.block(routes, false, func() { f.Sleep(step * time.Duration(count-out[i]+back[i]+1)) })
			}
		})
	}
	wg.Wait()
}

func throttle(f *fault) {
	before, after := f.links.enforce(&rule{f.routesFrom(f.node), func(_ memnet.Route, l *memnet.Link) { l.BytesPerSecond = f.Param }}, f.Wait)
	f.AddEffects(after.Writes - before.Writes)
}

// rankLinks delays half of the links between nodes, by up to one and a half election timeouts.
func rankLinks(f *fault) {
	var routes []memnet.Route
	for _, n := range f.Cluster.Nodes {
		routes = append(routes, f.routesFrom(n)...)
	}
	s := netsim.NewStream(f.Plan.Seed, "inprocess/rank", uint64(f.Param))
	s.Shuffle(len(routes), func(i, j int) { routes[i], routes[j] = routes[j], routes[i] })
	routes = routes[:len(routes)/2]
	before, after := f.links.enforce(&rule{routes, func(r memnet.Route, l *memnet.Link) {
		l.Delay += f.Plan.Settings.ElectionTimeout * 3 / 2 * time.Duration(slices.Index(routes, r)+1) / time.Duration(len(routes))
	}}, f.Wait)
	f.AddEffects(after.Writes - before.Writes)
}

// Block blocks the selected links between the nodes of a healed cluster.
func (r *Run) Block(rejects bool, selected func(from, to *Node) bool) {
	blocked := map[memnet.Route]bool{}
	for _, from := range r.Cluster.Nodes {
		for _, to := range r.Cluster.Nodes {
			blocked[memnet.Route{From: from.IP, To: to.IP}] = from != to && selected(from, to)
		}
	}
	r.Net.SetLinks(func(route memnet.Route) memnet.Link {
		link := CalmLink
		link.Blocked, link.Rejects = blocked[route], blocked[route] && rejects
		return link
	})
}

// LoseLargeWrites makes the links between some nodes of a healed cluster and the other nodes drop
// full-size packets.
func (r *Run) LoseLargeWrites(lossy []*Node) {
	const packet = 1400
	isAt := func(address netip.Addr) func(*Node) bool { return func(n *Node) bool { return n.IP == address } }
	joins := func(a, b netip.Addr) bool {
		return slices.ContainsFunc(lossy, isAt(a)) && slices.ContainsFunc(r.Cluster.Nodes, isAt(b))
	}
	r.Net.SetLinks(func(route memnet.Route) memnet.Link {
		link := CalmLink
		if route.From != route.To && (joins(route.From, route.To) || joins(route.To, route.From)) {
			link.MaxWrite = packet
		}
		return link
	})
}

// Unblock undoes Block and LoseLargeWrites.
func (r *Run) Unblock() { r.Net.SetLinks(func(memnet.Route) memnet.Link { return CalmLink }) }
