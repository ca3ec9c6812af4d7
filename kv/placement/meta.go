package placement

import "slices"

// MetaVoters returns the target number of voters of the metadata group, given the number of Up
// nodes. It is odd, since an even number of voters tolerates no more failures than one voter fewer.
func MetaVoters(up int) int {
	switch {
	case up >= 5:
		return 5
	case up >= 3:
		return 3
	}
	return 1
}

// metaGoal returns the final nodes of the metadata group. Live members stay, up to the target size,
// and new members come from the zones with the fewest members. A member is replaced only to cover
// another zone. If fewer than leastKept nodes are up, draining members stay as they do in a
// partition.
func (b *observation) metaGoal(p *Partition) []uint64 {
	_, up := b.s.inService()
	if up < b.d.cfg.Expect && b.now.Sub(b.d.began) < b.d.cfg.ExpectFor {
		return p.Replicas // do not shrink before late initial members arrive
	}
	least := min(leastKept, max(up, b.s.Cluster.Replicas))
	size := max(MetaVoters(up), least)
	var nodes []uint64
	for _, id := range p.Replicas {
		if b.nodes[id].inRing() {
			nodes = append(nodes, id)
		}
	}
	for len(nodes) > size {
		nodes = b.dropOne(nodes)
	}
	for len(nodes) < size {
		id := b.candidate(nodes)
		if id == 0 {
			break
		}
		nodes = append(nodes, id)
	}
	nodes = b.keep(p, b.spread(nodes), least, size)
	// Two voters tolerate no failure, but they protect against the loss of a disk. So a shrinking
	// group keeps two voters, but a group with one voter does not grow to just two.
	if n := len(nodes); n > 2 && n%2 == 0 || n == 2 && len(p.Replicas) == 1 {
		nodes = b.dropOne(nodes)
	}
	if len(nodes) == 0 {
		return nil
	}
	return nodes
}

// zone is a failure domain: a named zone, or a node without one.
type zone struct {
	name  string
	alone uint64
}

func (b *observation) zone(id uint64) zone {
	if x := b.nodes[id]; x.Node != nil && x.Zone != "" {
		return zone{name: x.Zone}
	}
	return zone{alone: id}
}

// zones counts the nodes of each zone.
func (b *observation) zones(nodes []uint64) map[zone]int {
	count := make(map[zone]int)
	for _, id := range nodes {
		count[b.zone(id)]++
	}
	return count
}

// crowded reports whether one zone has a majority of the nodes.
func (b *observation) crowded(nodes []uint64) bool {
	for _, n := range b.zones(nodes) {
		if n > len(nodes)/2 {
			return true
		}
	}
	return false
}

// dropOne removes the last node of the zone with the most nodes, but never the first node.
func (b *observation) dropOne(nodes []uint64) []uint64 {
	count := b.zones(nodes)
	drop := len(nodes) - 1
	for i := drop; i > 0; i-- {
		if count[b.zone(nodes[i])] > count[b.zone(nodes[drop])] {
			drop = i
		}
	}
	return slices.Delete(slices.Clone(nodes), drop, drop+1)
}

// candidate returns the eligible node whose zone has the fewest of nodes, or 0 if there is none.
// The lowest id breaks ties.
func (b *observation) candidate(nodes []uint64) (best uint64) {
	count := b.zones(nodes)
	for i := range b.s.Nodes {
		n := &b.s.Nodes[i]
		if !b.nodes[n.ID].eligible || slices.Contains(nodes, n.ID) {
			continue
		}
		if best == 0 || count[b.zone(n.ID)] < count[b.zone(best)] {
			best = n.ID
		}
	}
	return best
}

// spread replaces nodes to cover more zones. Each replacement adds a zone, so the loop terminates.
func (b *observation) spread(nodes []uint64) []uint64 {
	for {
		id := b.candidate(nodes)
		if id == 0 || b.zones(nodes)[b.zone(id)] > 0 {
			return nodes
		}
		rest := b.dropOne(nodes)
		if len(rest) == 0 || len(b.zones(rest)) < len(b.zones(nodes)) {
			return nodes
		}
		nodes = append(rest, id)
	}
}
