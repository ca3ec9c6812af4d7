package core

import "github.com/holdfastdb/holdfast/kv/env"

// A resend costs resendCost successes, and the budget holds at most maxResends.
const resendCost, maxResends = 10, 10

// resendBudget limits the requests that are sent again because their response is late (CORE-42). A
// node is usually late because it is busy, and copies would only keep it so. The zero value is a
// full budget.
type resendBudget struct{ spent int }

// spend pays for a resend, and reports whether it could.
func (b *resendBudget) spend() bool {
	if b.spent+resendCost > maxResends*resendCost {
		return false
	}
	b.spent += resendCost
	return true
}

// earn credits the success of an operation. If its current attempt has succeeded before the earlier
// ones, those were lost, and the resends that made up for them are refunded with interest.
func (b *resendBudget) earn(o *op, current bool) {
	earned := 1
	if current && o.timeouts > 0 && o.unsettled() > 0 {
		earned = (o.timeouts + 1) * resendCost
	}
	b.spent = max(b.spent-earned, 0)
}

// mayResend reports whether an operation whose attempt has timed out should make another one.
// silent says whether the endpoint has stopped responding altogether.
func (c *Core) mayResend(now env.Instant, o *op, silent bool) bool {
	if o.internal() || o.spec.renewal || o.waitsOnNode() || !o.retryable() {
		return true // these add no load to speak of, or end instead
	}
	g := o.group
	if c.leaderHasMoved(o) || silent && o.anyReplica() || c.resends.spend() {
		return true
	}
	// Without a budget, one operation at a time finds out whether the group has another leader.
	if now < g.probeAt || !silent && now.Sub(o.cur.sent) < c.cfg.MaxAttemptTimeout {
		return false
	}
	g.probeAt = now.Add(c.cfg.AttemptTimeout)
	return true
}

// leaderHasMoved reports whether the operation waits for an endpoint that has been replaced as the
// leader of its group.
func (c *Core) leaderHasMoved(o *op) bool {
	return !o.anyReplica() && c.endpoints.hasConfirmedLeader(o.group) && o.group.leader.ep != o.cur.ep
}

// keepWaiting gives the current attempt more time, in place of a resend.
func (c *Core) keepWaiting(now env.Instant, o *op) {
	o.group.overdue = true
	c.ops.timers.set(&o.timer, min(now.Add(c.cfg.AttemptTimeout), o.giveUpAt()))
}

// expireOverdue lets the attempts that wait for a former leader of the group time out at once.
func (c *Core) expireOverdue(now env.Instant, g *group) {
	if !g.overdue || !g.leader.confirmed {
		return
	}
	g.overdue = false
	for o := c.ops.lists[inFlight].head; o != nil; o = o.next {
		if o.group == g && o.retryable() && c.leaderHasMoved(o) {
			c.ops.timers.set(&o.timer, now)
		}
	}
}

// pendingAt returns the ID of an earlier attempt to which the endpoint can still respond, or 0.
func (c *Core) pendingAt(o *op, ep int) uint64 {
	for _, a := range o.earlier {
		if a.ep == ep && a.id>>slotBits > c.endpoints.all[ep].connectedAt {
			return a.id
		}
	}
	return 0
}

// waitsOnNode reports whether the node holds on to the request on purpose.
func (o *op) waitsOnNode() bool { return o.spec.Kind == Watch || o.spec.keyspaceWait() > 0 }
