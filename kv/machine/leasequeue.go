package machine

import (
	"container/heap"
	"math"
	"slices"
)

// leaseQueue is a heap of the leases, ordered by deadline. With it, the cost of advancing the lease
// time depends only on the leases that expire.
type leaseQueue []*queuedLease

// queuedLease is the place of a lease in the leaseQueue.
type queuedLease struct {
	id       uint64
	deadline int64
	at       int
}

// Len implements heap.Interface.
func (q leaseQueue) Len() int { return len(q) }

// Less implements heap.Interface.
func (q leaseQueue) Less(i, j int) bool { return q[i].deadline < q[j].deadline }

// Swap implements heap.Interface.
func (q leaseQueue) Swap(i, j int) {
	q[i], q[j] = q[j], q[i]
	q[i].at, q[j].at = i, j
}

// Push implements heap.Interface.
func (q *leaseQueue) Push(l any) {
	l.(*queuedLease).at = len(*q)
	*q = append(*q, l.(*queuedLease))
}

// Pop implements heap.Interface.
func (q *leaseQueue) Pop() any {
	last := len(*q) - 1
	l := (*q)[last]
	(*q)[last], *q = nil, (*q)[:last]
	return l
}

// set changes the deadline of a lease, and returns its place. l is nil for a new lease.
func (q *leaseQueue) set(l *queuedLease, id uint64, deadline int64) *queuedLease {
	if l == nil {
		l = &queuedLease{id: id, deadline: deadline}
		heap.Push(q, l)
		return l
	}
	l.deadline = deadline
	heap.Fix(q, l.at)
	return l
}

func (q *leaseQueue) remove(l *queuedLease) { heap.Remove(q, l.at) }

// first returns the earliest deadline, or MaxInt64 if there are no leases.
func (q leaseQueue) first() int64 {
	if len(q) == 0 {
		return math.MaxInt64
	}
	return q[0].deadline
}

// due returns, in ascending order, the IDs of the leases whose deadline is at or before clock.
func (q leaseQueue) due(clock int64) []uint64 {
	ids := q.appendDue(nil, 0, clock)
	slices.Sort(ids)
	return ids
}

// appendDue appends the leases that are due in the subtree at a position.
func (q leaseQueue) appendDue(ids []uint64, at int, clock int64) []uint64 {
	if at >= len(q) || q[at].deadline > clock {
		return ids
	}
	ids = q.appendDue(append(ids, q[at].id), 2*at+1, clock)
	return q.appendDue(ids, 2*at+2, clock)
}
