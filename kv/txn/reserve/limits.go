package reserve

import (
	"time"

	"github.com/holdfastdb/holdfast/kv/limit"
)

// Limits bound the memory of a Table and the delays that it causes. All must be positive.
type Limits struct {
	// Claims bounds the claims that are waiting or granted. A request that exceeds it is served
	// without a reservation.
	Claims int
	// Writes bounds the delayed writes. Further writes to reserved keys are rejected.
	Writes int
	// Bytes bounds the keys of all claims and, separately, the size of the delayed writes.
	Bytes int
	// Hold is the longest time for which a write is delayed, unless the reservation that it waits for
	// has asked for more. That is possible up to LongestHold.
	Hold time.Duration
	// Wait is how long a claim waits before its request is served without a reservation.
	Wait time.Duration
	// Patience is how long a reservation lets later ones overtake it, and how long it waits for a
	// younger one before it assumes a deadlock that involves another node.
	Patience time.Duration
	// Observer is notified when a limit is reached. It may be nil.
	Observer limit.Observer
}

// DefaultLimits returns the limits of production.
func DefaultLimits() Limits {
	return Limits{Claims: 1 << 13, Writes: 1 << 14, Bytes: 32 << 20, Hold: time.Second, Wait: 10 * time.Second, Patience: 40 * time.Millisecond}
}

// holdRequests is the number of successive requests for which a reservation can keep its keys.
const holdRequests = 8

// LongestHold returns the longest time for which a reservation keeps its keys, whatever it asks
// for. Each request takes a round trip to the leader, and one from there to a quorum. Half of Hold
// is allowed for each. The first gets all of that, since only the client knows how far away it is.
func (l *Limits) LongestHold(quorumRoundTrip time.Duration) time.Duration {
	return holdRequests * (l.Hold/2 + min(quorumRoundTrip, l.Hold/2))
}

// Valid reports whether all limits are positive.
func (l *Limits) Valid() bool {
	return min(l.Claims, l.Writes, l.Bytes) > 0 && min(l.Hold, l.Wait, l.Patience) > 0
}

// Usage is what a Table holds.
type Usage struct {
	Claims, Writes, InFlight int
	// LongestHold and LongestDelay are the longest times for which, as of the last Turn, a
	// reservation has held its keys and a write has been delayed.
	LongestHold, LongestDelay time.Duration
	// AskedHold is the longest Ticket.Hold of the reservations that did so.
	AskedHold time.Duration
}

// Usage measures the table by walking it. It is meant for tests.
func (t *Table) Usage() Usage {
	u := Usage{Writes: len(t.delayed)}
	for _, r := range t.byID {
		u.Claims += len(r.granted) + len(r.pending)
	}
	for _, r := range t.holders {
		u.LongestHold = max(u.LongestHold, t.lastTurn.Sub(r.grantedAt))
		u.AskedHold = max(u.AskedHold, r.Hold)
	}
	for _, w := range t.delayed {
		u.LongestDelay = max(u.LongestDelay, t.lastTurn.Sub(w.since))
		u.AskedHold = max(u.AskedHold, w.hold)
	}
	for _, p := range t.partitions {
		for w := p.inFlight; w != nil; w = w.next {
			u.InFlight++
		}
	}
	return u
}
