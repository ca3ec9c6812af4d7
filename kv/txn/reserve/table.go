package reserve

import (
	"slices"
	"time"

	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/limit"
	"github.com/holdfastdb/holdfast/raft"
)

// Ticket describes a reservation. Only the ticket of its first claim counts.
type Ticket struct {
	// ID is not 0.
	ID uint64
	// Since is when the transaction began, on the wall clock of its client. It only decides which
	// reservation wins a deadlock.
	Since int64
	// Hold is how long the reservation wants to keep its keys.
	Hold time.Duration
	// QuorumRoundTrip is measured by the leader, and allows a longer Hold on slow links.
	QuorumRoundTrip time.Duration
}

// Table holds the reservations of one node, and the writes that they wait for or delay.
type Table struct {
	limits Limits
	// alone reports whether the node leads all partitions.
	alone      func() bool
	partitions map[raft.GroupID]*partition
	byID       map[uint64]*reservation
	// holders are the reservations with granted claims, and queue those with pending claims. queue
	// and delayed are in the order of arrival.
	holders, queue []*reservation
	delayed        []*delayedWrite
	arrivals       uint64
	debts          debts

	claims, claimBytes, delayedBytes int

	// changed is set if a waiter may be able to proceed. next is when one may be at the latest.
	changed   bool
	next      env.Instant
	lastTurn  env.Instant
	callbacks []func()
	// marked lists the partitions whose wanted index is in use.
	marked []*partition
}

// partition is the table's state for one partition.
type partition struct {
	// held has the granted claims. wanted has the keys that earlier waiters insist on, and is only
	// filled during Table.grant.
	held, wanted index
	inFlight     *Write
	// claims counts the pending and granted claims.
	claims int
}

// waiting is the position of a reservation or a write among all waiters.
type waiting struct {
	arrival uint64
	since   env.Instant
}

// reservation is what one attempt of a transaction has claimed on this node.
type reservation struct {
	Ticket
	pending, granted []*claim
	// waiting is valid while there are pending claims, and grantedAt while there are granted ones.
	waiting
	grantedAt env.Instant
	// commitDelayed is set once a write of the transaction has had to wait for another reservation.
	commitDelayed bool

	// shared is Span.Shared of the first claim.
	shared bool
	// wrote is set once the transaction has tried to write on this node.
	wrote bool
}

func (r *reservation) olderThan(o *reservation) bool {
	return r.Since < o.Since || r.Since == o.Since && r.ID < o.ID
}

type claim struct {
	Span
	owner     *reservation
	partition *partition
	// ready is nil once the claim has been reported.
	ready func()
	// writes counts the writes in flight that a granted claim waits for.
	writes int
}

func (c *claim) reported() bool { return c.ready == nil }

// New returns an empty table. alone reports whether the node leads all partitions, in which case
// the table sees every deadlock and can grant reservations out of order without causing one.
func New(limits Limits, alone func() bool) *Table {
	return &Table{
		limits: limits, alone: alone, partitions: map[raft.GroupID]*partition{}, byID: map[uint64]*reservation{}, next: env.Never,
	}
}

func (t *Table) partition(g raft.GroupID) *partition {
	p := t.partitions[g]
	if p == nil {
		p = &partition{}
		t.partitions[g] = p
	}
	return p
}

func (t *Table) arrive(now env.Instant) waiting {
	t.arrivals++
	t.changed = true
	return waiting{t.arrivals, now}
}

// Reserve adds a claim to a reservation, or returns false if the table is full. Turn calls ready
// when the claim is granted (RES-2), or when the table gives up on it.
func (t *Table) Reserve(now env.Instant, ticket Ticket, span Span, ready func()) bool {
	if t.limits.Observer.If(limit.ReservationClaims, t.claims >= t.limits.Claims || t.claimBytes+span.size() > t.limits.Bytes) {
		return false
	}
	r := t.byID[ticket.ID]
	if r == nil {
		r = &reservation{Ticket: ticket, shared: span.Shared}
		r.Hold = min(r.Hold, t.limits.LongestHold(r.QuorumRoundTrip))
		t.byID[r.ID] = r
	}
	r.wrote = r.wrote || span.Deleted
	if len(r.pending) == 0 {
		r.waiting = t.arrive(now)
		t.queue = append(t.queue, r)
	}
	c := &claim{Span: span, owner: r, partition: t.partition(span.Group), ready: ready}
	r.pending = append(r.pending, c)
	t.count(c, 1)
	return true
}

func (t *Table) count(c *claim, n int) {
	t.claims += n
	t.claimBytes += n * c.size()
	c.partition.claims += n
}

// Idle reports whether there are no reservations.
func (t *Table) Idle() bool { return t.claims == 0 }

// Contended reports whether a reservation other than id holds the key in order to write.
func (t *Table) Contended(g raft.GroupID, key []byte, id uint64) bool {
	r := t.partition(g).held.ownerOf(key, t.byID[id])
	return r != nil && !r.granted[0].Shared
}

// Release ends a reservation, including its pending claims. It ignores an unknown ID.
func (t *Table) Release(id uint64) {
	r := t.byID[id]
	if r == nil {
		return
	}
	if len(r.pending) > 0 {
		t.queue = remove(t.queue, r)
		t.dropPending(r)
	}
	t.revoke(r)
}

// Abandon ends all reservations with a claim in a partition, which the node no longer leads.
func (t *Table) Abandon(g raft.GroupID) {
	p := t.partitions[g]
	if p == nil || p.claims == 0 {
		return
	}
	inPartition := func(c *claim) bool { return c.partition == p }
	for _, r := range slices.Concat(t.holders, t.queue) {
		if slices.ContainsFunc(r.granted, inPartition) || slices.ContainsFunc(r.pending, inPartition) {
			t.Release(r.ID)
		}
	}
}

// Stop ends all reservations, and calls all callbacks that are outstanding.
func (t *Table) Stop() {
	for _, r := range slices.Concat(t.holders, t.queue) {
		t.Release(r.ID)
	}
	for _, w := range t.delayed {
		t.resume(w)
	}
	t.delayed = nil
	t.callBack()
}

func remove(list []*reservation, r *reservation) []*reservation {
	at := slices.Index(list, r)
	return slices.Delete(list, at, at+1)
}

// dropPending gives up on the pending claims of a reservation. The caller removes it from the
// queue.
func (t *Table) dropPending(r *reservation) {
	for _, c := range r.pending {
		t.count(c, -1)
		t.report(c)
	}
	r.pending, t.changed = nil, true
	if len(r.granted) == 0 {
		delete(t.byID, r.ID)
	}
}

// revoke takes the granted claims from a reservation. Its pending claims keep waiting.
func (t *Table) revoke(r *reservation) {
	if len(r.granted) == 0 {
		return
	}
	for _, c := range r.granted {
		c.partition.held.remove(c)
		t.count(c, -1)
		t.report(c)
	}
	t.debts.end(r)
	r.granted, t.holders, t.changed = nil, remove(t.holders, r), true
	if len(r.pending) == 0 {
		delete(t.byID, r.ID)
	}
}

// report schedules the callback of a claim, unless that has been done before (RES-6).
func (t *Table) report(c *claim) {
	if !c.reported() {
		t.callbacks = append(t.callbacks, c.ready)
		c.ready = nil
	}
}

func (t *Table) callBack() {
	for len(t.callbacks) > 0 {
		callbacks := t.callbacks
		t.callbacks = nil
		for _, f := range callbacks {
			f()
		}
	}
}
