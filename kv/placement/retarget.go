package placement

import (
	"cmp"
	"fmt"
	"slices"
)

// urgency orders the changes of targets. Lower is first.
type urgency int

const (
	// blocked: the target in progress has a node that is dead, draining or removed and not in the
	// goal, or no live majority.
	blocked urgency = iota
	// repair: a replica is dead.
	repair
	// growth: there are too few replicas.
	growth
	// draining: a replica is on a draining node.
	draining
	// balance: the placement is not the goal.
	balance
	// leadership: only the preferred leader differs.
	leadership
	// idle: nothing to do.
	idle
)

// String is the reason, for logs.
func (u urgency) String() string {
	return [...]string{
		"the previous move cannot end", "a replica is lost", "it has too few replicas", "a node is being drained",
		"the shares of the nodes have changed", "another node should lead it", "nothing",
	}[u]
}

// planner chooses the next target of a group.
type planner struct {
	b    *observation
	p    *Partition
	view *view
	goal []uint64
	// voters are the live voters, and absent the dead voters.
	voters, absent []uint64
	// free reports whether a node may take part in another move now.
	free func(node uint64) bool
}

// classify returns how urgently the group needs a new target. It also returns idle if the change
// must wait (PLACE-5).
func (b *observation) classify(p *Partition, goal []uint64) urgency {
	if goal == nil || b.leader(p.Group) == nil {
		return idle // without a leader no target can be reached
	}
	worst := 0
	for _, id := range without(p.Replicas, goal) {
		worst = max(worst, b.nodes[id].severity())
	}
	if !b.reached(p) {
		if worst > 0 || !b.most(p.Replicas, nodeStatus.live) {
			return blocked
		}
		return idle
	}
	switch {
	case worst >= 2:
		return repair
	case len(goal) > len(p.Replicas):
		return growth
	case worst == 1:
		return draining
	case !sameSet(goal, p.Replicas):
		return balance
	case goal[0] != p.Replicas[0]:
		return leadership
	}
	return idle
}

// most reports whether a majority of the nodes satisfies the predicate.
func (b *observation) most(nodes []uint64, so func(nodeStatus) bool) bool {
	n := 0
	for _, id := range nodes {
		if so(b.nodes[id]) {
			n++
		}
	}
	return n > len(nodes)/2
}

// next returns the next target, or nil if nothing can be done now. The result is the goal or a step
// towards it: replicas are added first, then surplus replicas are dropped, and then replicas are
// replaced, within the limit of PLACE-6.
func (c *planner) next() []uint64 {
	nodes := slices.Clone(c.p.Replicas)
	adds := slices.DeleteFunc(without(c.goal, nodes), func(id uint64) bool {
		return !c.mayAdd(id) || !c.free(id)
	})
	if missing := len(c.goal) - len(nodes); missing > 0 && missing <= len(adds) {
		for range missing { // all at once: two voters tolerate no failure
			i := c.pick(nodes, adds)
			nodes = append(nodes, adds[i])
			adds = slices.Delete(adds, i, i+1)
		}
	} else {
		for len(nodes) > len(c.goal) {
			nodes = without(nodes, c.drops(nodes)[:1])
		}
		drops := c.drops(nodes)
		if c.p.Group != MetaGroup && len(nodes) < c.b.s.Cluster.Replicas {
			drops = slices.DeleteFunc(drops, func(id uint64) bool { return c.b.nodes[id].lingers() })
		}
		nodes = c.exchange(nodes, drops, adds)
	}
	if c.weakens(nodes) || c.crowds(nodes) {
		return nil
	}
	nodes = c.ordered(nodes)
	if same := sameSet(nodes, c.p.Replicas); same && nodes[0] == c.p.Replicas[0] || !c.b.most(nodes, func(x nodeStatus) bool { return x.recent }) {
		return nil
	} else if same && (!sameSet(nodes, c.goal) || !c.b.nodes[nodes[0]].eligible) {
		return nil // the leader moves after the replicas
	}
	return nodes
}

