package sleep

import (
	"context"
	"math"
	"time"
)

// Endless is the duration of a Schedule that only its context ends.
const Endless time.Duration = math.MaxInt64

// Schedule calls do rate times a second, for a duration or until ctx ends, and returns the number
// of calls. If it falls behind, it catches up.
func Schedule(ctx context.Context, rate float64, duration time.Duration, do func(due time.Time)) (calls int) {
	for began := time.Now(); ; calls++ {
		offset := time.Duration(float64(calls) * float64(time.Second) / rate)
		if offset >= duration || !Until(ctx, began.Add(offset)) {
			return calls
		}
		do(began.Add(offset))
	}
}
