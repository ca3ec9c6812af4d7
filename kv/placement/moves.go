package placement

import (
	"cmp"
	"slices"
)

// moves counts the partitions that are moving, in total and per node (PLACE-4).
type moves struct {
	cfg   *DriverConfig
	count int
	// busy counts for each node the partitions that it receives or sends.
	busy map[uint64]int
}

// takesSlot reports whether the partition counts towards MaxMoves.
func (b *observation) takesSlot(p *Partition) bool {
	switch {
	case p.Group == MetaGroup || b.reached(p):
		return false
	case p.Epoch == 1 && b.leader(p.Group) == nil:
		return false // it is being created: nothing is copied
	}
	// Without a leader nothing is copied, and other moves must not wait for this one. But a new
	// driver may simply not know the leader yet.
	return !b.leaderless(p.Group)
}

// stuck reports whether the partition cannot reach its target at the moment: a node that should get
// a replica is silent, dead or removed, or has an obstacle.
func (b *observation) stuck(p *Partition) bool {
	v := b.leader(p.Group)
	return v != nil && slices.ContainsFunc(without(p.Replicas, b.voters(v, p)), func(id uint64) bool {
		return !b.nodes[id].receives()
	})
}

// currentMoves counts the moves in progress. A stuck move takes a slot but does not count against
// its nodes, or two stuck moves could wait for each other's nodes forever (mutant SHARD-18).
func (b *observation) currentMoves() *moves {
	m := &moves{cfg: &b.d.cfg, busy: make(map[uint64]int)}
	for i := range b.s.Partitions {
		if p := &b.s.Partitions[i]; b.takesSlot(p) {
			m.count++
			if !b.stuck(p) {
				m.add(b.participants(p, p.Replicas), 1)
			}
		}
	}
	return m
}

// participants returns the nodes that take part in a move to the given nodes: the leader, and the
// nodes that have no voter yet.
func (b *observation) participants(p *Partition, nodes []uint64) []uint64 {
	v := b.leader(p.Group)
	if v == nil {
		return nil
	}
	all := without(nodes, b.voters(v, p))
	if len(all) > 0 && !slices.Contains(all, v.node) {
		all = append(all, v.node)
	}
	return all
}

func (m *moves) add(nodes []uint64, n int) {
	for _, id := range nodes {
		m.busy[id] += n
	}
}

func (m *moves) free(node uint64) bool { return m.busy[node] < m.cfg.MaxMovesPerNode }

// task is a group that needs a new target.
type task struct {
	p    *Partition
	goal []uint64
	why  urgency
}

// tasks returns the groups that need a new target now, the most urgent first.
func (b *observation) tasks() (tasks []task) {
	for i := range b.s.Partitions {
		p := &b.s.Partitions[i]
		goal := b.d.goalOf(b, p)
		if why := b.classify(p, goal); why != idle {
			tasks = append(tasks, task{p, goal, why})
		}
	}
	slices.SortStableFunc(tasks, func(x, y task) int {
		return cmp.Or(-compareBool(x.p.Group == MetaGroup, y.p.Group == MetaGroup), cmp.Compare(x.why, y.why))
	})
	return tasks
}

func compareBool(a, b bool) int {
	switch {
	case a == b:
		return 0
	case a:
		return 1
	}
	return -1
}

// retarget returns a transaction that changes the targets of groups.
func (d *Driver) retarget(b *observation) Txn {
	t := b.s.change(b.s.Cluster)
	m := b.currentMoves()
	for _, x := range b.tasks() {
		if t.full() {
			break
		}
		if nodes := m.start(b, x); nodes != nil {
			b.expectCopies(x.p, without(nodes, x.p.Replicas))
			c := planner{b: b, p: x.p}
			t.putPartition(x.p.with(nodes), c.note(nodes, x.why))
		}
	}
	if len(t.Notes) == 0 {
		return Txn{}
	}
	return *t
}

// start chooses the next target of a group and counts the move. It returns nil if the group has to
// wait.
func (m *moves) start(b *observation, x task) []uint64 {
	v := b.leader(x.p.Group)
	c := planner{b: b, p: x.p, goal: x.goal, voters: b.voters(v, x.p), absent: b.absent(v, x.p), view: v}
	c.free = func(id uint64) bool {
		return x.p.Group == MetaGroup || slices.Contains(c.voters, id) || m.free(id)
	}
	if x.p.Group == MetaGroup {
		return c.next()
	}
	held := b.takesSlot(x.p)
	var before []uint64
	if held && !b.stuck(x.p) {
		before = b.participants(x.p, x.p.Replicas)
	}
	if !held && m.count >= m.cfg.MaxMoves {
		return nil
	}
	m.add(before, -1)
	nodes := c.next()
	work := b.participants(x.p, nodes)
	if nodes == nil || len(work) > 0 && !m.free(v.node) {
		m.add(before, 1)
		return nil
	}
	m.add(work, 1)
	if !held {
		m.count++
	}
	return nodes
}

// orElse returns a, or b if a is nil.
func orElse(a, b []uint64) []uint64 {
	if a != nil {
		return a
	}
	return b
}
