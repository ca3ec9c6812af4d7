package memory

import (
	"math"

	"github.com/holdfastdb/holdfast/kv/txn/reserve"
)

// checkReservations checks a node's table of reservations. writing reports whether any write is on
// its way through the node.
func (p place) checkReservations(u *reserve.Usage, writing bool) {
	l := &p.cfg.Tuning.Txn.Reservations
	p.atMost("reservations", u.Claims, l.Claims, "claims of reservations (RES-6)")
	p.atMost("delayed-writes", u.Writes, l.Writes, "writes that wait for reservations (RES-6)")
	// Only a reservation that has asked for more may exceed Limits.Hold.
	bound := min(max(l.Hold, u.AskedHold), l.LongestHold(math.MaxInt64))
	if longest := max(u.LongestHold, u.LongestDelay); longest > bound {
		p.violate("reservation-time", "node %d has kept a reservation, or delayed a write, for %v, but the bound is %v (RES-3)", p.node, longest, bound)
	}
	if u.InFlight > 0 && !writing {
		p.violate("accounting/reservations", "node %d has no pending writes, but its reservations would wait for %d", p.node, u.InFlight)
	}
}
