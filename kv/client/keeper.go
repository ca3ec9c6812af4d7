package client

import (
	"context"
	"sync"
	"time"

	"github.com/holdfastdb/holdfast/internal/sleep"
	"github.com/holdfastdb/holdfast/kv/client/core"
	"github.com/holdfastdb/holdfast/kv/env"
)

// kept is a core.Lease or a core.Lock.
type kept interface {
	Ended(now env.Instant) bool
	Ops(now env.Instant) []core.Op
	Done(now env.Instant, tag any, r *core.Result, err *core.Error)
	Deadline() env.Instant
}

// keeper drives a lease or a lock from its own goroutine until it ends.
type keeper struct {
	client *Client
	// held is canceled when the lease or lock ends, when lose is called, or when the client closes.
	held context.Context
	lose context.CancelFunc

	// mu guards kept.
	mu   sync.Mutex
	kept kept
	// changed wakes the keeper after another goroutine has changed kept. turned is signaled after
	// each turn.
	changed, turned chan struct{}
}

func (c *Client) keep(what kept) *keeper {
	k := &keeper{client: c, kept: what, changed: make(chan struct{}, 1), turned: make(chan struct{}, 1)}
	k.held, k.lose = context.WithCancel(c.closing)
	c.leases.Go(k.run)
	return k
}

func (k *keeper) run() {
	defer k.lose()
	f := newFlight(k.client)
	defer f.cancel()
	timer := time.NewTimer(0)
	defer timer.Stop()
	for k.held.Err() == nil {
		ops, at := k.turn(f.take())
		f.submit(ops)
		sleep.Wake(k.turned)
		if at == 0 {
			return
		}
		timer.Reset(min(at.Sub(k.client.now()), time.Hour))
		select {
		case <-f.ready:
		case <-k.changed:
		case <-timer.C:
		case <-k.held.Done():
		}
	}
}

// turn delivers results. It returns the operations to submit and the time of the next turn, which
// is 0 if the lease or lock has ended.
func (k *keeper) turn(results []flightResult) (ops []core.Op, next env.Instant) {
	k.mu.Lock()
	defer k.mu.Unlock()
	now := k.client.now()
	for i := range results {
		d := &results[i]
		r := &d.Result
		if d.Err != nil {
			r = nil
		}
		k.kept.Done(now, d.tag, r, d.Err)
	}
	ops = k.kept.Ops(now)
	if k.kept.Ended(now) {
		return nil, 0
	}
	return ops, k.kept.Deadline()
}
