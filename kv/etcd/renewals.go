package etcd

import (
	"context"
	"fmt"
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
// that arrive while one command is in flight form the next. Only clients that may write the same
// prefixes share a command.
type renewals struct {
	mu sync.Mutex
	// newest has the last batch of each group of clients, until it is done.
	newest map[string]*renewalBatch
}

// renewalBatch is one command.
type renewalBatch struct {
	group  string
	access *etcdpb.LeaseAccess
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
func (sp *space) renewTogether(ctx context.Context, own *client.Client, ids []uint64, access *etcdpb.LeaseAccess) (reply, error) {
	b, first := sp.joinRenewals(own, ids, access)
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
func (sp *space) joinRenewals(own *client.Client, ids []uint64, access *etcdpb.LeaseAccess) (b *renewalBatch, first int) {
	group := ""
	if access != nil {
		group = fmt.Sprintf("%q", access.Prefixes)
	}
	r := &sp.renewals
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.newest == nil {
		r.newest = map[string]*renewalBatch{}
	}
	b = r.newest[group]
	if b == nil || b.sent || len(b.ids)+len(ids) > sp.cfg.Limits.Renewals {
		b = &renewalBatch{group: group, access: access, done: make(chan struct{})}
		go sp.sendRenewals(own, b, r.newest[group])
		r.newest[group] = b
	}
	first = len(b.ids)
	b.ids = append(b.ids, ids...)
	return b, first
}

// sendRenewals executes a batch after the previous one, which may be nil. It does not depend on any
// call, and ends at the latest when the service closes its client.
func (sp *space) sendRenewals(own *client.Client, b, previous *renewalBatch) {
	stack.Grow()
	defer sp.renewals.finish(b)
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
	op, err := operation(sp.name, &etcdpb.Command{Renew: b.ids, LeaseAccess: b.access})
	if err != nil {
		b.err = err
		return
	}
	b.reply, b.err = exchange(ctx, own, op)
}

// finish passes the result of a batch to its calls.
func (r *renewals) finish(b *renewalBatch) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.newest[b.group] == b {
		delete(r.newest, b.group)
	}
	close(b.done)
}
