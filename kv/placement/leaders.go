package placement

import (
	"cmp"
	"slices"

	"github.com/holdfastdb/holdfast/kv/env"
)

// Leaders are concentrated on a few nodes as long as these can handle the load. Partitions that are
// led by the same node share messages, log writes and acknowledgements, so each operation costs the
// cluster less. When a node is busy, leaders are spread over all nodes as computed by hashing.Place
// (PLACE-12).
const (
	// spreadFrom is the load on any one node at which leaders are spread over all nodes.
	spreadFrom = 60
	// gatherUpTo is the total load of all nodes at or below which leaders are concentrated again.
	// Concentrating adds no work, so the new leaders get at most this load, and stay below
	// spreadFrom.
	gatherUpTo = 40
)

// leaders holds the choice between concentrating and spreading leaders.
type leaders struct {
	// chosen is set once a choice has been made. spread is set if all nodes lead.
	chosen, spread bool
	// calm is the time since which the load has been low enough to concentrate leaders, or Never.
	calm env.Instant
	// order ranks the nodes of the ring. Each partition is led by the first node that holds it.
	order []uint64
}

// updateLeaders chooses which nodes should lead.
func (d *Driver) updateLeaders(b *observation) {
	l := &d.leaders
	led := map[uint64]int{}
	for i := range b.s.Partitions {
		if p := &b.s.Partitions[i]; p.Group != MetaGroup {
			led[p.Replicas[0]]++
		}
	}
	l.order = l.order[:0]
	for i := range d.goal.ring {
		l.order = append(l.order, d.goal.ring[i].ID)
	}
	slices.SortFunc(l.order, func(x, y uint64) int {
		m, n := b.nodes[x], b.nodes[y]
		return cmp.Or(compareBool(n.answers, m.answers), -cmp.Compare(m.Weight, n.Weight), -cmp.Compare(led[x], led[y]), cmp.Compare(x, y))
	})
	if !l.chosen {
		// The table shows what the previous driver chose.
		l.chosen, l.calm = true, env.Never
		l.spread = slices.ContainsFunc(b.s.Partitions, func(p Partition) bool {
			return p.Group != MetaGroup && p.Replicas[0] != l.first(p.Replicas)
		})
	}
	d.weighLoad(b)
}

// weighLoad compares the load of the nodes with the limits.
func (d *Driver) weighLoad(b *observation) {
	l := &d.leaders
	busiest, all, known := 0, 0, d.cfg.GatherAfter > 0
	for _, id := range l.order {
		if x := b.nodes[id]; x.recent {
			busiest, all, known = max(busiest, x.load), all+x.load, known && x.load > 0
		}
	}
	was := l.spread
	switch {
	case !known || busiest >= spreadFrom:
		l.spread, l.calm = true, env.Never
	case all > gatherUpTo:
		l.calm = env.Never
	default:
		l.calm = min(l.calm, b.now)
		l.spread = l.spread && b.now.Sub(l.calm) < d.cfg.GatherAfter
	}
	switch {
	case l.spread == was:
	case !l.spread:
		d.event("leaders are concentrated on few nodes: the load has been low for %v", d.cfg.GatherAfter)
	case known:
		d.event("leaders are spread over all nodes: a node is %d%% busy", busiest)
	default:
		d.event("leaders are spread over all nodes: that is configured, or the load of a node is unknown")
	}
}

// first returns which of the nodes leads while leaders are concentrated, or 0 if none is in the
// ring.
func (l *leaders) first(nodes []uint64) uint64 {
	for _, id := range l.order {
		if slices.Contains(nodes, id) {
			return id
		}
	}
	return 0
}

// led returns the nodes of a partition, ordered so that its leader comes first.
func (l *leaders) led(row []uint64) []uint64 {
	if l.spread {
		return row
	}
	first := l.first(row)
	return append([]uint64{first}, without(row, []uint64{first})...)
}
