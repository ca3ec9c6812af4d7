package hashing

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"github.com/holdfastdb/holdfast/internal/property"
)

// ledBy counts the partitions that each node leads.
func ledBy(p Placement) map[uint64]int {
	led := make(map[uint64]int)
	for _, list := range p {
		led[list[0]]++
	}
	return led
}

// Goal: RING-6, leaders are shared by weight even where all nodes have all partitions.
func TestWeightDecidesWhoLeadsWhereAllHoldAll(t *testing.T) {
	nodes := alike(3)
	nodes[1].Weight = 2 * DefaultWeight
	p := mustPlace(t, Config{Partitions: 16, Replicas: 3}, nodes, nil)
	require.Equal(t, map[uint64]int{1: 4, 2: 8, 3: 4}, ledBy(p))
}

// Goal: RING-7, only as many leaders change as shares require. Method: a node joins, and leaves
// again.
func TestLeadersChangeOnlyWhereTheyMust(t *testing.T) {
	cfg := Config{Seed: 1, Partitions: 120, Replicas: 3}
	changes := func(a, b Placement) (n int) {
		for i := range a {
			if a[i][0] != b[i][0] {
				n++
			}
		}
		return n
	}
	five := mustPlace(t, cfg, alike(5), nil)
	six := mustPlace(t, cfg, alike(6), five)
	require.Equal(t, 20, changes(five, six), "what the new node is to lead: 120/6")
	again := mustPlace(t, cfg, alike(5), six)
	require.Equal(t, 20, changes(six, again), "what the old node led")
	for i := range five {
		if five[i][0] != six[i][0] {
			require.Equal(t, uint64(6), six[i][0])
			require.Contains(t, six[i], five[i][0], "leaders keep their replicas, if as few moves do")
		}
	}
}

// lopsided is a valid placement that permits no fair share of leaders. Zone a has twelve nodes with
// one or two of 18 partitions each, zone b four with four or five. Nodes 1 to 4 and 13 have only
// the first four partitions, but each should lead one.
func lopsided() (Config, []Node, Placement) {
	nodes := alike(16)
	for i := range nodes {
		nodes[i].Zone, nodes[i].Weight = "a", 2
		if i >= 12 {
			nodes[i].Zone, nodes[i].Weight = "b", 3
		}
	}
	a := []uint64{1, 2, 3, 4, 7, 7, 8, 8, 5, 9, 9, 10, 10, 6, 11, 11, 12, 12}
	b := slices.Concat(slices.Repeat([]uint64{13, 14}, 4), slices.Repeat([]uint64{15, 16}, 5))
	slices.Sort(b)
	var current Placement
	for i := range a {
		current = append(current, []uint64{a[i], b[i]})
	}
	return Config{Partitions: 18, Replicas: 2}, nodes, current
}

// Goal: RING-6, where the replicas do not permit fair shares of leaders, as few nodes as possible
// are off by one.
func TestLeadersAreOneOffWhereReplicasPermitNoBetter(t *testing.T) {
	cfg, nodes, current := lopsided()
	p := mustPlace(t, cfg, nodes, current)
	require.Zero(t, Moves(current, p))
	led := ledBy(p)
	off := 0
	for i, s := range leadShares(cfg, nodes) {
		n := led[nodes[i].ID]
		require.True(t, s.low-1 <= n && n <= s.high+1)
		if n < s.low || n > s.high {
			off++
		}
	}
	require.Equal(t, 1, off)
}

// Goal: RING-6 and RING-7, no choice of leaders is better. Method: tiny clusters, against every
// choice.
func TestNoChoiceOfLeadersIsBetter(t *testing.T) {
	property.Check(t, func(t *rapid.T) {
		cfg := Config{Partitions: rapid.IntRange(1, 5).Draw(t, "partitions"), Replicas: rapid.IntRange(1, 3).Draw(t, "replicas"), VirtualNodes: 2}
		nodes := drawNodes(t, rapid.IntRange(1, 6).Draw(t, "nodes"))
		from := drawPlacement(t, cfg.Partitions, 6)
		to := mustPlace(t, cfg, nodes, from)
		shares := leadShares(cfg, nodes)

		cost := func(choice []uint64) [2]int { // nodes off their share by one, then changes
			led, c := make(map[uint64]int), [2]int{}
			for p, id := range choice {
				led[id]++
				if !leads(from, p, id) {
					c[1]++
				}
			}
			for i, s := range shares {
				off := max(s.low-led[nodes[i].ID], led[nodes[i].ID]-s.high, 0)
				if off > 1 {
					return [2]int{len(nodes) + 1}
				}
				c[0] += off
			}
			return c
		}
		var chosen, choice []uint64
		for _, list := range to {
			chosen = append(chosen, list[0])
		}
		best := cost(chosen)
		require.LessOrEqual(t, best[0], len(nodes))
		var try func(p int)
		try = func(p int) {
			if p == cfg.Partitions {
				c := cost(choice)
				require.LessOrEqual(t, slices.Compare(best[:], c[:]), 0, "%v is better than %v", choice, to)
				return
			}
			for _, id := range to[p] {
				choice = append(choice, id)
				try(p + 1)
				choice = choice[:p]
			}
		}
		try(0)
	})
}
