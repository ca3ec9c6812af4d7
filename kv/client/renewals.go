package client

import (
	"context"

	"github.com/holdfastdb/holdfast/internal/sleep"
	"github.com/holdfastdb/holdfast/kv/kvop"
	"github.com/holdfastdb/holdfast/kv/kvpb"
)

// renewalQueue holds the renewals of key leases that wait for a link's second stream. A node reads
// each stream in order and only as fast as it can serve it, so on the first stream a renewal would
// wait for all bulk writes and scans that were sent before it. link.mu guards the fields.
type renewalQueue struct {
	// accepts is set while a goroutine serves the queue. Otherwise renewals take the first stream.
	accepts  bool
	requests []*kvpb.Request
	wake     chan struct{}
}

// mayOvertake reports whether a request only renews a lease, and has no session, so that its order
// relative to other requests does not matter.
func mayOvertake(r *kvpb.Request) bool { return r.Session == 0 && kvop.IsRenewal(r) }

// divert queues up to limit renewals, and returns the other requests. It overwrites reqs.
func (q *renewalQueue) divert(reqs []*kvpb.Request, limit int) []*kvpb.Request {
	others := reqs[:0]
	for _, r := range reqs {
		if q.accepts && mayOvertake(r) && len(q.requests) < limit {
			q.requests = append(q.requests, r)
			sleep.Wake(q.wake)
		} else {
			others = append(others, r)
		}
	}
	return others
}

// startRenewals serves the renewals until ctx ends or their stream breaks. It then moves the unsent
// renewals to the first stream, and closes the returned channel. Those that were sent time out and
// are retried.
func (l *link) startRenewals(ctx context.Context) <-chan struct{} {
	l.mu.Lock()
	l.renewals.accepts = true
	l.mu.Unlock()
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		select {
		case <-l.renewals.wake: // most clients have no leases, and need no second stream
			l.sendRenewals(ctx)
		case <-ctx.Done():
		}
		l.mu.Lock()
		l.queue = append(l.renewals.requests, l.queue...)
		l.renewals.accepts, l.renewals.requests = false, nil
		l.mu.Unlock()
		sleep.Wake(l.wake)
	}()
	return ended
}

// sendRenewals opens the second stream, and serves it until it ends.
func (l *link) sendRenewals(ctx context.Context) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	stream, err := l.openStream(ctx)
	if err != nil {
		return
	}
	received := make(chan struct{})
	go func() {
		defer close(received)
		_ = l.receive(stream) // the first stream reports why the connection was lost
	}()
	defer func() { <-received }() // Recv fails soon after Send has failed or ctx has ended
	for {
		for batch := l.takeRenewals(); len(batch) > 0; batch = l.takeRenewals() {
			if stream.Send(&kvpb.RequestBatch{Requests: batch}) != nil {
				return
			}
		}
		select {
		case <-l.renewals.wake:
		case <-received:
			return
		}
	}
}

// takeRenewals removes as many renewals from the queue as fit into one message.
func (l *link) takeRenewals() (batch []*kvpb.Request) {
	l.mu.Lock()
	defer l.mu.Unlock()
	q := &l.renewals
	n := fitInMessage(q.requests)
	batch, q.requests = q.requests[:n:n], q.requests[n:]
	return batch
}
