package ratelimit

import (
	"sync"
	"time"
)

// Counter counts events by key, in fixed windows. Any goroutine may use it, and the zero value is
// ready for use.
type Counter[K comparable] struct {
	mu     sync.Mutex
	since  time.Time
	counts map[K]int
}

// Allow counts an event, and reports whether it is within the limit for the current window. All
// calls must pass the same window.
func (c *Counter[K]) Allow(key K, limit int, window time.Duration, now time.Time) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if now.Sub(c.since) >= window {
		c.since = now
		c.counts = map[K]int{}
	}
	c.counts[key]++
	return c.counts[key] <= limit
}
