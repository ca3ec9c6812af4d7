package keydialog

import (
	"bytes"
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"github.com/holdfastdb/holdfast/internal/sleep"
	"github.com/holdfastdb/holdfast/kv/client"
	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/kv/kvpb/storepb"
	"github.com/holdfastdb/holdfast/testsuite/clients/dialog"
)

// This file has the leases and the locks of Store.

const (
	maxLeaseTTL   = 10 * 365 * 24 * time.Hour
	maxLockWaitMs = uint64(time.Hour / time.Millisecond)
)

// place is the place of a lease in the queue of a lock.
type place struct {
	request *storepb.LockRequest
	// claimant is the request that has joined last, in a contest.
	claimant *storepb.LockRequest
	// token is 0 until a response has shown it.
	token uint64
	// waiting is the call that waits with the place, or nil. It goes to node, under condition.
	waiting   *dialog.Inbox[storepb.LockResponse]
	node      int
	condition *dialog.Condition
}

func lockKeys(name string) string { return "lock/{" + name + "}/" }

// records returns the number of keys with which the store describes its leases and locks.
func (d *Dialog) records() int {
	n := len(d.leaseTTLs)
	for _, queue := range d.queues {
		n += 2 * len(queue)
	}
	return n
}

// KeyCount returns what nodes must report about the keys, which include those records. It asks the
// cluster for the size of the records.
func (d *Dialog) KeyCount(ctx context.Context) (*kvpb.KeyCount, error) {
	total := &kvpb.KeyCount{Keys: uint64(len(d.Keys.entries) + d.records()), Expiring: uint64(d.records())}
	for _, e := range d.Keys.entries {
		total.Expiring += uint64(count(e.TTL != 0))
	}
	all, err := d.Operator.Go.List(ctx, client.ListSpec{})
	for _, pair := range all.Pairs {
		total.Bytes += uint64(len(pair.Key) + len(pair.Value))
	}
	return total, err
}

// lease draws one of the newest leases of the client, which may have ended. Sometimes it draws the
// lease of any identity, or an invalid ID.
func (d *Dialog) lease() string {
	if d.focus != nil {
		return dialog.Pick(d.Session, d.focus.leases...)
	}
	leases := d.leases[max(len(d.leases)-4, 0):]
	if d.OneIn(5) {
		leases = d.granted
	}
	if len(leases) == 0 || d.OneIn(40) {
		return dialog.Pick(d.Session, "0", "1", "no lease")
	}
	return dialog.Pick(d.Session, leases...)
}

func (d *Dialog) lockName() string {
	if d.focus != nil {
		return d.focus.lockName
	}
	return d.Prefix + dialog.Pick(d.Session, "a", "a", "b")
}

func (d *Dialog) leaseSteps() []dialog.Step {
	if d.leaseTTLs == nil {
		d.leaseTTLs = map[string]time.Duration{}
		d.queues = map[string][]*place{}
		d.tokens = map[string]uint64{}
		d.bulkyLeases = map[string]bool{}
	}
	return []dialog.Step{
		{Method: "Store.GrantLease", Weight: 3, Do: d.grantLease},
		{Method: "Store.KeepAlive", Weight: 2, Do: d.keepAlive},
		{Method: "Store.GetLease", Weight: 2, Do: d.getLease},
		{Method: "Store.RevokeLease", Weight: 1, Do: func(ctx context.Context) { d.revoke(ctx, draw(d, &storepb.RevokeLeaseRequest{})) }},
	}
}

func (d *Dialog) lockSteps() []dialog.Step {
	return []dialog.Step{
		{Method: "Store.Lock", Weight: 7, Do: d.lock},
		{Method: "Store.Unlock", Weight: 3, Do: d.unlock},
		{Method: "Store.GetLock", Weight: 2, Do: d.getLock},
		{Weight: 1, Do: func(ctx context.Context) {
			node := d.anyNode()
			d.cancelWaiters(ctx, func(at int) bool { return at == node })
		}},
	}
}

func (d *Dialog) grantLease(ctx context.Context) { d.grant(ctx, draw(d, &storepb.GrantLeaseRequest{})) }

