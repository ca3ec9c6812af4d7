package node

import (
	"cmp"
	"container/heap"
	"slices"

	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/replica"
	"github.com/holdfastdb/holdfast/raft"
)

// group is the state of one Raft group on this node: at most one replica, or the remains of one.
type group struct {
	id raft.GroupID
	// replica is nil if there is none, or not yet.
	replica *replica.Replica
	// newest is the newest replica of the group in the log, 0 if none; it only grows (NODE-5).
	newest raft.ReplicaID
	// beginning is the replica whose first record is being written, 0 if none.
	beginning raft.ReplicaID
	// pendingDestroy is the replica that must be destroyed (destroy.go), 0 if none.
	pendingDestroy raft.ReplicaID
	// erasing is set from the tombstone until the engine's data is deleted.
	erasing bool

	// quiescent is set while the replica is quiescent; it then depends on the nodes in watching
	// (liveness.go).
	quiescent bool
	watching  []env.NodeID

	// counted is the part of the applied bytes that the next flush counts (engine.go).
	counted int

	// bytes is the approximate size of the replica in the engine, 0 if unknown (engine.go).
	bytes uint64

	// confirming is the round that the replica's reads wait for (confirm.go).
	confirming readRound

	// ready is set while the group waits for its part of the turn (NODE-10).
	ready bool
	// deadline is when the replica next needs a Tick; heapAt is its index in the heap.
	deadline env.Instant
	heapAt   int
}

// groups are the groups of a node. The cost of a turn depends on the active groups only: most of
// thousands are idle.
type groups struct {
	// all is ascending.
	all  []*group
	byID map[raft.GroupID]*group
	// last is the one that was looked up last: often it is the next one, too.
	last *group
	// ready are the groups that received an input since their last turn.
	ready, turning []*group
	due            dueHeap
}

func newGroups() groups { return groups{byID: make(map[raft.GroupID]*group)} }

// get returns the group, nil if unknown.
func (gs *groups) get(id raft.GroupID) *group {
	if gs.last == nil || gs.last.id != id {
		gs.last = gs.byID[id]
	}
	return gs.last
}

// add returns the group, and creates it if needed.
func (gs *groups) add(id raft.GroupID) *group {
	if g := gs.byID[id]; g != nil {
		return g
	}
	g := &group{id: id, deadline: env.Never}
	gs.byID[id] = g
	at, _ := slices.BinarySearchFunc(gs.all, id, func(g *group, id raft.GroupID) int { return cmp.Compare(g.id, id) })
	gs.all = slices.Insert(gs.all, at, g)
	g.heapAt = len(gs.due)
	heap.Push(&gs.due, g)
	return g
}

// touch schedules the group for the next turn.
func (gs *groups) touch(g *group) {
	if !g.ready {
		g.ready = true
		gs.ready = append(gs.ready, g)
	}
}

// take returns the groups of this turn. What is touched from now on takes part in the next.
func (gs *groups) take() []*group {
	gs.ready, gs.turning = gs.turning[:0], gs.ready
	for _, g := range gs.turning {
		g.ready = false
	}
	return gs.turning
}

// schedule updates when the group needs a Tick.
func (gs *groups) schedule(g *group) {
	at := env.Never
	if g.replica != nil {
		at = g.replica.Deadline()
	}
	if at != g.deadline {
		g.deadline = at
		heap.Fix(&gs.due, g.heapAt)
	}
}

// postpone removes the group's deadline until its part of the turn sets a new one.
func (gs *groups) postpone(g *group) {
	g.deadline = env.Never
	heap.Fix(&gs.due, g.heapAt)
}

// deadline is the earliest deadline.
func (gs *groups) deadline() env.Instant {
	if len(gs.due) == 0 {
		return env.Never
	}
	return gs.due[0].deadline
}

// dueHeap orders groups by deadline, then by id, so that the order does not depend on history.
type dueHeap []*group

func (h dueHeap) Len() int { return len(h) }

func (h dueHeap) Less(i, j int) bool {
	return cmp.Or(cmp.Compare(h[i].deadline, h[j].deadline), cmp.Compare(h[i].id, h[j].id)) < 0
}

func (h dueHeap) Swap(i, j int) {
	h[i], h[j] = h[j], h[i]
	h[i].heapAt, h[j].heapAt = i, j
}

// Push implements heap.Interface.
func (h *dueHeap) Push(x any) { *h = append(*h, x.(*group)) }

// Pop implements heap.Interface. Groups are never removed.
func (h *dueHeap) Pop() any { panic("node: a group was removed from the heap of deadlines") }
