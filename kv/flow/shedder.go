package flow

import (
	"math"
	"time"

	"github.com/holdfastdb/holdfast/kv/env"
)

// shedFor is how long after the last request that was shed an overload counts as lasting.
const shedFor = time.Second

// Shedder decides which requests leave a queue without being served (FLOW-2). The zero value is
// ready for use.
//
// Dropping only expired requests is not enough. Under a lasting overload the oldest request is
// always about to expire, so all work would be finished too late. Once a request has expired, the
// Shedder therefore also sheds those that have used up half of their time.
type Shedder struct {
	// Requests are shed early until this time, if their timeout is at most twice expired. One
	// impatient caller thus costs the patient ones nothing.
	until   env.Instant
	expired time.Duration
}

// Sheds reports whether a request that is next in the queue must be rejected.
func (s *Shedder) Sheds(now, arrived, deadline env.Instant) bool {
	if now >= s.until {
		s.expired = 0
	}
	timeout := deadline.Sub(arrived)
	switch {
	case now >= deadline:
		s.expired = max(s.expired, timeout)
	case timeout/2 > s.expired || now.Sub(arrived) < timeout/2:
		return false
	}
	s.until = now.Add(shedFor)
	return true
}

// TimeoutMs converts a remaining time to kvpb.Request.TimeoutMs, in which 0 would mean none.
func TimeoutMs(remaining time.Duration) uint32 {
	return uint32(min(max(remaining.Milliseconds(), 1), math.MaxUint32))
}
