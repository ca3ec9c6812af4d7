package workload

import (
	"time"

	"github.com/holdfastdb/holdfast/checker/verdict"
	"github.com/holdfastdb/holdfast/kv/client/core"
	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/netsim"
	"github.com/holdfastdb/holdfast/testsuite/plan"
)

// Leases requires that no key ends before its time, and that each is deleted after it.
const Leases = "leases"

// expiring is a key with a TTL or a lease, in the life of its client.
type expiring struct {
	*plan.Expiring
	all *Clients
	id  uint64
	// until is the time before which the key must not end: its TTL after the call of the last
	// renewal that was answered; 0 if it may never have been stored.
	until env.Instant
	// left is the number of renewals.
	left int
	// turn numbers the operations, begun is the last one that the client has begun.
	turn, begun int
}

// Bits of the random id choose what else happens to a key.
const (
	// byExpire: it has no lease, and is renewed by core.Expire.
	byExpire = 1 << iota
	// rewritten: it is written between the other operations, and must keep its time.
	rewritten
)

// step is the tag of one of its operations.
type step struct {
	of   *expiring
	kind core.Kind
	call env.Instant
}

// expiringKeys schedules those of the plan.
func (c *Clients) expiringKeys() {
	for i := range c.plan.Expiring {
		e := &expiring{Expiring: &c.plan.Expiring[i], all: c, left: c.plan.Expiring[i].Renewals}
		e.id = netsim.Derive(c.plan.Seed, "lease", uint64(i)) | 1<<63
		c.open++ // until it is gone
		c.world.At(env.Instant(e.At), func() { e.next(core.Put) })
	}
}

// forgets is how long it takes to notice that a client crashed before it began an operation.
const forgets = time.Second

// next begins the next operation.
func (e *expiring) next(kind core.Kind) {
	e.turn++
	turn := e.turn
	e.all.world.After(forgets, func() {
		if e.turn == turn && e.begun != turn {
			e.next(kind)
		}
	})
	e.all.inject(e.Client, func(c *Client) {
		if e.turn != turn {
			e.all.open--
			return
		}
		e.begun = turn
		now := c.host.Now()
		op := core.Op{Kind: kind, Key: []byte(e.Key), Deadline: now.Add(e.all.plan.Settings.OperationTimeout)}
		twice := e.Renewals == 0 && e.id&rewritten != 0
		if twice {
			op.Key = append(op.Key, plan.WrittenTwice...)
		}
		switch {
		case kind == core.KeepLease && e.id&byExpire != 0:
			op.Kind, op.TTL = core.Expire, e.TTL
		case kind == core.KeepLease:
			op.Lease = e.id
		case kind == core.CASValue: // only while the key is there
			op.KeepTTL = true
		case kind == core.Put && twice: // only the last time counts
			op.Kind, op.Items = core.Batch, []core.Item{
				{Kind: core.Put, Key: op.Key, TTL: time.Millisecond}, {Kind: core.Expire, Key: op.Key, TTL: e.TTL},
			}
		case kind == core.Put && (e.Renewals == 0 || e.id&byExpire != 0):
			op.TTL = e.TTL
		case kind == core.Put:
			op.Kind, op.Items = core.Batch, []core.Item{
				{Kind: core.BeginLease, Key: op.Key, Lease: e.id, TTL: e.TTL}, {Kind: core.Put, Key: op.Key, Lease: e.id},
			}
		}
		op.Tag = c.begins(&step{of: e, kind: kind, call: e.all.world.Now()})
		c.core.Submit(now, op)
	})
}

// stepped judges the answer, and plans the next operation.
func (c *Client) stepped(s *step, d *core.Completion) {
	e := s.of
	ok := d.Outcome == core.OK && !d.Result.ConditionFailed
	if s.kind == core.KeepLease {
		ok = ok && d.Result.Applied
	}
	now := c.all.world.Now()
	switch {
	case s.kind == core.CASValue:
	case s.kind == core.Put && d.Outcome == core.Failed:
		c.all.open-- // as in a cluster without leases
		return
	case s.kind != core.Get && ok:
		e.until = s.call.Add(c.all.plan.Shortest(e.TTL))
	case s.kind == core.KeepLease && d.Outcome == core.OK && now < e.until:
		c.all.expiredEarly(e, "its lease had ended")
	case s.kind == core.Get && ok && !d.Result.Found:
		if now < e.until {
			c.all.expiredEarly(e, "it was gone")
		}
		c.all.gone++
		c.all.open--
		return
	}
	kind := core.Get
	if s.kind != core.KeepLease && e.left > 0 && now < env.Instant(c.all.plan.HealAt) {
		kind = core.KeepLease
		e.left--
	} else if s.kind == core.Get && e.id&rewritten != 0 {
		kind = core.CASValue
	}
	c.all.world.After(e.TTL/6, func() { e.next(kind) })
}

func (c *Clients) expiredEarly(e *expiring, how string) {
	if c.early == nil {
		c.early = verdict.Violationf(Leases, "early", "key %q must last until %v, but at %v %s",
			e.Key, time.Duration(e.until), time.Duration(c.world.Now()), how)
	}
}

// ExpiredKeys returns how many keys were seen to expire, and the first that did before its time.
func (c *Clients) ExpiredKeys() (gone int64, early *verdict.Violation) { return c.gone, c.early }