func (d *Dialog) grant(ctx context.Context, in *storepb.GrantLeaseRequest) (lease string) {
	out, ok := callStore(ctx, d, "Store.GrantLease", storepb.StoreClient.GrantLease, in,
		func(p *prediction, in *storepb.GrantLeaseRequest, got *storepb.GrantLeaseResponse) *storepb.GrantLeaseResponse {
			p.duration(in.TtlMs, time.Second, maxLeaseTTL)
			return got
		})
	if ok {
		d.leases = append(d.leases, out.Lease)
		d.granted = append(d.granted, out.Lease)
		d.leaseTTLs[out.Lease] = milliseconds(in.TtlMs)
	}
	return out.GetLease()
}

func (d *Dialog) keepAlive(ctx context.Context) { d.renew(ctx, draw(d, &storepb.KeepAliveRequest{})) }

func (d *Dialog) renew(ctx context.Context, in *storepb.KeepAliveRequest) {
	callStore(ctx, d, "Store.KeepAlive", storepb.StoreClient.KeepAlive, in,
		func(p *prediction, in *storepb.KeepAliveRequest, _ *storepb.KeepAliveResponse) *storepb.KeepAliveResponse {
			ttl := p.lease(in.Lease)
			p.failIf(ttl == 0, codes.NotFound)
			return &storepb.KeepAliveResponse{TtlMs: uint64(ttl.Milliseconds())}
		})
}

func (d *Dialog) getLease(ctx context.Context) {
	callStore(ctx, d, "Store.GetLease", storepb.StoreClient.GetLease, draw(d, &storepb.GetLeaseRequest{}),
		func(p *prediction, in *storepb.GetLeaseRequest, got *storepb.GetLeaseResponse) *storepb.GetLeaseResponse {
			ttl := p.lease(in.Lease)
			return &storepb.GetLeaseResponse{Found: ttl != 0, TtlMs: uint64(ttl.Milliseconds()), RemainingMs: remaining(got.GetRemainingMs(), ttl)}
		})
}

func (d *Dialog) revoke(ctx context.Context, in *storepb.RevokeLeaseRequest) {
	_, ok := callStore(ctx, d, "Store.RevokeLease", storepb.StoreClient.RevokeLease, in,
		func(p *prediction, in *storepb.RevokeLeaseRequest, _ *storepb.RevokeLeaseResponse) *storepb.RevokeLeaseResponse {
			p.keys.endLease(in.Lease)
			return &storepb.RevokeLeaseResponse{Found: p.lease(in.Lease) != 0}
		})
	if ok {
		delete(d.leaseTTLs, in.Lease)
		for _, name := range slices.Sorted(maps.Keys(d.queues)) {
			d.removePlace(ctx, name, in.Lease)
		}
	}
}

// placeOf returns the position of a lease in the queue of a lock, or -1.
func (d *Dialog) placeOf(name, lease string) int {
	return slices.IndexFunc(d.queues[name], func(p *place) bool { return p.request.Lease == lease })
}

// dropPlace removes a lease from a queue of the model, and returns its call if one waits.
func (d *Dialog) dropPlace(name, lease string) (waiting *dialog.Inbox[storepb.LockResponse]) {
	if at := d.placeOf(name, lease); at >= 0 {
		waiting = d.queues[name][at].waiting
		d.queues[name] = slices.Delete(d.queues[name], at, at+1)
	}
	if len(d.queues[name]) == 0 {
		delete(d.queues, name)
	}
	return waiting
}

// removePlace removes a lease from a queue, and requires that its call, if one waits, ends.
func (d *Dialog) removePlace(ctx context.Context, name, lease string) {
	waiting := d.dropPlace(name, lease)
	if waiting == nil {
		return
	}
	defer waiting.Close()
	d.Await(ctx, func() error {
		responses, err := waiting.Take()
		if code := status.Code(err); len(responses) > 0 || code != codes.NotFound && code != codes.Aborted {
			return fmt.Errorf("lease %s has lost its place in the queue of %q, but its call has returned %v (%v)", lease, name, responses, err)
		}
		return nil
	})
}

// predictLock predicts a call of Lock that does not have to wait.
func (p *prediction) predictLock(in *storepb.LockRequest, got *storepb.LockResponse) *storepb.LockResponse {
	const maxLockValue = 64 << 10
	p.failIf(len(in.Value) > maxLockValue, codes.InvalidArgument)
	p.failIf(p.lease(in.Lease) == 0, codes.NotFound)
	return p.acquire(in, got)
}

