package core

import (
	"time"

	"github.com/holdfastdb/holdfast/kv/kvpb"
)

// Reservation asks leaders to delay the writes of other clients to the keys that an operation
// reads. It only affects the order in which requests are served, and may be lost at any time, so
// the reads must still be validated.
type Reservation struct {
	// ID is random, and not 0.
	ID uint64
	// Since is when the transaction began, in nanoseconds since the Unix epoch. If reservations
	// wait for each other, the older one wins.
	Since int64
	// Hold is how long a node keeps the reservation once it has granted it. Nodes limit it to four
	// seconds, and those of older versions to one.
	Hold time.Duration
	// Shared says that no write will follow, so other readers may reserve the same range.
	Shared bool
	// Release makes a read end the reservation on the nodes that it reaches.
	Release bool
}

// fill adds the reservation, which may be nil, to a request.
func (v *Reservation) fill(r *kvpb.Request) {
	if v != nil {
		r.Reservation, r.ReservationSince = v.ID, v.Since
		r.ReservationHoldMs = uint32(min(max(v.Hold, 0), time.Hour) / time.Millisecond)
		r.ReservationShared, r.ReservationRelease = v.Shared, v.Release
	}
}

// An attempt reserves its keys for at least minHold, and for at most the larger of maxHold and
// maxHoldRoundTrips. Those suffice for the transactions in progress to end, which takes up to four
// round trips, and for a read and its check.
const (
	minHold           = 100 * time.Millisecond
	maxHold           = time.Second
	maxHoldRoundTrips = 8
)

// holdTimer decides for how long the attempts of one list or transaction reserve their keys.
type holdTimer struct {
	// roundTrip is the shortest time that a request has taken, if measured is set.
	roundTrip time.Duration
	measured  bool
}

// observe notes the time that a request has taken.
func (h *holdTimer) observe(took time.Duration) {
	if !h.measured || took < h.roundTrip {
		h.roundTrip = took
		h.measured = true
	}
}

// after returns the hold for an attempt, given the duration of the last one. operations counts the
// reads, validations and commits of a transaction, each of which can take two more round trips.
func (h *holdTimer) after(last time.Duration, operations int) time.Duration {
	roundTrips := time.Duration(maxHoldRoundTrips + 2*operations)
	longest := max(maxHold, roundTrips*h.roundTrip)
	return min(max(2*last, minHold), longest)
}
