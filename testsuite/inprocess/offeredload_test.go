package inprocess

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"time"
)

// offeredLoad starts puts on a schedule, whether or not the earlier ones have ended.
type offeredLoad struct {
	front   *loadedFrontEnd
	value   []byte
	timeout time.Duration
	// keys is the number of keys that are written in turn.
	keys int64
	// perPut is the inverse of the measured capacity.
	perPut time.Duration
	puts   atomic.Int64
}

// measure finds the capacity with callers that wait for their responses.
func (l *offeredLoad) measure() {
	began := time.Now()
	var c loadedCalls
	for range 16 {
		c.running.Go(func() {
			for time.Since(began) < 3*time.Second && c.failure.Load() == nil {
				l.put(&c)
			}
		})
	}
	c.running.Wait()
	l.perPut = time.Since(began) / time.Duration(max(c.succeeded.Load(), 1))
}

func (l *offeredLoad) put(c *loadedCalls) {
	ctx, cancel := context.WithTimeout(context.Background(), l.timeout)
	defer cancel()
	if err := l.front.put(ctx, fmt.Appendf(nil, "load/%d", l.puts.Add(1)%l.keys), l.value); err != nil {
		c.failure.Store(&err)
		return
	}
	c.succeeded.Add(1)
}

// offer starts n puts, and returns without waiting for their responses.
func (l *offeredLoad) offer(n int, interval time.Duration) *loadedCalls {
	c := &loadedCalls{offered: int64(n)}
	for range n {
		c.running.Go(func() { l.put(c) })
		time.Sleep(interval)
	}
	return c
}

// offerFor offers a percentage of the capacity for some time.
func (l *offeredLoad) offerFor(d time.Duration, percent int) *loadedCalls {
	interval := l.perPut * 100 / time.Duration(percent)
	return l.offer(int(d/interval), interval)
}

// loadedCalls are the puts of one phase.
type loadedCalls struct {
	running   sync.WaitGroup
	offered   int64
	succeeded atomic.Int64
	failure   atomic.Pointer[error]
}

// require waits for the puts, of which a percentage must succeed.
func (c *loadedCalls) require(when string, percent int64) error {
	c.running.Wait()
	switch n := c.succeeded.Load(); {
	case c.offered < 20:
		return fmt.Errorf("the capacity allows only %d puts %s", c.offered, when)
	case n < c.offered*percent/100:
		return fmt.Errorf("%d of %d puts %s have succeeded: %w", n, c.offered, when, *c.failure.Load())
	}
	return nil
}
