package transfer

import (
	"time"

	"github.com/holdfastdb/holdfast/kv/env"
)

// throttle is a token bucket. Its unit is a billionth of a byte, so that the credit earned in a
// nanosecond is an integer at any rate.
type throttle struct {
	rate   int64 // bytes per second; 0 means unlimited
	full   int64 // the capacity of the bucket
	credit int64 // negative after a chunk larger than the bucket
	at     env.Instant
}

const byteCredit = int64(time.Second)

func newThrottle(now env.Instant, bytesPerSecond int64, burst int) throttle {
	full := int64(burst) * byteCredit
	return throttle{rate: bytesPerSecond, full: full, credit: full, at: now}
}

// refill adds the credit earned since the last call.
func (t *throttle) refill(now env.Instant) {
	elapsed := int64(now.Sub(t.at))
	if t.rate == 0 || elapsed <= 0 {
		return
	}
	t.at = now
	// Compare before multiplying, which could overflow.
	if elapsed > (t.full-t.credit)/t.rate {
		t.credit = t.full
		return
	}
	t.credit += elapsed * t.rate
}

// take spends credit for n bytes, and reports whether that is allowed now. A chunk that is larger
// than the bucket needs a full bucket, and leaves a debt.
func (t *throttle) take(now env.Instant, n int) bool {
	if t.rate == 0 {
		return true
	}
	t.refill(now)
	if t.credit < t.price(n) {
		return false
	}
	t.credit -= int64(n) * byteCredit
	return true
}

// price returns the credit that is needed before n bytes may be sent.
func (t *throttle) price(n int) int64 { return min(int64(n)*byteCredit, t.full) }

// ready returns when n bytes may be sent.
func (t *throttle) ready(n int) env.Instant {
	lack := t.price(n) - t.credit
	if t.rate == 0 || lack <= 0 {
		return t.at
	}
	return t.at.Add(time.Duration((lack + t.rate - 1) / t.rate))
}
