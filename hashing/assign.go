package hashing

import (
	"fmt"
	"slices"
)

// assign chooses the nodes of each partition by a min-cost flow of replicas, and counts the
// replicas that must be copied.
//
//	source -> node -> (zone of partition) -> partition -> sink
//
// Lower bounds are met without special treatment: a node gets its lower bound directly from the
// source, and the rest through one vertex, extra, whose capacity is the number of replicas beyond
// all lower bounds. A flow that places all replicas uses every arc of the source and of the sink.
// The lower bounds of zones work the same way at the sink.
//
// Such a flow exists: giving each partition the fraction share/Partitions of every node is within
// the bounds, and where a fractional flow exists, an integral one does.
//
// For each partition, the result lists the nodes that already have it, in their current order, and
// then the new nodes in the order of the walk.
func (t *task) assign() (members [][]int, moves int) {
	const source, sink, extra, node = 0, 1, 2, 3
	parts, n := t.cfg.Partitions, len(t.nodes)
	partition := node + n
	seat := func(i, _ int) int { return partition + i } // the arc target for a node's replica
	vertices, zoned := partition+parts, len(t.zones) < n
	if zoned { // else each zone is one node, which has at most one replica of a partition
		perZone := vertices
		seat = func(i, of int) int { return perZone + i*len(t.zones) + t.zoneOf[of] }
		vertices += parts * len(t.zones)
	}

	net := newNetwork(vertices, 2*n+1+parts*(n+1+2*len(t.zones)))
	beyond, perPartition := parts*t.replicas, t.replicas
	for i, s := range t.shares {
		net.add(source, node+i, s.low, 0)
		net.add(extra, node+i, s.high-s.low, 0)
		beyond -= s.low
	}
	net.add(source, extra, beyond, 0)
	first := len(net.arcs)
	candidates := t.candidates()
	for k, i := range candidates {
		of := k / parts
		net.add(node+of, seat(int(i), of), 1, t.cost(int(i), of))
	}
	if zoned {
		for z, zone := range t.zones {
			for i := range parts {
				v := seat(i, zone.nodes[0])
				net.add(v, sink, zone.low, 0)
				net.add(v, partition+i, zone.high-zone.low, 0)
			}
			perPartition -= t.zones[z].low
		}
	}
	for i := range parts {
		net.add(partition+i, sink, perPartition, 0)
	}

	size, _ := net.solve(source, sink)
	if size != parts*t.replicas {
		panic(fmt.Sprintf("hashing: RING-4: only %d of %d replicas could be placed", size, parts*t.replicas))
	}
	chosen := make([]bool, parts*n)
	for k, i := range candidates {
		chosen[int(i)*n+k/parts] = net.full(first + 2*k)
	}
	return t.list(chosen)
}

// cost is what a replica of the partition with index i costs on a node. With P partitions and R
// replicas, a placement with m moves that keeps l leaders costs m(P+2) + PR-m-l = m(P+1) + PR-l.
// Since l is at most P, one move fewer outweighs all leaders.
func (t *task) cost(i, of int) int {
	switch {
	case t.leading[i] == of:
		return 0
	case slices.Contains(t.held[i], of):
		return 1
	default:
		return t.cfg.Partitions + 2
	}
}

// candidates returns the partitions for each node, one node after the other, in order of
// preference: first those that meet the node early on their walks.
func (t *task) candidates() []int32 {
	n, parts := len(t.nodes), t.cfg.Partitions
	out := make([]int32, n*parts)
	next := make([]int, n)
	for rank := range n {
		for i := range parts {
			of := t.walks[i*n+rank]
			out[int(of)*parts+next[of]] = int32(i)
			next[of]++
		}
	}
	return out
}

// list orders the chosen nodes of each partition, and counts the new ones.
func (t *task) list(chosen []bool) (members [][]int, moves int) {
	n := len(t.nodes)
	members = make([][]int, t.cfg.Partitions)
	for i := range members {
		list := make([]int, 0, t.replicas)
		for _, of := range t.held[i] {
			if chosen[i*n+of] {
				list = append(list, of)
			}
		}
		for _, of := range t.walk(i) {
			if chosen[i*n+int(of)] && !slices.Contains(list, int(of)) {
				list = append(list, int(of))
				moves++
			}
		}
		members[i] = list
	}
	return members, moves
}

// lead chooses the leader of each partition among its nodes, by a flow as in assign, in which a
// change of leader costs 1. A node's share of leaders is proportional to its weight, rounded down
// or up. If the placement does not permit that, some nodes lead one partition more or fewer, which
// costs more than all leader changes together. A larger deviation is never needed (see RING-6).
func (t *task) lead(members [][]int) []int {
	const source, sink, extra, node = 0, 1, 2, 3
	parts, n := t.cfg.Partitions, len(t.nodes)
	partition := node + n
	penalty := parts + 1

	net := newNetwork(partition+parts, 4*n+1+parts*(t.replicas+1))
	sum, beyond := 0, parts
	for _, of := range t.nodes {
		sum += int(of.Weight)
	}
	for i, of := range t.nodes {
		share := level{parts, sum}.share(int(of.Weight), parts)
		least := max(0, share.low-1)
		net.add(source, node+i, least, 0)
		net.add(extra, node+i, share.low-least, 0)
		net.add(extra, node+i, share.high-share.low, penalty)
		net.add(extra, node+i, 1, 2*penalty)
		beyond -= least
	}
	net.add(source, extra, beyond, 0)
	arcs := make([][]int, parts) // by partition and index in members
	for i := range arcs {
		arcs[i] = make([]int, t.replicas)
	}
	for k, i := range t.candidates() {
		of := k / parts
		place := slices.Index(members[i], of)
		if place < 0 {
			continue
		}
		cost := 1
		if t.leading[i] == of {
			cost = 0
		}
		arcs[i][place] = net.add(node+of, partition+int(i), 1, cost)
	}
	for i := range parts {
		net.add(partition+i, sink, 1, 0)
	}

	if size, _ := net.solve(source, sink); size != parts {
		panic(fmt.Sprintf("hashing: RING-6: only %d of %d partitions could be led", size, parts))
	}
	leaders := make([]int, parts)
	for i, list := range members {
		leaders[i] = list[slices.IndexFunc(arcs[i], net.full)]
	}
	return leaders
}
