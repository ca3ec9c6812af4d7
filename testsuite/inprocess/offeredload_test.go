package inprocess_test

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"time"
)

// offeredLoad starts calls on a schedule, whether or not the earlier ones have ended.
type offeredLoad struct {
	front   *loadedFrontEnd
	value   []byte
	timeout time.Duration
	// keys is the number of keys that are used in turn.
	keys int64
	// reading makes the calls gets instead of puts.
	reading bool
	// mixedTimeouts gives a few calls a much longer timeout.
	mixedTimeouts atomic.Bool
	// perCall is the inverse of the measured capacity.
	perCall time.Duration
	calls   atomic.Int64
}

// measure finds the capacity with callers that wait for their responses.
func (l *offeredLoad) measure() {
	began := time.Now()
	var c loadedCalls
	for range 16 {
		c.running.Go(func() {
			for time.Since(began) < 3*time.Second && c.failure.Load() == nil {
				l.call(&c)
			}
		})
	}
	c.running.Wait()
	l.perCall = time.Since(began) / time.Duration(max(c.succeeded.Load(), 1))
}

func (l *offeredLoad) call(c *loadedCalls) {
	n := l.calls.Add(1)
	timeout := l.timeout
	if l.mixedTimeouts.Load() && n%61 == 0 { // a prime, so that these calls use all keys
		timeout *= 4
	}
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	key := fmt.Appendf(nil, "load/%d", n%l.keys)
	var err error
	if l.reading {
		err = l.front.get(ctx, key)
	} else {
		err = l.front.put(ctx, key, l.value)
	}
	if err != nil {
		c.failure.Store(&err)
		return
	}
	c.succeeded.Add(1)
}

// offer starts n calls, and returns without waiting for their responses.
func (l *offeredLoad) offer(n int, interval time.Duration) *loadedCalls {
	c := &loadedCalls{offered: int64(n)}
	for range n {
		c.running.Go(func() { l.call(c) })
		time.Sleep(interval)
	}
	return c
}

// offerFor offers a percentage of the capacity for some time.
func (l *offeredLoad) offerFor(d time.Duration, percent int) *loadedCalls {
	interval := l.perCall * 100 / time.Duration(percent)
	return l.offer(int(d/interval), interval)
}

// minCalls is the smallest number of calls that is worth judging.
const minCalls = 20

// loadedCalls are the calls of one phase.
type loadedCalls struct {
	running   sync.WaitGroup
	offered   int64
	succeeded atomic.Int64
	failure   atomic.Pointer[error]
}

// require waits for the calls, of which a percentage must succeed.
func (c *loadedCalls) require(when string, percent int64) error {
	c.running.Wait()
	switch n := c.succeeded.Load(); {
	case c.offered < minCalls:
		return fmt.Errorf("the capacity allows only %d calls %s", c.offered, when)
	case n < c.offered*percent/100:
		return fmt.Errorf("%d of %d calls %s have succeeded: %w", n, c.offered, when, *c.failure.Load())
	}
	return nil
}
