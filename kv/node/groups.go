package node

import (
	"cmp"
	"container/heap"
	"iter"
	"slices"

	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/replica"
	"github.com/holdfastdb/holdfast/raft"
)

// group is the state of one Raft group on this node: at most one replica, or the remains of one.
// Parts of the node that visit a group in each of its turns keep their state here, to save a
// lookup.
type group struct {
	id raft.GroupID
	// replica is nil if the node has no replica of the group at the moment.
	replica *replica.Replica

	// These fields belong to lifecycle.

	// newest is the group's newest replica in the log, or 0. It only grows (NODE-5).
	newest raft.ReplicaID
	// starting is the replica whose first record is being written, or 0.
	starting raft.ReplicaID
	// pendingDestroy is the replica that must be destroyed, or 0.
	pendingDestroy raft.ReplicaID
	// deleting is set from the write of the tombstone until the engine's data is deleted.
	deleting bool

	// These fields belong to liveness. A quiescent replica depends on the nodes in dependsOn.
	quiescent bool
	dependsOn []env.NodeID

	// countedBytes is how many of the replica's applied bytes sharedFlush has counted.
	countedBytes int

	// term is the replica's term after its last turn.
	term uint64

	// confirming is the round that the replica's reads wait for. It belongs to leaderChecks.
	confirming readRound

	// ready is set while the group waits for its turn (NODE-10).
	ready bool
	// deadline is when the replica needs its next Tick, and heapIndex is its position in
	// groups.due.
	deadline  env.Instant
	heapIndex int
}

// groups holds the groups of a node, and schedules their turns. A node may have thousands of
// groups, most of them idle, so the cost of a turn depends only on the active ones (NODE-10).
type groups struct {
	// only is TheGroup in an unsharded cluster, and 0 in a sharded one.
	only raft.GroupID
	// all is sorted by ID.
	all  []*group
	byID map[raft.GroupID]*group
	// last caches the latest lookup, because the next one is often for the same group.
	last *group
	// ready holds the groups that have received an input since their last turn. turning holds the
	// groups of the current or latest turn.
	ready, turning []*group
	due            deadlineHeap
}

func newGroups(only raft.GroupID) groups {
	return groups{only: only, byID: make(map[raft.GroupID]*group)}
}

// get returns a group, or nil if it is unknown.
func (gs *groups) get(id raft.GroupID) *group {
	if gs.last == nil || gs.last.id != id {
		gs.last = gs.byID[id]
	}
	return gs.last
}

// add returns a group, and creates it if necessary.
func (gs *groups) add(id raft.GroupID) *group {
	if g := gs.byID[id]; g != nil {
		return g
	}
	g := &group{id: id, deadline: env.Never}
	gs.byID[id] = g
	at, _ := slices.BinarySearchFunc(gs.all, id, func(g *group, id raft.GroupID) int { return cmp.Compare(g.id, id) })
	gs.all = slices.Insert(gs.all, at, g)
	g.heapIndex = len(gs.due)
	heap.Push(&gs.due, g)
	return g
}

// Replica returns the replica of a group, or nil. In an unsharded cluster, group 0 stands for
// TheGroup.
func (gs *groups) Replica(id raft.GroupID) *replica.Replica {
	if id == 0 {
		id = gs.only
	}
	if g := gs.get(id); g != nil {
		return g.replica
	}
	return nil
}

// All yields the replicas in ascending order of their groups.
func (gs *groups) All() iter.Seq[*replica.Replica] {
	return func(yield func(*replica.Replica) bool) {
		for _, g := range gs.all {
			if g.replica != nil && !yield(g.replica) {
				return
			}
		}
	}
}

// everHadReplica reports whether the log has a record of any replica.
func (gs *groups) everHadReplica() bool {
	return slices.ContainsFunc(gs.all, func(g *group) bool { return g.newest != 0 })
}

// Use schedules a replica for the next turn and returns it. Every input to a replica must go
// through Use (NODE-10).
func (gs *groups) Use(r *replica.Replica) *replica.Replica {
	gs.touch(gs.get(r.Group()))
	return r
}

// touch schedules a group for the next turn.
func (gs *groups) touch(g *group) {
	if !g.ready {
		g.ready = true
		gs.ready = append(gs.ready, g)
	}
}

// touchOnlyGroup lets the group of a node that has just one take part in every turn.
func (gs *groups) touchOnlyGroup(env.Instant) env.Instant {
	if len(gs.all) == 1 {
		gs.touch(gs.all[0])
	}
	return env.Never
}

// beginTurn returns the groups of this turn. Groups that are touched from now on take part in the
// next turn.
func (gs *groups) beginTurn() []*group {
	gs.ready, gs.turning = gs.turning[:0], gs.ready
	for _, g := range gs.turning {
		g.ready = false
	}
	return gs.turning
}

// updateDeadline records when a group needs its next Tick.
func (gs *groups) updateDeadline(g *group) {
	at := env.Never
	if g.replica != nil {
		at = g.replica.Deadline()
	}
	if at != g.deadline {
		g.deadline = at
		heap.Fix(&gs.due, g.heapIndex)
	}
}

// clearDeadline removes a group's deadline until its turn sets a new one.
func (gs *groups) clearDeadline(g *group) {
	g.deadline = env.Never
	heap.Fix(&gs.due, g.heapIndex)
}

// deadline returns the earliest deadline of any group.
func (gs *groups) deadline() env.Instant {
	if len(gs.due) == 0 {
		return env.Never
	}
	return gs.due[0].deadline
}

// stop stops all replicas.
func (gs *groups) stop() {
	for r := range gs.All() {
		r.Stop()
	}
}

// deadlineHeap orders groups by deadline. Ties are broken by ID, so that the order does not depend
// on the history of the heap.
type deadlineHeap []*group

func (h deadlineHeap) Len() int { return len(h) }

func (h deadlineHeap) Less(i, j int) bool {
	return cmp.Or(cmp.Compare(h[i].deadline, h[j].deadline), cmp.Compare(h[i].id, h[j].id)) < 0
}

func (h deadlineHeap) Swap(i, j int) {
	h[i], h[j] = h[j], h[i]
	h[i].heapIndex, h[j].heapIndex = i, j
}

// Push implements heap.Interface.
func (h *deadlineHeap) Push(x any) { *h = append(*h, x.(*group)) }

// Pop implements heap.Interface. Groups are never removed.
func (h *deadlineHeap) Pop() any { panic("node: a group was removed from the heap of deadlines") }
