package core

import (
	"math/rand/v2"
	"time"
)

// maxDoublings keeps exponential timeouts and backoffs from overflowing.
const maxDoublings = 20

// retryPolicy computes the timeouts of attempts and the backoffs between them.
type retryPolicy struct {
	cfg *Config
	rng *rand.Rand
}

// attemptTimeout returns the timeout of the operation's next attempt. Large writes get more time.
//
// The timeout doubles whenever it expires, so that a slow cluster does not receive more copies of a
// request than it can process. A request for the routing table is cheap and any node can serve it,
// so its timeout doubles only once per round of endpoints. Otherwise a few dead nodes would hold up
// the client after a long outage.
//
// An endpoint whose last response took latency gets at least twice that time.
func (p *retryPolicy) attemptTimeout(o *op, endpoints int, latency time.Duration) time.Duration {
	initial := p.cfg.AttemptTimeout * time.Duration(1+o.largeBytes/(unitsPerTimeout*p.cfg.LargeBytes))
	doublings := o.timeouts
	if o.role == roleTable {
		doublings /= endpoints
	}
	timeout := min(max(initial<<min(doublings, maxDoublings), 2*latency), p.cfg.MaxAttemptTimeout)
	if o.spec.Kind == Watch {
		timeout += o.spec.Watch.Wait
	}
	return timeout + o.spec.keyspaceWait()
}

// backoff returns the delay before the operation's next attempt.
func (p *retryPolicy) backoff(o *op) time.Duration {
	d := p.cfg.RetryBackoffMax
	if o.backoffs < maxDoublings {
		d = min(d, p.cfg.RetryBackoffMin<<o.backoffs)
	}
	if d <= 1 {
		return d
	}
	half := int64(d) / 2
	return time.Duration(half + p.rng.Int64N(half+1))
}
