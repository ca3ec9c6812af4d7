package placement

import (
	"slices"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/hashing"
	"github.com/holdfastdb/holdfast/raft"
)

// places returns the targets of all partitions.
func (w *simWorld) places() (rows hashing.Placement) {
	s := w.state()
	for i := range s.Partitions {
		if p := &s.Partitions[i]; p.Group != MetaGroup {
			rows = append(rows, p.Replicas)
		}
	}
	return rows
}

// held counts the partitions whose target has the node.
func (w *simWorld) held(id uint64) (n int) {
	for _, row := range w.places() {
		n += count(slices.Contains(row, id))
	}
	return n
}

// requireRest lets the cluster come to rest, and checks everything that must hold then.
func (w *simWorld) requireRest() {
	w.rest()
	s := w.state()
	require.Len(w.t, s.Partitions, s.Cluster.Partitions+1, "a partition was not created")
	w.requireGoal(s)
	for i := range s.Partitions {
		w.requireReached(s, &s.Partitions[i])
	}
	w.requireNoOrphans()
	w.requireMeta(s)
}

// requireGoal compares the table with the placement of hashing, and checks the balance, of leaders
// only where all nodes lead.
func (w *simWorld) requireGoal(s *State) {
	ring := w.ring()
	goal, err := hashing.Place(s.Cluster.hashing(), ring, w.places())
	require.NoError(w.t, err)
	held, led := map[uint64]int{}, map[uint64]int{}
	for i, row := range w.places() {
		w.requireRow(s, row, goal[i])
		for _, id := range row {
			held[id]++
		}
		led[row[0]]++
	}
	alike := !slices.ContainsFunc(ring, func(n hashing.Node) bool { return n.Zone != "" || n.Weight != ring[0].Weight })
	if alike && !w.deadNodes(s) {
		requireBalanced(w.t, ring, held)
		if w.driver.leaders.spread {
			requireBalanced(w.t, ring, led)
		}
	}
}

// deadNodes reports whether a node in use is down.
func (w *simWorld) deadNodes(s *State) bool {
	return slices.ContainsFunc(s.Nodes, func(n Node) bool { return n.State == Up && !w.nodes[n.ID].up })
}

// requireRow compares a target with the goal. Only where too few nodes are up it has others, too:
// draining nodes and dead voters (keep).
func (w *simWorld) requireRow(s *State, row, goal []uint64) {
	var drained, dead []uint64
	for _, id := range without(row, goal) {
		if n := s.Node(id); !w.nodes[id].up {
			dead = append(dead, id)
		} else if n.State == Draining {
			drained = append(drained, id)
		}
	}
	require.ElementsMatch(w.t, goal, without(without(row, drained), dead), "%v", row)
	if len(drained)+len(dead) == 0 {
		require.Equal(w.t, w.driver.leaders.led(goal)[0], row[0], "%v has another preferred leader than %v", row, goal)
		return
	}
	require.LessOrEqual(w.t, len(row), s.Cluster.Replicas, "%v has replicas that have another place: %v", row, goal)
	live := len(row) - len(dead)
	require.True(w.t, len(dead) == 0 || len(row) <= leastKept || live%2 == 0 && len(dead) == 1, "%v: a dead node raises the majority of %v", row, goal)
}

func requireBalanced(t require.TestingT, ring []hashing.Node, count map[uint64]int) {
	least, most := count[ring[0].ID], count[ring[0].ID]
	for _, n := range ring {
		least, most = min(least, count[n.ID]), max(most, count[n.ID])
	}
	require.LessOrEqual(t, most-least, 1, "%v", count)
}

// requireReached checks that a group has reached its target, in the present stores, with the
// preferred leader.
func (w *simWorld) requireReached(s *State, p *Partition) {
	g := w.groups[p.Group]
	c := g.config()
	require.True(w.t, g.settled() && c.Epoch == p.Epoch, "group %d: %v, target %v", p.Group, c, p)
	require.ElementsMatch(w.t, p.Replicas, voterNodes(c))
	require.Len(w.t, c.Members, len(p.Replicas))
	_, wants := s.Target(p.Group)
	for _, x := range wants {
		m, ok := c.OnNode(x.Node)
		require.True(w.t, ok)
		require.True(w.t, m.Store == x.Store || m.Store == 0 && !x.Replaced)
		require.True(w.t, g.intact(m.ID), "replica %d of group %d does not exist", m.ID, p.Group)
	}
	if w.nodes[p.Replicas[0]].up {
		require.Equal(w.t, p.Replicas[0], raft.ReplicaID(g.leader).Node(), "group %d", p.Group)
	}
}

// requireNoOrphans checks that running nodes have no other replicas, except learners whose ids may
// still be assigned (PLACE-10).
func (w *simWorld) requireNoOrphans() {
	for _, id := range w.ids() {
		n := w.nodes[id]
		if !n.up {
			continue
		}
		for group, r := range n.disk.replicas {
			c := w.groups[group].config()
			_, member := c.Member(r.id)
			require.True(w.t, member || raft.ReplicaID(r.id).Generation() > c.Generation, "node %d still has replica %d of group %d", id, r.id, group)
		}
	}
}

// requireMeta checks the size of the metadata group, and its zones.
func (w *simWorld) requireMeta(s *State) {
	_, up := s.inService()
	p := s.Partition(MetaGroup)
	live, zones, all := len(w.ring()), map[zone]bool{}, map[zone]bool{}
	want := MetaVoters(up)
	b := w.driver.observe(w.now, s)
	for _, n := range w.ring() {
		all[b.zone(n.ID)] = true
	}
	alive := 0
	for _, id := range p.Replicas {
		if w.nodes[id].up {
			alive++
			zones[b.zone(id)] = true
		}
	}
	require.True(w.t, len(p.Replicas)%2 == 1 || len(p.Replicas) == 2, "%v", p.Replicas)
	require.LessOrEqual(w.t, len(p.Replicas), max(want, leastKept))
	switch {
	case up < leastKept: // those that are in it stay, also where they are drained
		require.GreaterOrEqual(w.t, alive, min(live, 1))
	case live >= want:
		require.Equal(w.t, want, alive)
		require.Equal(w.t, min(want, len(all)), len(zones), "zones of %v", p.Replicas)
	default:
		require.GreaterOrEqual(w.t, alive, min(live, want)-1)
	}
}
