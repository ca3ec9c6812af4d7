package reserve

import (
	"math"
	"time"

	"github.com/holdfastdb/holdfast/kv/env"
)

// A reservation that ends without a write owes the time for which writers have waited for it. Time
// pays such debts off, and while they are high, no reservation of that class is granted (RES-7).

const (
	// briefShare and longShare are how many times longer it takes to pay a debt off than to run it
	// up, for brief and for long reservations.
	briefShare, longShare = 5, 20
	// briefDivisor is the ratio of Limits.Hold to the hold of the longest brief reservation, which
	// is also the debt that is always tolerated.
	briefDivisor = 8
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

// delay is the record of a reservation that has ended after writers had waited for it.
type delay struct {
	class class
	since env.Instant
	wrote bool
}

// debts has the debt of each class.
type debts struct {
	// paidAt is when each debt will be paid off.
	paidAt map[class]env.Instant
	// ended are the delays that settle has not seen yet.
	ended []delay
}

// noteWaiter records that a writer waits for the reservation.
func (r *reservation) noteWaiter(now env.Instant) {
	if !r.awaited {
		r.awaited, r.awaitedSince = true, now
	}
}

// end is called when a reservation loses its keys.
func (d *debts) end(r *reservation) {
	if r.awaited {
		d.ended = append(d.ended, delay{r.class, r.awaitedSince, r.wrote})
		r.awaited = false
	}
}

// settle books the delays that have just ended. One that led to a write reduces the debt, so that
// transactions on a hot key keep their turns although some of them decide not to write.
func (d *debts) settle(now env.Instant) {
	for _, e := range d.ended {
		owed := now.Sub(e.since) * e.class.share()
		if e.wrote {
			owed = -owed
		}
		d.paidAt[e.class] = max(d.paidAt[e.class], e.since).Add(owed)
	}
	d.ended = d.ended[:0]
}

// forbid reports whether the debt of its class is too high for a reservation to be granted. Between
// tolerated and twice as much, the reservation's random ID decides. Nodes with similar debts thus
// agree, instead of each granting a different reservation that then fails on the others.
func (d *debts) forbid(now env.Instant, r *reservation, tolerated time.Duration) bool {
	paidAt := d.paidAt[r.class]
	if paidAt <= now {
		return false
	}
	luck := time.Duration(r.ID>>48) * tolerated / math.MaxUint16
	return paidAt.Sub(now)/r.class.share() > tolerated+luck
}