// acquire is predictLock without the check of the lease.
func (p *prediction) acquire(in *storepb.LockRequest, got *storepb.LockResponse) *storepb.LockResponse {
	p.Need(dialog.Prefix(dialog.ReadWrite, lockKeys(in.Name)))
	p.MayGrow = dialog.SmallGrowth
	if len(in.Value) > smallValue {
		p.MayGrow = dialog.BulkGrowth
	}
	queue := p.queues[in.Name]
	if p.placeOf(in.Name, in.Lease) < 0 && (len(queue) == 0 || in.WaitMs > 0) {
		p.Grows = p.MayGrow
	}
	if p.bulkyLeases[in.Lease] { // The call may add a partition to the record.
		p.MayGrow = dialog.BulkGrowth
	}
	if len(queue) > 0 && queue[0].request.Lease != in.Lease {
		return &storepb.LockResponse{}
	}
	token := max(got.GetFencingToken(), p.tokens[in.Name]+1)
	if len(queue) > 0 && queue[0].token != 0 {
		token = queue[0].token
	}
	guard := &storepb.Condition{Key: []byte(lockKeys(in.Name) + in.Lease), Expect: &storepb.Condition_Version{Version: token}}
	if real := got.GetGuard().GetKey(); bytes.HasPrefix(real, guard.Key) {
		guard.Key = real
	}
	return &storepb.LockResponse{Acquired: true, FencingToken: token, Guard: guard}
}

func (d *Dialog) lock(ctx context.Context) {
	in := draw(d, &storepb.LockRequest{})
	at := d.placeOf(in.Name, in.Lease)
	if at > 0 {
		return // Which of two calls gives up a place that they share is a matter of timing.
	}
	p := d.predict(in)
	if !p.predictLock(in, nil).Acquired && in.WaitMs > 0 && len(p.errors) == 0 && d.Condition.Allows(&p.Demand) {
		d.awaitLock(ctx, in)
		return
	}
	out, ok := callStore(ctx, d, "Store.Lock", storepb.StoreClient.Lock, in, (*prediction).predictLock)
	if ok && out.Acquired && at < 0 {
		d.queues[in.Name] = []*place{{request: in, token: out.FencingToken}}
		d.tokens[in.Name] = out.FencingToken
	}
	if ok && !out.Acquired {
		d.awaitQueue(ctx, in.Name)
	}
}

// awaitLock begins a call that has to wait.
func (d *Dialog) awaitLock(ctx context.Context, in *storepb.LockRequest) {
	waiting, cancel := context.WithCancel(ctx)
	p := &place{request: in, node: d.anyNode(), condition: d.Condition}
	store := d.storeAt(p.node)
	p.waiting = dialog.ReceiveOne(cancel, func() (*storepb.LockResponse, error) { return store.Lock(waiting, in) })
	d.Logf("Store.Lock {%v} begins to wait at node %d", in, p.node+1)
	d.queues[in.Name] = append(d.queues[in.Name], p)
	d.awaitQueue(ctx, in.Name)
}

// awaitQueue waits until a queue has the length that the model has.
func (d *Dialog) awaitQueue(ctx context.Context, name string) {
	d.Await(ctx, func() error {
		got, err := d.Operator.storeAt(0).List(ctx, &storepb.ListRequest{Prefix: []byte(lockKeys(name)), CountOnly: true})
		if err != nil || int(got.Count) != len(d.queues[name]) {
			return fmt.Errorf("the queue of %q has %d places in place of %d (%v)", name, got.GetCount(), len(d.queues[name]), err)
		}
		return nil
	})
	sleep.For(ctx, 20*time.Millisecond) // The records of the lease follow.
}

// settleLocks requires that the first call in each queue returns, and no other.
func (d *Dialog) settleLocks(ctx context.Context) {
	for _, name := range slices.Sorted(maps.Keys(d.queues)) {
		for at, p := range d.queues[name] {
			if p.waiting != nil {
				d.Await(ctx, func() error { return d.checkWaiter(p, at == 0) })
			}
		}
	}
}

