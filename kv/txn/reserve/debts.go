package reserve

import (
	"math/bits"
	"time"

	"github.com/holdfastdb/holdfast/kv/env"
)

// A reservation that ends without a write owes the time for which it has held its keys. As much
// time without such a reservation pays the debt off, and while it is high, no reservation of that
// kind is granted (RES-7). It does not matter whether a write has waited on this node: a client
// that writes to all nodes in turn would otherwise lose a share of its time on each. Such a
// reservation is denied instead of queued, because a reader that waited on one node would hold its
// keys on the others.

// maxSteps bounds what the ID of a reservation can add to the tolerated debt.
const maxSteps = 8

// holding is the record of a reservation that has lost its keys.
type holding struct {
	since         env.Instant
	shared, wrote bool
}

// debt is what the reservations of one kind owe.
type debt struct {
	// paidAt is when the debt will be paid off.
	paidAt env.Instant
	// from and until are the latest period that was booked. Reservations that overlap owe it once.
	from, until env.Instant
}

// debts keeps the debt of shared reservations apart from that of the others, so that readers cannot
// cost transactions that write their turn.
type debts struct {
	shared, exclusive debt
	// ended are the holdings that settle has not seen yet.
	ended []holding
}

func (d *debts) of(shared bool) *debt {
	if shared {
		return &d.shared
	}
	return &d.exclusive
}

// end is called when a reservation loses its keys.
func (d *debts) end(r *reservation) {
	d.ended = append(d.ended, holding{r.grantedAt, r.shared, r.wrote})
}

// settle books the holdings that have just ended. One that led to a write reduces the debt, so that
// transactions on a hot key keep their turns although some of them decide not to write.
func (d *debts) settle(now env.Instant) {
	for _, h := range d.ended {
		own := d.of(h.shared)
		owed := now.Sub(h.since)
		switch {
		case h.wrote:
			owed = -owed
		case h.since < own.until:
			owed -= own.until.Sub(max(own.from, h.since))
			own.from, own.until = min(own.from, h.since), now
		default:
			own.from, own.until = h.since, now
		}
		// The time of the holding has paid off neither debt. Otherwise the two kinds could take turns,
		// and leave writers no time at all.
		own.paidAt = max(own.paidAt, h.since).Add(2 * owed)
		if other := d.of(!h.shared); !h.wrote && other.paidAt > h.since {
			other.paidAt = other.paidAt.Add(owed)
		}
	}
	d.ended = d.ended[:0]
}

// forbid reports whether the debt of its kind is too high for a reservation to be granted. A debt
// of hold, which is Limits.Hold, is always tolerated.
//
// A reader needs the same reservation from all leaders. With a fixed threshold, their debts would
// fall below it at different times, and each would spend its share on a reservation that fails on
// the others. So the reservation's random ID raises the threshold by a number of steps, each half
// as likely as the one before. Nodes whose debts are one step apart thus agree on half of their
// grants (RES-8).
func (d *debts) forbid(now env.Instant, r *reservation, hold time.Duration) bool {
	steps := time.Duration(min(bits.LeadingZeros64(^r.ID), maxSteps))
	return d.of(r.shared).paidAt.Sub(now) > hold+steps*hold/2
}
