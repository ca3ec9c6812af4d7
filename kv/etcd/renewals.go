package etcd

import (
	"context"
	"sync"
	"time"

	"github.com/holdfastdb/holdfast/internal/stack"
	"github.com/holdfastdb/holdfast/kv/client"
	"github.com/holdfastdb/holdfast/kv/etcdpb"
	"github.com/holdfastdb/holdfast/kv/service"
)

const (
	// maxRenewalWait bounds how long renewals wait for the previous command. On a slow disk or link
	// several commands are therefore in flight, and no lease is renewed noticeably later.
	maxRenewalWait = 25 * time.Millisecond
	// sharedRenewalTimeout ends a command before the calls that share it, so that they learn whether
	// it may have been applied.
	sharedRenewalTimeout = requestTimeout - 100*time.Millisecond
)

var errRenewalPending = service.Errorf(service.Unknown, "the call has ended before its renewal")

// renewals lets the streams of a keyspace share the commands that renew their leases. The renewals
// that arrive while one command is in flight form the next.
type renewals struct {
	mu sync.Mutex
	// newest is the last batch that was created, or nil.
	newest *renewalBatch
}

// renewalBatch is one command.
type renewalBatch struct {
	// renewals.mu guards ids and sent.
	ids  []uint64
	sent bool
	// done is closed once reply and err are set.
	done  chan struct{}
	reply reply
	err   error
}

// renewTogether renews leases with a command that others may share. The reply only has these
// leases.
func (sp *space) renewTogether(ctx context.Context, own *client.Client, ids []uint64) (reply, error) {
	b, first := sp.joinRenewals(own, ids)
	select {
	case <-b.done:
	case <-ctx.Done():
		return reply{}, errRenewalPending
	}
	if b.err != nil || b.reply.Failure != etcdpb.Failure_SUCCESS {
		return b.reply, b.err
	}
	part := &etcdpb.Reply{Revision: b.reply.Revision, Leases: b.reply.Leases[first:][:len(ids)]}
	return reply{Reply: part, node: b.reply.node, index: b.reply.index}, nil
}

// joinRenewals adds leases to a batch that has not been sent, and returns the position of the
// first.
func (sp *space) joinRenewals(own *client.Client, ids []uint64) (b *renewalBatch, first int) {
	r := &sp.renewals
	r.mu.Lock()
	defer r.mu.Unlock()
	b = r.newest
	if b == nil || b.sent || len(b.ids)+len(ids) > sp.cfg.Limits.Renewals {
		b = &renewalBatch{done: make(chan struct{})}
		go sp.sendRenewals(own, b, r.newest)
		r.newest = b
	}
	first = len(b.ids)
	b.ids = append(b.ids, ids...)
	return b, first
}

// sendRenewals executes a batch after the previous one, which may be nil. It does not depend on any
// call, and ends at the latest when the service closes its client.
func (sp *space) sendRenewals(own *client.Client, b, previous *renewalBatch) {
	stack.Grow()
	defer close(b.done)
	ctx, cancel := context.WithTimeout(sp.closed, sharedRenewalTimeout)
	defer cancel()
	if previous != nil {
		select {
		case <-previous.done:
		case <-time.After(maxRenewalWait):
		}
	}
	sp.renewals.mu.Lock()
	b.sent = true
	sp.renewals.mu.Unlock()
	op, err := operation(sp.name, &etcdpb.Command{Renew: b.ids})
	if err != nil {
		b.err = err
		return
	}
	b.reply, b.err = exchange(ctx, own, op)
}