// drops returns those of the nodes that are not in the goal, in the order in which they should go:
// by severity, and then those whose zone has the most nodes.
func (c *planner) drops(nodes []uint64) []uint64 {
	b, count := c.b, c.b.zones(nodes)
	drops := without(nodes, c.goal)
	slices.SortStableFunc(drops, func(x, y uint64) int {
		return cmp.Or(cmp.Compare(b.nodes[y].severity(), b.nodes[x].severity()), cmp.Compare(count[b.zone(y)], count[b.zone(x)]))
	})
	return drops
}

// weakens reports whether a smaller target gives up a replica that works, and keeps one that does
// not (PLACE-14). The group then waits until that replica has caught up, or its node is dead.
func (c *planner) weakens(nodes []uint64) bool {
	fails := func(id uint64) bool {
		m, _ := c.b.member(c.view, c.p, id)
		return !c.b.nodes[id].recent || c.view.behind(&m)
	}
	needed := func(id uint64) bool { return !fails(id) && slices.Contains(c.voters, id) && !c.b.nodes[id].Forced }
	return len(nodes) < len(c.p.Replicas) && slices.ContainsFunc(without(c.p.Replicas, nodes), needed) && slices.ContainsFunc(nodes, fails)
}

// crowds reports whether a step puts a majority into one zone, although neither the current target
// nor the goal does (PLACE-14). The group then waits until a node of another zone is free, unless
// one of its nodes is dead or draining.
func (c *planner) crowds(nodes []uint64) bool {
	b := c.b
	urgent := slices.ContainsFunc(c.p.Replicas, func(id uint64) bool { return b.nodes[id].severity() > 0 })
	return !urgent && b.crowded(nodes) && !b.crowded(c.p.Replicas) && !b.crowded(c.goal)
}

// mayAdd reports whether the node may be in the target. A draining node qualifies only if it still
// has a voter, so that nothing is copied to it.
func (c *planner) mayAdd(id uint64) bool {
	x := c.b.nodes[id]
	if slices.Contains(c.voters, id) {
		return x.eligible || x.recent && x.State == Draining
	}
	return x.eligible && c.b.hasRoom(id, c.p)
}

// exchange replaces nodes one by one, as long as the group tolerates the loss of all new and all
// dead ones; one replacement is always allowed.
func (c *planner) exchange(nodes, drops, adds []uint64) []uint64 {
	for _, drop := range drops {
		if len(adds) == 0 {
			break
		}
		rest := without(nodes, []uint64{drop})
		i := c.pick(rest, adds)
		if next := append(rest, adds[i]); c.newNodes(next) <= max(c.newNodes(nodes), 1, (len(next)-1)/2-c.deadVoters(next)) {
			nodes = next
			adds = slices.Delete(slices.Clone(adds), i, i+1)
		}
	}
	return nodes
}

// pick returns the index of the first node whose zone has the fewest nodes of rest.
func (c *planner) pick(rest, adds []uint64) (best int) {
	taken := c.b.zones(rest)
	for i, id := range adds {
		if taken[c.b.zone(id)] < taken[c.b.zone(adds[best])] {
			best = i
		}
	}
	return best
}

// newNodes counts the nodes without a voter, deadVoters those whose voter is dead.
func (c *planner) newNodes(nodes []uint64) int {
	return len(without(without(nodes, c.voters), c.absent))
}

func (c *planner) deadVoters(nodes []uint64) int { return len(nodes) - len(without(nodes, c.absent)) }

// ordered puts the nodes of the goal first, in its order.
func (c *planner) ordered(nodes []uint64) []uint64 {
	ordered := slices.DeleteFunc(slices.Clone(c.goal), func(id uint64) bool { return !slices.Contains(nodes, id) })
	return append(ordered, without(nodes, c.goal)...)
}

// note describes the change and its reason, for logs.
func (c *planner) note(nodes []uint64, why urgency) string {
	reason := why.String()
	dropped := without(c.p.Replicas, nodes)
	if len(nodes) < len(c.p.Replicas) {
		reason = "it has too many replicas"
	}
	if i := slices.IndexFunc(dropped, func(id uint64) bool { return c.b.nodes[id].severity() > 0 }); i >= 0 {
		reason = fmt.Sprintf("node %d %s", dropped[i], c.b.nodes[dropped[i]].why())
	}
	return fmt.Sprintf("%s moves from nodes %v to %v: %s", groupName(c.p.Group), c.p.Replicas, nodes, reason)
}
