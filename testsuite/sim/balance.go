package sim

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/holdfastdb/holdfast/hashing"
	"github.com/holdfastdb/holdfast/kv/placement"
)

// This file checks how a settled cluster has distributed its replicas over nodes and zones.

// crowdedZone returns a zone that has at least two replicas of a partition more than another one in
// which a node could take one (RING-3). A node without a zone is its own zone.
func crowdedZone(t *placement.State, holders, useful []uint64) string {
	zoneOf := func(id uint64) string { return cmp.Or(t.Node(id).Zone, fmt.Sprint("of node ", id)) }
	replicas := map[string]int{}
	for _, id := range holders {
		replicas[zoneOf(id)]++
	}
	for _, free := range useful {
		for _, holder := range holders {
			crowded, sparse := zoneOf(holder), zoneOf(free)
			if !slices.Contains(holders, free) && replicas[crowded] >= replicas[sparse]+2 {
				return fmt.Sprintf("zone %s has %d of its replicas, but zone %s has %d and the free node %d",
					crowded, replicas[crowded], sparse, replicas[sparse], free)
			}
		}
	}
	return ""
}

// unbalanced returns a running node that has at least two replicas more, or fewer, than another one
// of the same weight, if zones do not require that.
func (r *runner) unbalanced(t *placement.State) string {
	useful := r.useful(t)
	count := map[uint64]int{}
	for i := range t.Partitions {
		if p := &t.Partitions[i]; p.Group != placement.MetaGroup {
			for _, id := range p.Replicas {
				count[id]++
			}
		}
	}
	for _, a := range useful {
		if t.Node(a).Zone != "" {
			return ""
		}
	}
	for _, a := range useful {
		for _, b := range useful {
			if t.Node(a).Weight == t.Node(b).Weight && count[a] > count[b]+2 {
				return fmt.Sprintf("node %d has %d replicas, node %d of the same weight %d", a, count[a], b, count[b])
			}
		}
	}
	return ""
}

// outdated reports whether a placement driver that starts afresh would move replicas. The running
// one caches its goal, and must have noticed every change of nodes, weights and zones. Nodes that
// are down or draining may keep replicas, so only a cluster without any is judged.
func (r *runner) outdated(t *placement.State) string {
	var nodes []hashing.Node
	for i := range t.Nodes {
		switch n := &t.Nodes[i]; {
		case n.State == placement.Removed:
		case n.State == placement.Up && r.runs(t, n.ID):
			nodes = append(nodes, hashing.Node{ID: n.ID, Weight: n.Weight, Zone: n.Zone})
		default:
			return ""
		}
	}
	c := &t.Cluster
	current := make(hashing.Placement, c.Partitions)
	for i := range t.Partitions {
		if p := &t.Partitions[i]; p.Group != placement.MetaGroup {
			current[p.Group-1] = p.Replicas
		}
	}
	cfg := hashing.Config{Seed: c.Seed, Partitions: c.Partitions, Replicas: c.Replicas, VirtualNodes: c.VirtualNodes}
	if moves := hashing.MinimalMoves(cfg, nodes, current); moves > 0 {
		return fmt.Sprintf("a new driver would move %d replicas of the placement %v, since the nodes are %+v", moves, current, nodes)
	}
	return ""
}
