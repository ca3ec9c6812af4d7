package placement

import (
	"fmt"
	"slices"

	"github.com/holdfastdb/holdfast/hashing"
)

// goal is the placement that the driver works towards. It is cached until its inputs change. A goal
// that is recomputed halfway is no farther away, since hashing.Place moves as little as possible.
type goal struct {
	ring     []hashing.Node
	replicas int
	rows     hashing.Placement
}

// updateGoal computes the placement for all nodes that are Up and not dead, except benched ones.
func (d *Driver) updateGoal(b *observation) {
	var ring []hashing.Node
	for i := range b.s.Nodes {
		n := &b.s.Nodes[i]
		if b.nodes[n.ID].inRing() && !b.benched(n.ID) {
			ring = append(ring, hashing.Node{ID: n.ID, Weight: n.Weight, Zone: n.Zone})
		}
	}
	if slices.Equal(ring, d.goal.ring) && d.goal.replicas == b.s.Cluster.Replicas {
		return
	}
	d.goal = goal{ring: ring, replicas: b.s.Cluster.Replicas}
	if len(ring) == 0 {
		return
	}
	current := make(hashing.Placement, b.s.Cluster.Partitions)
	for i := range b.s.Partitions {
		if p := &b.s.Partitions[i]; p.Group != MetaGroup {
			current[p.Group-1] = p.Replicas
		}
	}
	rows, err := hashing.Place(b.s.Cluster.hashing(), ring, current)
	if err != nil {
		panic(fmt.Sprintf("placement: PLACE-2: no placement for a valid table: %v", err))
	}
	d.goal.rows = rows
}

// benched reports whether a node is on probation, and in no target. The goal leaves it out, or
// repairs would wait for the end of its probation.
func (b *observation) benched(id uint64) bool {
	return b.nodes[id].onProbation && !slices.ContainsFunc(b.s.Partitions, func(p Partition) bool {
		return slices.Contains(p.Replicas, id)
	})
}

// goalOf returns the final nodes of a group that has a record, the preferred leader first; nil if
// unknown.
func (d *Driver) goalOf(b *observation, p *Partition) []uint64 {
	if p.Group == MetaGroup {
		return b.metaGoal(p)
	}
	if d.goal.rows == nil {
		return nil
	}
	goal := b.fit(p, d.leaders.led(d.goal.rows[p.Group-1]))
	return b.keep(p, goal, b.s.Cluster.Replicas, b.s.Cluster.Replicas)
}

// keep adds the current holders that have no replacement: first draining nodes, while there are
// fewer than enough nodes (PLACE-11), and then dead nodes, up to a total of most.
func (b *observation) keep(p *Partition, nodes []uint64, enough, most int) []uint64 {
	v := b.leader(p.Group)
	if v == nil {
		return nodes
	}
	holders := slices.Clone(p.Replicas)
	for i := range v.members {
		holders = append(holders, v.members[i].Node()) // another node that died since may have replaced it
	}
	votes := func(id uint64) bool { m, _ := b.member(v, p, id); return m.Voter }
	slices.SortStableFunc(holders, func(x, y uint64) int { return -compareBool(votes(x), votes(y)) })
	return b.keepDead(v, p, b.keepDraining(slices.Clone(nodes), holders, enough), holders, most)
}

// keepDraining adds draining nodes, unless their drain is forced. Nodes without a vote come last,
// since their replica would still have to be copied.
func (b *observation) keepDraining(nodes, holders []uint64, enough int) []uint64 {
	for _, id := range holders {
		if len(nodes) >= enough {
			break
		}
		if b.nodes[id].lingers() && !slices.Contains(nodes, id) {
			nodes = append(nodes, id)
		}
	}
	return nodes
}

// leastKept is the number of replicas that a group keeps even if their nodes are dead. A node that
// has been silent for a long time still has its copy, and usually returns with it.
const leastKept = 3

// keepDead adds dead voters to the live nodes: up to leastKept nodes, and one more if the number of
// nodes is even, since that does not increase the majority. So a cluster of three nodes with three
// replicas keeps the replicas of a node that is down for a long time. A group of five with two dead
// nodes shrinks to three, and can then tolerate another failure. A node that died before it became
// a voter is not kept, because the group would wait for its copy.
func (b *observation) keepDead(v *view, p *Partition, nodes, holders []uint64, most int) []uint64 {
	for _, id := range holders {
		if len(nodes) >= most || len(nodes) >= leastKept && len(nodes)%2 == 1 {
			break
		}
		x := b.nodes[id]
		if x.Node == nil || !x.dead || x.Forced || slices.Contains(nodes, id) {
			continue
		}
		if m, _ := b.member(v, p, id); m.Voter {
			nodes = append(nodes, id)
		}
	}
	return nodes
}

// create returns a transaction that creates missing partitions. The initial nodes must all have
// reported recently. Nothing is copied, so the limits on moves do not apply.
func (d *Driver) create(b *observation) Txn {
	if len(d.goal.ring) < min(d.cfg.Expect, b.s.Cluster.Replicas) && b.now.Sub(d.began) < d.cfg.ExpectFor {
		return Txn{}
	}
	t := b.s.change(b.s.Cluster)
	for i, row := range d.goal.rows {
		group := uint64(i + 1)
		row = d.leaders.led(row)
		if b.s.Partition(group) != nil || t.full() {
			continue
		}
		p := Partition{Group: group, Epoch: 1, Replicas: row}
		for _, id := range row {
			if !b.nodes[id].recent {
				break
			}
			p.Initial = append(p.Initial, Replica{Node: id, Store: b.nodes[id].Store})
		}
		if len(p.Initial) == len(row) {
			t.putPartition(p, fmt.Sprintf("%s begins on nodes %v: the cluster is new", groupName(group), row))
		}
	}
	if len(t.Notes) == 0 {
		return Txn{}
	}
	return *t
}
