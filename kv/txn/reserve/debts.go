package reserve

import (
	"math/bits"
	"time"

	"github.com/holdfastdb/holdfast/kv/env"
)

// A reservation that ends without a write owes the time for which it has held its keys. Time pays
// such debts off, and while they are high, no reservation of that class is granted (RES-7). It does
// not matter whether a write has waited on this node: a client that writes to all nodes in turn
// would otherwise lose a share of its time on each.

const (
	// briefShare and longShare are how many times longer it takes to pay a debt off than to run it
	// up, for brief and for long reservations.
	briefShare, longShare = 5, 20
	// briefDivisor is the ratio of Limits.Hold to the hold of the longest brief reservation, which
	// is also the debt that is always tolerated.
	briefDivisor = 8
	// The ID of a reservation adds up to maxSteps steps to the tolerated debt. The longest hold of
	// its class equals stepsPerHold steps.
	maxSteps, stepsPerHold = 8, 3
)

// class determines which reservations share a debt. Readers that say what they are cannot cost
// transactions that write their turn, and slow readers cannot cost lists theirs.
type class struct{ shared, brief bool }

func (c class) share() time.Duration {
	if c.brief {
		return briefShare
	}
	return longShare
}

func (c class) longestHold(limit time.Duration) time.Duration {
	if c.brief {
		return limit / briefDivisor
	}
	return limit
}

// holding is the record of a reservation that has lost its keys.
type holding struct {
	class class
	since env.Instant
	wrote bool
}

// debt is what the reservations of one class owe.
type debt struct {
	// paidAt is when the debt will be paid off.
	paidAt env.Instant
	// from and until are the latest period that was booked. Reservations that overlap owe it once.
	from, until env.Instant
}

// debts has the debt of each class.
type debts struct {
	byClass map[class]debt
	// ended are the holdings that settle has not seen yet.
	ended []holding
}

// end is called when a reservation loses its keys.
func (d *debts) end(r *reservation) {
	d.ended = append(d.ended, holding{r.class, r.grantedAt, r.wrote})
}

// settle books the holdings that have just ended. One that led to a write reduces the debt, so that
// transactions on a hot key keep their turns although some of them decide not to write.
func (d *debts) settle(now env.Instant) {
	for _, h := range d.ended {
		b, owed := d.byClass[h.class], now.Sub(h.since)
		switch {
		case h.wrote:
			owed = -owed
		case h.since < b.until:
			owed -= b.until.Sub(max(b.from, h.since))
			b.from, b.until = min(b.from, h.since), now
		default:
			b.from, b.until = h.since, now
		}
		b.paidAt = max(b.paidAt, h.since).Add(owed * h.class.share())
		d.byClass[h.class] = b
	}
	d.ended = d.ended[:0]
}

// forbid reports whether the debt of its class is too high for a reservation to be granted. limit
// is Limits.Hold.
//
// A reader needs the same reservation from all leaders. With a fixed threshold, their debts would
// fall below it at different times, and each would spend its share on a reservation that fails on
// the others. So the reservation's random ID raises the threshold by a number of steps, each half
// as likely as the one before. Nodes whose debts are one step apart thus agree on half of their
// grants, and a step is about what a typical reservation adds to a debt (RES-8).
func (d *debts) forbid(now env.Instant, r *reservation, limit time.Duration) bool {
	paidAt := d.byClass[r.class].paidAt
	if paidAt <= now {
		return false
	}
	steps := time.Duration(min(bits.LeadingZeros64(^r.ID), maxSteps))
	step := r.class.longestHold(limit) / stepsPerHold
	return paidAt.Sub(now)/r.class.share() > limit/briefDivisor+steps*step
}
