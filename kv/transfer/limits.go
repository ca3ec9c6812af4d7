package transfer

import (
	"fmt"
	"time"
)

// Limits bound a transfer. Sender and receiver may use different limits.
type Limits struct {
	// ChunkBytes is the target size of a chunk's data, between 1 and MaxData.
	ChunkBytes int
	// Window is the maximum number of chunks in flight, at least 1.
	Window int
	// BytesPerSecond throttles the sender's data, including retransmissions; 0 means unlimited. The
	// rate must allow at least one chunk within a quarter of StallTimeout.
	BytesPerSecond int64
	// RetryAfter is how long the sender waits without progress before it probes the receiver. The
	// wait doubles after each probe, up to MaxRetryAfter.
	RetryAfter, MaxRetryAfter time.Duration
	// SilenceTimeout is how long the sender waits for any ack. It must exceed MaxRetryAfter.
	SilenceTimeout time.Duration
	// StallTimeout is how long the sender waits for a new highest position, or for the installation
	// of the snapshot. It must be at least SilenceTimeout.
	StallTimeout time.Duration
	// MaxRestarts is how often the receiver may fall back to an earlier position.
	MaxRestarts int
	// IdleTimeout is how long the receiver waits for a chunk before it discards an incomplete
	// snapshot.
	IdleTimeout time.Duration
}

// DefaultLimits returns limits that suit a local network.
func DefaultLimits() Limits {
	return Limits{
		ChunkBytes:     256 << 10,
		Window:         4,
		RetryAfter:     500 * time.Millisecond,
		MaxRetryAfter:  4 * time.Second,
		SilenceTimeout: 20 * time.Second,
		StallTimeout:   5 * time.Minute,
		MaxRestarts:    16,
		IdleTimeout:    2 * time.Minute,
	}
}

// Check returns an error that describes the first invalid limit, or nil.
func (l *Limits) Check() error {
	bad := func(format string, args ...any) error {
		return fmt.Errorf("transfer: limits: "+format, args...)
	}
	switch {
	case l.ChunkBytes < 1 || l.ChunkBytes > MaxData:
		return bad("ChunkBytes is %d, it must be 1 to %d", l.ChunkBytes, MaxData)
	case l.Window < 1:
		return bad("Window is %d, it must be at least 1", l.Window)
	case l.BytesPerSecond < 0:
		return bad("BytesPerSecond is %d, it must not be negative", l.BytesPerSecond)
	case l.RetryAfter <= 0 || l.MaxRetryAfter < l.RetryAfter:
		return bad("RetryAfter is %v and MaxRetryAfter %v, they must be positive and ascending", l.RetryAfter, l.MaxRetryAfter)
	case l.SilenceTimeout <= l.MaxRetryAfter:
		return bad("SilenceTimeout is %v, it must exceed MaxRetryAfter %v", l.SilenceTimeout, l.MaxRetryAfter)
	case l.StallTimeout < l.SilenceTimeout:
		return bad("StallTimeout is %v, it must be at least SilenceTimeout %v", l.StallTimeout, l.SilenceTimeout)
	case l.MaxRestarts < 0:
		return bad("MaxRestarts is %d, it must not be negative", l.MaxRestarts)
	case l.IdleTimeout <= 0:
		return bad("IdleTimeout is %v, it must be positive", l.IdleTimeout)
	}
	if l.BytesPerSecond > 0 {
		if need := float64(l.ChunkBytes) / l.StallTimeout.Seconds() * 4; float64(l.BytesPerSecond) < need {
			return bad("BytesPerSecond is %d, it must be at least %.0f: a chunk has to pass within a quarter of StallTimeout", l.BytesPerSecond, need)
		}
	}
	return nil
}

// mustBeValid panics if the limits are invalid.
func (l *Limits) mustBeValid() {
	if err := l.Check(); err != nil {
		panic(err.Error())
	}
}
