package redis

import (
	"context"
	"sync"
	"time"
)

// KeyCount is the number of keys in a cluster, and how many of them expire.
type KeyCount struct{ Keys, Expiring uint64 }

// keyCounter shares the calls of Config.CountKeys among all clients, so that at most one is in
// progress. The zero value is ready for use.
type keyCounter struct {
	mu sync.Mutex
	// latest is the most recent call, which may not have returned yet.
	latest *counting
}

// counting is one call of Config.CountKeys. count and err are set before done is closed.
type counting struct {
	began time.Time
	// retry is set if the previous call failed.
	retry bool
	done  chan struct{}
	count KeyCount
	err   error
}

func (c *counting) finished() bool {
	select {
	case <-c.done:
		return true
	default:
		return false
	}
}

// current returns the call in progress, or else one that began after since. It passes the function
// of a new call to spawn.
func (k *keyCounter) current(since time.Time, count func() (KeyCount, error), spawn func(func())) *counting {
	k.mu.Lock()
	defer k.mu.Unlock()
	if last := k.latest; last == nil || last.finished() && last.began.Before(since) {
		next := &counting{began: time.Now(), retry: last != nil && last.err != nil, done: make(chan struct{})}
		k.latest = next
		spawn(func() {
			defer close(next.done)
			next.count, next.err = count()
		})
	}
	return k.latest
}

// wait returns the result of the call, or an error if ctx ends first.
func (c *counting) wait(ctx context.Context) (KeyCount, error) {
	select {
	case <-c.done:
	case <-ctx.Done():
	}
	if !c.finished() {
		return KeyCount{}, ctx.Err()
	}
	return c.count, c.err
}
