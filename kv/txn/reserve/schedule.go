package reserve

import (
	"slices"

	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/limit"
)

// Due returns when Turn must be called next.
func (t *Table) Due(now env.Instant) env.Instant {
	if t.changed || len(t.callbacks) > 0 {
		return now
	}
	return t.next
}

// Turn ends the reservations that have expired, and lets all waiters proceed that can.
func (t *Table) Turn(now env.Instant) {
	t.lastTurn = now
	for t.Due(now) <= now {
		if t.changed || t.next <= now {
			t.next = env.Never
			t.expire(now)
			t.debts.settle(now)
			t.changed = false
			t.resumeWrites(now)
			t.grant(now)
		}
		t.callBack()
	}
}

// expire revokes the reservations whose time is up (RES-3).
func (t *Table) expire(now env.Instant) {
	for i := 0; i < len(t.holders); {
		r := t.holders[i]
		if until := r.grantedAt.Add(r.Hold); now < until {
			t.next = min(t.next, until)
			i++
			continue
		}
		t.limits.Observer.Reached(limit.ReservationHold)
		t.revoke(r)
	}
}

// grant goes through the queue, and grants the claims of each reservation whose keys are neither
// held nor wanted by an earlier waiter (RES-4).
func (t *Table) grant(now env.Instant) {
	if len(t.queue) == 0 {
		return
	}
	// If several nodes lead, they must all grant in the order of arrival. Otherwise two
	// transactions would often each get their keys on one node, and wait for each other.
	overtake, writes := t.alone(), t.delayed
	t.queue = slices.DeleteFunc(t.queue, func(r *reservation) bool {
		for ; len(writes) > 0 && writes[0].arrival < r.arrival; writes = writes[1:] {
			t.wantKeysOf(writes[0].Write)
		}
		holder, wanted := r.obstacles()
		until := r.since.Add(t.limits.Wait)
		switch {
		case t.limits.Observer.If(limit.ReservationRevoked, len(r.granted) == 0 && !r.wrote && t.debts.forbid(now, r, t.limits.Hold)):
			t.dropPending(r)
			return true
		case holder == nil && !wanted:
			t.grantPending(now, r)
			return true
		case t.limits.Observer.If(limit.ReservationWait, now >= until):
			t.dropPending(r)
			return true
		case holder != nil:
			t.breakDeadlock(now, r, holder, r.since)
		}
		if !overtake || t.limits.Observer.If(limit.ReservationPatience, now.Sub(r.since) >= t.limits.Patience) {
			for _, c := range r.pending {
				t.wanted(c.partition).add(c)
			}
		}
		t.next = min(t.next, until)
		return false
	})
	for _, p := range t.marked {
		p.wanted.clear()
	}
	t.marked = t.marked[:0]
}

// obstacles returns a reservation that holds a key of the pending claims, if there is one, and
// whether an earlier waiter wants one. A reservation that holds keys ignores earlier waiters,
// because they may be waiting for it.
func (r *reservation) obstacles() (holder *reservation, wanted bool) {
	for _, c := range r.pending {
		if holder = c.partition.held.conflictWith(c); holder != nil {
			return holder, false
		}
		wanted = wanted || len(r.granted) == 0 && c.partition.wanted.conflictWith(c) != nil
	}
	return nil, wanted
}

// wanted returns the index of the keys that waiters want in a partition, in order to add to it.
func (t *Table) wanted(p *partition) *index {
	if p.wanted.empty() {
		t.marked = append(t.marked, p)
	}
	return &p.wanted
}

// anyWriter stands for the delayed writes in the index of wanted keys.
var anyWriter = &reservation{}

// wantKeysOf keeps later reservations from taking the keys of a delayed write.
func (t *Table) wantKeysOf(w *Write) {
	p := t.partition(w.Group)
	for i := range w.Ops.Len() {
		if key := w.Ops.Key(i); key != nil && p.wanted.keys[string(key)] == nil {
			t.wanted(p).addKey(string(key), anyWriter)
		}
	}
}

func (t *Table) grantPending(now env.Instant, r *reservation) {
	if len(r.granted) == 0 {
		r.grantedAt = now
		t.holders = append(t.holders, r)
		t.next = min(t.next, now.Add(r.Hold))
	}
	for _, c := range r.pending {
		c.partition.held.add(c)
		t.awaitWrites(c)
	}
	r.granted, r.pending = append(r.granted, r.pending...), nil
}

// breakDeadlock revokes a younger reservation for which r has been waiting since the given time, if
// that reservation may in turn be waiting for r (RES-5). The table cannot see what happens on other
// nodes, so there it goes by the time that has passed.
func (t *Table) breakDeadlock(now env.Instant, r, holder *reservation, since env.Instant) {
	if !r.olderThan(holder) {
		return
	}
	at := max(since, holder.grantedAt).Add(t.limits.Patience)
	switch {
	case len(r.granted) > 0 && (len(holder.pending) > 0 || holder.commitDelayed):
	case t.alone():
		return
	case !t.limits.Observer.If(limit.ReservationPatience, now >= at):
		t.next = min(t.next, at)
		return
	}
	t.limits.Observer.Reached(limit.ReservationRevoked)
	t.revoke(holder)
}
