package core

import (
	"slices"
	"time"

	"github.com/holdfastdb/holdfast/kv/env"
)

// LeaseSpec configures a Lease.
type LeaseSpec struct {
	// ID is a random number whose highest bit is set.
	ID uint64
	// TTL is how long the cluster keeps the lease after a renewal.
	TTL time.Duration
	// MaxClockDrift is the maximum rate error of the client's clock and of any node's clock, in
	// parts per million.
	MaxClockDrift int
}

// Lease is the state machine that keeps a key lease alive (CORE-23). It returns operations to
// submit to a Core, and consumes their results. Like Core, it is single-threaded and deterministic.
//
// A lease has a part in each partition that holds one of its keys. The parts are renewed
// independently, but the whole lease ends as soon as one part does.
type Lease struct {
	spec LeaseSpec
	// term is how long a renewal is valid on the client's clock: the TTL minus the allowance for
	// clock drift.
	term time.Duration
	// parts are in the order of their creation.
	parts []*leasePart
	ended bool
}

// leasePart is the part of a lease in a partition.
type leasePart struct {
	partition uint64
	// key is any key in the partition. It routes the renewals.
	key []byte
	// renewed is when the latest successful renewal was sent.
	renewed env.Instant
	// next is when the next renewal is due. busy is set while one is in progress.
	next env.Instant
	busy bool
}

// leaseCall is the tag of an operation of a lease.
type leaseCall struct {
	sent env.Instant
	// part is nil for an operation from Store, which may create a part with key.
	part *leasePart
	key  []byte
	// partitions had a part when Store was called.
	partitions []uint64
}

const (
	// renewals is the number of renewals per term. leaseRetries is the number of retries that fit
	// between two renewals.
	renewals, leaseRetries = 3, 10
	million                = 1_000_000
)

// NewLease returns a new lease. The cluster learns about it from the first operation that Store
// returns.
func NewLease(spec LeaseSpec) *Lease {
	// Even if the client's clock is slow and a node's clock is fast, the term must end before the
	// node has counted a whole TTL.
	term := spec.TTL / time.Duration(million+spec.MaxClockDrift) * time.Duration(million-spec.MaxClockDrift)
	return &Lease{spec: spec, term: term}
}

// Ended reports whether the lease has ended or may have ended. Once it returns true, it always
// does.
func (l *Lease) Ended(now env.Instant) bool {
	l.ended = l.ended || now >= l.end()
	return l.ended
}

// end returns the earliest time at which a part may expire.
func (l *Lease) end() env.Instant {
	end := env.Never
	for _, p := range l.parts {
		end = min(end, p.renewed.Add(l.term))
	}
	return end
}

// Deadline returns the latest time at which Ops must be called again.
func (l *Lease) Deadline() env.Instant {
	at := l.end()
	for _, p := range l.parts {
		if !p.busy {
			at = min(at, p.next)
		}
	}
	return at
}

// Store returns an operation that executes item, which must store a value, and attaches its key to
// the lease. The item's result is Result.Items[1].
func (l *Lease) Store(now env.Instant, item Item) Op {
	item.Lease = l.spec.ID
	begin := Item{Kind: BeginLease, Key: item.Key, Lease: l.spec.ID, TTL: l.spec.TTL}
	call := &leaseCall{sent: now, key: item.Key}
	for _, p := range l.parts {
		call.partitions = append(call.partitions, p.partition)
	}
	return Op{Kind: Batch, Items: []Item{begin, item}, Tag: call, store: call}
}

// keepExistingPart makes an operation from Store only renew its lease if that already has a part in
// the key's partition, which only the Core knows. To begin the lease again would hide from its
// holder that it was revoked, and that its other keys are gone.
func (op *Op) keepExistingPart(partition uint64, sharded bool) {
	if op.store == nil || len(op.store.partitions) == 0 || sharded && !slices.Contains(op.store.partitions, partition) {
		return
	}
	op.Items = slices.Clone(op.Items)
	op.Items[0].Kind, op.Items[0].TTL = KeepLease, 0
}

// Ops returns the renewals to submit now. Pass the Tag of each to Done along with its result.
func (l *Lease) Ops(now env.Instant) (ops []Op) {
	if l.Ended(now) {
		return nil
	}
	for _, p := range l.parts {
		if !p.busy && now >= p.next {
			p.busy = true
			op := Renewal(l.spec.ID, p.key)
			op.Deadline, op.Tag = p.renewed.Add(l.term), &leaseCall{sent: now, part: p}
			ops = append(ops, op)
		}
	}
	return ops
}

// Renewal returns the operation that renews a lease in the partition of key, with the priority that
// IsRenewal describes.
func Renewal(lease uint64, key []byte) Op {
	return Op{Kind: KeepLease, Key: key, Lease: lease, renewal: true}
}

// IsRenewal reports whether the operation came from Renewal. A late renewal loses its lease, so a
// Core starts renewals ahead of its queue. It also sends and retries them without a session, whose
// window other writes may have filled: a renewal that is executed twice only makes the lease last
// longer than the client relies on.
func (op *Op) IsRenewal() bool { return op.renewal }

// Done consumes the result of an operation. r is nil if the outcome was not OK.
func (l *Lease) Done(now env.Instant, tag any, r *Result, _ *Error) {
	c := tag.(*leaseCall)
	if c.part != nil {
		c.part.busy, c.part.next = false, now.Add(l.term/(renewals*leaseRetries))
	}
	switch {
	case r == nil:
	case r.ConditionFailed:
		// Without a message, the item's own condition failed: the lease was not renewed, but it has
		// not ended either.
		l.ended = l.ended || c.part != nil || r.Message != ""
	default:
		l.renewed(now, c, r.Partition)
	}
}

// renewed records a successful renewal, which counts from the time it was sent. If the previous
// term has run out in the meantime, the part may have expired, so the lease ends.
func (l *Lease) renewed(now env.Instant, c *leaseCall, partition uint64) {
	if l.Ended(now) || now.Sub(c.sent) >= l.term {
		l.ended = true
		return
	}
	p := c.part
	for i := 0; p == nil && i < len(l.parts); i++ {
		if l.parts[i].partition == partition {
			p = l.parts[i]
		}
	}
	if p == nil {
		p = &leasePart{partition: partition, key: append([]byte(nil), c.key...)}
		l.parts = append(l.parts, p)
	}
	if c.sent > p.renewed {
		p.renewed, p.next = c.sent, c.sent.Add(l.term/renewals)
	}
}

// End ends the lease, and returns the operations that revoke it in the cluster.
func (l *Lease) End() (ops []Op) {
	l.ended = true
	for _, p := range l.parts {
		ops = append(ops, Op{Kind: EndLease, Key: p.key, Lease: l.spec.ID})
	}
	return ops
}
