package rules

import (
	"time"

	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/machine"
	"github.com/holdfastdb/holdfast/kv/replica"
	"github.com/holdfastdb/holdfast/raft"
	"github.com/holdfastdb/holdfast/testsuite/sim/cluster"
)

const (
	// maxDelay is how long after a deadline the leader must have proposed the deletion. It is half
	// of the promised 100 ms; the rest is for the margin of a TTL, and for committing the entry.
	maxDelay = 50 * time.Millisecond
	// maxGap is how long a leader may be busy or suspended without losing lease time. One entry
	// adds at most a second, of which up to half may have passed before.
	maxGap = 400 * time.Millisecond
)

type expiryChecker struct {
	env     *Env
	leaders map[*replica.Replica]*leader
}

// leader is what is known of a leader since it has been healthy without interruption. It is only
// observed at rest, when it has applied its whole log.
type leader struct {
	term uint64
	// rested is when the leader was last at rest.
	rested env.Instant
	// retryBy is when the leader has retried a deletion that a full log may have rejected.
	retryBy env.Instant
	// origin is the latest time at which the lease time can have been 0, given that the lease time
	// keeps up with the leader's clock.
	origin env.Instant
	// applied is the applied index, appliedAt when that was first observed, and next the earliest
	// deadline in that state.
	applied   uint64
	appliedAt env.Instant
	next      time.Duration
}

// Expiry checks that a healthy leader expires keys and leases on time, by its own clock. The model
// checks which keys an entry deletes, and that no key expires early.
func Expiry(e *Env) Checker {
	return &expiryChecker{env: e, leaders: map[*replica.Replica]*leader{}}
}

// AfterTurn implements TurnHook.
func (c *expiryChecker) AfterTurn(m *cluster.Member) {
	if m.Failed() != nil {
		return
	}
	for group := range m.Turned() {
		r := m.Replica(group)
		if r == nil {
			continue
		}
		leaseTime, runs := r.LeaseTime()
		if !runs || r.Stopped() || r.Raft().Role() != raft.Leader || r.Raft().Transferring() != 0 {
			delete(c.leaders, r)
		} else if applied, _ := r.Applied(); applied == r.Raft().LastIndex() && r.Applying() == 0 {
			c.atRest(m, r, applied, leaseTime)
		}
	}
}

// atRest checks a leader that has nothing left to apply, so it has not proposed a deletion.
func (c *expiryChecker) atRest(m *cluster.Member, r *replica.Replica, applied uint64, leaseTime time.Duration) {
	now, l := r.Now(), c.leaders[r]
	if l == nil || l.term != r.Raft().Term() || now.Sub(l.rested) > maxGap {
		l = &leader{term: r.Raft().Term(), origin: env.Never}
		c.leaders[r] = l
		c.env.Oracle.Count("rules: leaders whose expiries were timed", 1)
	}
	if now.Sub(l.rested) > machine.LeaseResolution && applied != l.applied {
		// The log was slow to commit, so it may have been full until now.
		l.retryBy = now.Add(machine.LeaseResolution)
	}
	l.rested, l.origin = now, min(l.origin, now-env.Instant(leaseTime))
	if l.applied != applied {
		next, err := r.MeasureNextExpiry()
		if err != nil { // the disk is faulty
			delete(c.leaders, r)
			return
		}
		l.applied, l.appliedAt, l.next = applied, now, next
	}
	late := time.Duration(now-l.origin) - l.next
	if l.next <= leaseTime { // the lease was revoked, or the last sweep left keys for the next
		late = now.Sub(l.appliedAt)
	}
	if late > maxDelay && now > l.retryBy {
		c.env.Broken("expiry-late", r.Group(), m.Number, "a key or a lease expired %v ago, and leader %d has not proposed its deletion", late, r.ID())
	}
}
