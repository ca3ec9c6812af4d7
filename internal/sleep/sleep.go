package sleep

import (
	"context"
	"time"
)

// For waits for d or until ctx ends, and reports whether ctx is still active. It does not yield if
// d is not positive.
func For(ctx context.Context, d time.Duration) bool {
	if d > 0 {
		timer := time.NewTimer(d)
		defer timer.Stop()
		select {
		case <-timer.C:
		case <-ctx.Done():
		}
	}
	return ctx.Err() == nil
}

// Until is like For, but waits until the time t.
func Until(ctx context.Context, t time.Time) bool { return For(ctx, time.Until(t)) }

// Wake wakes the goroutine that receives from a channel with a buffer of one, now or later. It
// never blocks.
func Wake(c chan<- struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}
