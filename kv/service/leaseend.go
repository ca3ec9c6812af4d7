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
	// A cleanup may write to every partition, and the holder keeps renewing until it has a response.
	// If each renewal had its own cleanup, a slow cluster would never finish any of them.
	own := &cleanup{done: make(chan struct{})}
	for {
		other, running := x.service.cleanups.LoadOrStore(id, own)
		if !running {
			break
		}
		select {
		case <-other.(*cleanup).done:
		case <-ctx.Done():
			return interrupted(ctx.Err(), context.Cause(ctx))
		}
		if other.(*cleanup).err == nil {
			return errNoLease
		}
	}
	_, own.err = x.service.endLease(ctx, x.Client, id)
	x.service.cleanups.Delete(id)
	close(own.done)
	if own.err != nil {
		return notApplied(ctx, own.err)
	}
	return errNoLease
}

// cleanup is a call of endLease for a lease that has already ended. err is valid after done.
type cleanup struct {
	done chan struct{}
	err  error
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
	// lateTimeout bounds one attempt to end a lease.
	lateTimeout = 10 * time.Second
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
	ctx, cancel := context.WithTimeout(s.stopping, lateTimeout)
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