func (d *Dialog) checkWaiter(p *place, isFirst bool) (missing error) {
	responses, err := p.waiting.Take()
	switch {
	case len(responses) == 0 && err == nil && isFirst:
		return fmt.Errorf("Store.Lock {%v} still waits, although it is the first in its queue", p.request)
	case len(responses) == 0 && err == nil:
		return nil
	case len(responses) == 0 || !isFirst || !proto.Equal(responses[0], d.predict(p.request).predictLock(p.request, responses[0])):
		d.Violate("store/lock", "Store.Lock {%v} returned %v (%v). It is the first in its queue: %t, and the last token was %d",
			p.request, responses, err, isFirst, d.tokens[p.request.Name])
		return nil
	}
	p.waiting.Close()
	p.token = responses[0].FencingToken
	p.waiting = nil
	d.tokens[p.request.Name] = p.token
	d.Count("waiting calls predicted in dialogs", 1)
	return nil
}

// cancelWaiters cancels the calls that wait at some nodes, and requires that they leave their
// queues.
func (d *Dialog) cancelWaiters(ctx context.Context, atNode func(int) bool) {
	for _, name := range slices.Sorted(maps.Keys(d.queues)) {
		before := len(d.queues[name])
		d.queues[name] = slices.DeleteFunc(d.queues[name], func(p *place) bool {
			canceled := p.waiting != nil && atNode(p.node)
			if canceled {
				d.Logf("Store.Lock {%v} is canceled", p.request)
				p.waiting.Close()
			}
			return canceled
		})
		if len(d.queues[name]) < before {
			d.awaitQueue(ctx, name)
		}
	}
}

// denyWaiters requires that the waiting calls which have lost their permissions are denied, and
// leave their queues.
func (d *Dialog) denyWaiters(ctx context.Context) {
	for _, name := range slices.Sorted(maps.Keys(d.queues)) {
		d.queues[name] = slices.DeleteFunc(d.queues[name], func(p *place) bool {
			if p.waiting == nil || p.condition.Permits(dialog.Prefix(dialog.ReadWrite, lockKeys(name))) {
				return false
			}
			d.Await(ctx, func() error {
				if responses, err := p.waiting.Take(); len(responses) > 0 || status.Code(err) != codes.PermissionDenied {
					return fmt.Errorf("Store.Lock {%v} has lost its permissions, but has returned %v (%v)", p.request, responses, err)
				}
				return nil
			})
			d.Count("calls that lost their permissions in dialogs", 1)
			return true
		})
		d.awaitQueue(ctx, name)
	}
}

func (d *Dialog) unlock(ctx context.Context) {
	in := draw(d, &storepb.UnlockRequest{})
	if queue := d.queues[in.Name]; len(queue) > 0 && slices.Contains(d.leases, queue[0].request.Lease) && !d.OneIn(3) {
		in.Lease = queue[0].request.Lease
		in.FencingToken = dialog.Pick(d.Session, 0, queue[0].token, queue[0].token+1)
	}
	out, ok := callStore(ctx, d, "Store.Unlock", storepb.StoreClient.Unlock, in, (*prediction).unlock)
	if ok && out.Released {
		d.removePlace(ctx, in.Name, in.Lease)
	}
}

func (p *prediction) unlock(in *storepb.UnlockRequest, _ *storepb.UnlockResponse) *storepb.UnlockResponse {
	p.lease(in.Lease)
	p.Need(dialog.Prefix(dialog.ReadWrite, lockKeys(in.Name)))
	at := p.placeOf(in.Name, in.Lease)
	return &storepb.UnlockResponse{Released: at >= 0 && (in.FencingToken == 0 || in.FencingToken == p.queues[in.Name][at].token)}
}

func (d *Dialog) getLock(ctx context.Context) {
	callStore(ctx, d, "Store.GetLock", storepb.StoreClient.GetLock, draw(d, &storepb.GetLockRequest{}), (*prediction).getLock)
}

func (p *prediction) getLock(in *storepb.GetLockRequest, _ *storepb.GetLockResponse) *storepb.GetLockResponse {
	p.Need(dialog.Prefix(dialog.Read, lockKeys(in.Name)))
	for _, first := range p.queues[in.Name] {
		return &storepb.GetLockResponse{Held: true, FencingToken: first.token, Value: first.request.Value}
	}
	return &storepb.GetLockResponse{}
}
