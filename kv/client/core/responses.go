package core

import (
	"fmt"
	"time"

	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/kvpb"
)

// Response hands in an answer from an endpoint. Answers to unknown attempts are ignored.
func (c *Core) Response(now env.Instant, ep int, resp *kvpb.Response) {
	if ep < 0 || ep >= len(c.endpoints) || resp == nil {
		return
	}
	e := &c.endpoints[ep]
	e.asked, e.heard, e.shunUntil, e.refused = 0, now, 0, false
	if resp.Node != 0 && resp.Node != e.node && !e.gone {
		e.node = resp.Node
		c.aims++
	}
	if !e.foreign {
		c.hear(ep, resp)
	}
	if e.question != 0 && e.question == resp.Id {
		c.identityAnswered(now, ep, resp)
		c.advance(now)
		return
	}
	o := c.lookup(resp.Id)
	if o == nil || e.foreign && !settles(resp.Code) {
		return // what another cluster did with a request tells nothing about this one
	}
	a, current, ok := o.attemptOf(resp)
	if !ok {
		return
	}
	g := o.group
	if o.role == roleTable {
		c.tableAnswered(now, o, ep, resp, current)
		c.advance(now)
		return
	}
	foreign := c.fromAnotherCluster(o, resp)
	if foreign {
		c.markForeign(now, ep, resp.Id)
	}
	if foreign || e.foreign {
		if current {
			o.note(ep, resp)
			c.again(now, o)
		}
		c.advance(now)
		return
	}
	// A refusal of a follower read tells who leads; an answer does not.
	stale, anywhere := o.read && o.spec.Stale, o.anywhere()
	if current {
		c.paceBy(now, ep, o.large, a.sent, resp.Code)
	}
	switch {
	case resp.Code == kvpb.Code_OK, resp.Code == kvpb.Code_CONDITION_FAILED, resp.Code == kvpb.Code_HISTORY_GONE:
		c.answered(now, o, ep, resp)
		if anywhere {
			g.avoid(ep, 0)
		} else {
			c.leads(now, g, ep, a.sent)
		}
	case settles(resp.Code):
		if !stale {
			c.learnRefusal(now, g, ep, a.sent, resp)
		}
		c.refused(now, o, ep, resp, a, current)
	default:
		// OUTCOME_UNKNOWN, or the code of a newer version: the effect is unknown.
		c.ambiguous(now, o, ep, resp, current)
	}
	c.advance(now)
}

// attemptOf removes the attempt that an answer ends, and tells whether it was the current one. ok
// is false if the answer is not needed.
func (o *op) attemptOf(resp *kvpb.Response) (a attempt, current, ok bool) {
	if o.goesOn(resp) {
		return o.cur, true, true
	}
	a, current, ok = o.take(resp.Id)
	// The newest attempt of a watch gets all that the others do.
	return a, current, ok && (current || o.spec.Kind != Watch || settles(resp.Code))
}

// settles tells whether a code means that this copy of the request changed nothing and never will.
func settles(code kvpb.Code) bool {
	switch code {
	case kvpb.Code_NOT_LEADER, kvpb.Code_OVERLOADED, kvpb.Code_UNAVAILABLE, kvpb.Code_SESSION_UNKNOWN, kvpb.Code_SEQUENCE_TOO_OLD,
		kvpb.Code_WINDOW_FULL, kvpb.Code_INVALID, kvpb.Code_WRONG_PARTITION, kvpb.Code_WRONG_CLUSTER, kvpb.Code_ABORTED:
		return true
	}
	return false
}

func (c *Core) answered(now env.Instant, o *op, ep int, resp *kvpb.Response) {
	if o.own() {
		c.ownDone(now, o, resp)
		return
	}
	if o.spec.Kind == Scan {
		c.scanned(now, o, ep, resp)
		return
	}
	if o.spec.Kind == Watch {
		c.watched(now, o, ep, resp)
		return
	}
	items := 1
	if o.spec.Kind == Batch {
		items = len(o.spec.Items)
	}
	if o.role == rolePart && resp.Code != kvpb.Code_OK {
		c.giveUp(now, o, ReasonBadAnswer, fmt.Sprintf("%s for a request without conditions", resp.Code))
		return
	}
	if o.read && (resp.Code != kvpb.Code_OK || len(resp.Results) != items) {
		c.giveUp(now, o, ReasonBadAnswer, fmt.Sprintf("%s with %d results for a read of %d keys", resp.Code, len(resp.Results), items))
		return
	}
	if s := &o.group.sess; o.seq != 0 && o.session == s.id {
		s.used = now
		c.schedule(o.group)
	}
	c.finish(o, Completion{Outcome: OK, Result: resultOf(ep, o, resp)})
}

func (c *Core) scanned(now env.Instant, o *op, ep int, resp *kvpb.Response) {
	r := resultOf(ep, o, resp)
	message := fmt.Sprintf("%s for a scan", resp.Code)
	if resp.Code == kvpb.Code_OK {
		message = c.page(o, &r, resp)
	}
	if message != "" {
		c.giveUp(now, o, ReasonBadAnswer, message)
		return
	}
	c.finish(o, Completion{Outcome: OK, Result: r})
}

