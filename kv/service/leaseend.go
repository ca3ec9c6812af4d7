package service

import (
	"context"
	"sync"
	"time"

	"github.com/holdfastdb/holdfast/kv/client"
	"github.com/holdfastdb/holdfast/kv/client/core"
)

// endLease ends a lease in all of its partitions, and waits until its keys are gone (PLAIN-6).
// found is set if anything was left of it.
func (s *Service) endLease(ctx context.Context, c *client.Client, id uint64) (found bool, err error) {
	layout, err := c.Layout(ctx)
	if err != nil {
		return false, err
	}
	// The record goes first, because no part can be added without it.
	key := recordKey(id)
	res, err := c.Batch(ctx, []core.Item{{Kind: core.Get, Key: key}, {Kind: core.Delete, Key: key}, {Kind: core.EndLease, Key: key, Lease: id}})
	if err != nil {
		return false, err
	}
	var r record
	var parts [][]byte
	if r.decode(res.Value) && r.belongsTo(layout) {
		parts = append(r.Keys, key)
	} else {
		parts = layout.KeyOfEachPartition()
	}
	found, err = c.RevokeLease(ctx, id, parts)
	if err == nil {
		s.late.forget(id)
	}
	return found || res.Found || res.Items[2].Found, err
}

// ended is called for a lease that has lost its record or another part. It returns errNoLease once
// nothing is left of the lease.
func (x *Execution) ended(ctx context.Context, id uint64) error {
	if _, err := x.awaitCleanup(ctx, id); err != nil {
		return notApplied(ctx, err)
	}
	return errNoLease
}

const (
	// endTimeout is how long the node tries to end a lease when no call waits for that.
	endTimeout = 10 * time.Second
	// maxDetachedCleanups bounds the cleanups that may outlive their calls.
	maxDetachedCleanups = 256
)

// cleanup is a call of endLease for a lease that has already ended. It may write to all partitions,
// and the holder repeats its call until it has a response. On a slow cluster, no cleanup would ever
// finish if each call had its own. So the calls share one, which outlives their deadlines.
type cleanup struct {
	// found and err are valid once done is closed.
	done  chan struct{}
	found bool
	err   error
	// reported is closed when a call has taken the result.
	reported chan struct{}
}

// awaitCleanup starts or joins the cleanup of a lease, and waits for its result.
func (x *Execution) awaitCleanup(ctx context.Context, id uint64) (found bool, err error) {
	s := x.service
	for {
		entry, joined := s.cleanups.LoadOrStore(id, &cleanup{done: make(chan struct{}), reported: make(chan struct{})})
		c := entry.(*cleanup)
		if !joined {
			s.running.Go(func() { s.runCleanup(ctx, x.Client, id, c) })
		}
		select {
		case <-c.done:
		case <-ctx.Done():
			return false, interrupted(ctx.Err(), context.Cause(ctx))
		}
		if s.cleanups.CompareAndDelete(id, c) {
			close(c.reported)
		}
		if c.err == nil || !joined {
			return c.found && !joined, c.err
		}
	}
}

// runCleanup executes a cleanup for the call with the context ctx.
func (s *Service) runCleanup(ctx context.Context, own *client.Client, id uint64, c *cleanup) {
	if s.detachedCleanups.TryAcquire() {
		defer s.detachedCleanups.Release()
		timeout := endTimeout
		if deadline, ok := ctx.Deadline(); ok {
			timeout += time.Until(deadline)
		}
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(s.stopping, timeout)
		defer cancel()
	}
	c.found, c.err = s.endLease(ctx, own, id)
	if c.err != nil && s.Stopping() {
		c.err = ErrStopping
	}
	close(c.done)
	// The holder may be between two calls, or its next call may go to another node.
	select {
	case <-c.reported:
	case <-ctx.Done():
		s.cleanups.CompareAndDelete(id, c)
	}
}

// lateParts ends the parts that this node has added late in the life of a lease. Such a part starts
// with a whole TTL, since a renewal may be under way. If there is none, the part outlasts the
// record, and would block a lock until somebody asks about the lease.
type lateParts struct {
	service *Service
	mu      sync.Mutex
	byLease map[uint64]*latePart
}

type latePart struct {
	// timer fires when the record is due to expire, and expires is when the part is.
	timer   *time.Timer
	expires time.Time
}

const (
	// lateSlack is how long a part may outlast its record.
	lateSlack = 100 * time.Millisecond
	// maxLateLeases bounds lateParts. The parts of further leases expire on their own.
	maxLateLeases = 64 << 10
)

// add notes that a part of a lease has just been given a whole TTL.
func (p *lateParts) add(l *lease) {
	if l.ttl()-l.remaining < lateSlack {
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	part := p.byLease[l.id]
	if part == nil {
		if len(p.byLease) >= maxLateLeases || p.service.Stopping() {
			return
		}
		id := l.id // the timer must not keep the record, which may be large
		part = &latePart{timer: time.AfterFunc(l.remaining, func() { p.check(id) })}
		p.byLease[l.id] = part
	}
	part.expires = time.Now().Add(l.ttl())
}

// check ends a lease whose record has expired. Otherwise it waits again, unless the lease was
// renewed.
func (p *lateParts) check(id uint64) {
	s := p.service
	if !s.enter() {
		return
	}
	defer s.running.Done()
	ctx, cancel := context.WithTimeout(s.stopping, endTimeout)
	defer cancel()
	var record client.Result
	c, err := s.coordination.open()
	if err == nil {
		record, err = c.TTL(ctx, recordKey(id))
	}
	if err == nil && !record.Found {
		_, _ = s.endLease(ctx, c, id) // after a failure the lease is still listed, and is checked again
	}
	wait := max(record.TTL, lateSlack/2)
	p.mu.Lock()
	defer p.mu.Unlock()
	if part := p.byLease[id]; part != nil && time.Until(part.expires) > wait+lateSlack {
		part.timer.Reset(wait)
	} else {
		delete(p.byLease, id)
	}
}

func (p *lateParts) forget(id uint64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if part := p.byLease[id]; part != nil {
		part.timer.Stop()
		delete(p.byLease, id)
	}
}

// stop stops all timers. The service must be stopping.
func (p *lateParts) stop() {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, part := range p.byLease {
		part.timer.Stop()
	}
	clear(p.byLease)
}