func resultOf(ep int, o *op, resp *kvpb.Response) Result {
	r := Result{
		ConditionFailed: resp.Code == kvpb.Code_CONDITION_FAILED,
		Partition:       resp.Partition, Index: resp.Index, Lag: time.Duration(resp.LagMs) * time.Millisecond,
		Duplicate: resp.Duplicate, Endpoint: ep, Node: resp.Node, erased: resp.Erased,
	}
	if r.ConditionFailed {
		r.Message = resp.Message
	}
	if o.spec.Kind == Batch {
		r.Items = make([]ItemResult, len(resp.Results))
		for i, p := range resp.Results {
			r.Items[i] = itemResult(p)
		}
	}
	if len(resp.Results) > 0 {
		r.ItemResult = itemResult(resp.Results[0])
	}
	return r
}

func itemResult(p *kvpb.OpResult) ItemResult {
	return ItemResult{
		Found: p.GetFound(), Applied: p.GetApplied(), Version: p.GetVersion(), Value: p.GetValue(),
		TTL: time.Duration(p.GetTtlMs()) * time.Millisecond,
	}
}

// ambiguous handles an answer that leaves the attempt unsettled permanently.
func (c *Core) ambiguous(now env.Instant, o *op, ep int, resp *kvpb.Response, current bool) {
	o.forgotten++
	o.note(ep, resp)
	if !current {
		return
	}
	if !o.repeatable() {
		c.giveUp(now, o, ReasonUnknown, resp.Message)
		return
	}
	c.backOff(now, o, true)
}

// refused handles an answer that settles the attempt: it changed nothing.
func (c *Core) refused(now env.Instant, o *op, ep int, resp *kvpb.Response, a attempt, current bool) {
	if resp.Code == kvpb.Code_SESSION_UNKNOWN {
		c.refusedSession(now, o, ep, resp, a, current)
		return
	}
	if resp.Code == kvpb.Code_ABORTED && o.seq != 0 {
		c.aborted(now, o, ep, resp)
		return
	}
	if !current {
		return // a later attempt decides
	}
	o.note(ep, resp)
	if resp.Code == kvpb.Code_WRONG_PARTITION {
		c.routes.failing = true
	}
	switch resp.Code {
	case kvpb.Code_NOT_LEADER, kvpb.Code_WRONG_PARTITION, kvpb.Code_UNAVAILABLE:
		if o.anywhere() {
			c.unfit(now, o, ep)
			return
		}
	}
	switch resp.Code {
	case kvpb.Code_NOT_LEADER, kvpb.Code_WRONG_PARTITION:
		o.shun = ep + 1
		if l := o.group.leader.ep; l >= 0 && l != ep && c.endpoints[l].connected {
			c.again(now, o)
			return
		}
		if c.sharded() && resp.Code == kvpb.Code_WRONG_PARTITION {
			c.again(now, o) // others have that partition
			return
		}
		c.backOff(now, o, true)
	case kvpb.Code_UNAVAILABLE:
		o.shun = ep + 1
		c.backOff(now, o, true)
	case kvpb.Code_INVALID:
		if o.own() {
			c.ownDone(now, o, resp)
			return
		}
		if resp.Denied {
			c.giveUp(now, o, ReasonRefused, resp.Message)
			return
		}
		message := resp.Message
		switch reason := resp.RejectionReason(); {
		case o.spec.Kind == Watch && reason == kvpb.Reason_UNSUPPORTED_REQUEST:
			message += " (nodes of older versions have no watches)"
		case o.txn && reason == kvpb.Reason_KEY_IN_OTHER_PARTITION:
			message = "a node has a version without transactions over several partitions: upgrade all, and then run `holdfast cluster upgrade`"
		}
		c.giveUp(now, o, ReasonInvalid, message)
	case kvpb.Code_SEQUENCE_TOO_OLD:
		if o.own() || o.seq == 0 {
			c.backOff(now, o, false)
			return
		}
		c.giveUp(now, o, ReasonTooOld, resp.Message)
	default: // OVERLOADED, WINDOW_FULL: the right endpoint at the wrong time
		c.backOff(now, o, false)
	}
}

// unfit retries a read that any endpoint may answer elsewhere, and avoids this one for
// AttemptTimeout: it may have no leader, or not be a member.
func (c *Core) unfit(now env.Instant, o *op, ep int) {
	o.group.avoid(ep, now.Add(c.cfg.AttemptTimeout))
	o.shun = ep + 1
	c.again(now, o)
}

func (c *Core) refusedSession(now env.Instant, o *op, ep int, resp *kvpb.Response, a attempt, current bool) {
	keeping := o.role == roleKeepAlive
	c.loseSession(now, o.group, a.session) // forgets a keep-alive, and may end o unless current
	if keeping || !current {
		return
	}
	o.note(ep, resp)
	switch {
	case a.session != 0:
		c.again(now, o)
	case o.own():
		c.backOff(now, o, false) // malformed, but nobody waits for this very answer
	default:
		c.giveUp(now, o, ReasonBadAnswer, "SESSION_UNKNOWN for a request without a session")
	}
}

// note remembers the answer for the error text.
func (o *op) note(ep int, resp *kvpb.Response) {
	o.lastCode, o.lastMessage, o.lastEndpoint = resp.Code, resp.Message, ep
}
