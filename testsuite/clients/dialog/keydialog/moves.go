package keydialog

import (
	"cmp"
	"context"
	"fmt"
	"math"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"github.com/holdfastdb/holdfast/kv/kvpb/storepb"
	"github.com/holdfastdb/holdfast/testsuite/clients/dialog"
)

// This file turns the calls of a contest into moves, whose steps change copies of the model.

// collected is a call that a contest will make, and then its result.
type collected[Out any] struct {
	*move
	out Out
	result
}

// collectCall adds a move, and gives it one step if predict is not nil.
func collectCall[In, Out proto.Message](d *Dialog, name string, in In, predict func(*prediction, In, Out) Out, send func(context.Context) (Out, result)) *collected[Out] {
	c := &collected[Out]{move: &move{}}
	c.Send = func(ctx context.Context) string {
		c.out, c.result = send(ctx)
		return fmt.Sprintf("%s {%.300v} returned {%.300v} (%v)", name, in, c.out, c.err)
	}
	if predict != nil {
		c.Steps = append(c.Steps, func(m *Dialog) []*Dialog {
			after := m.clone()
			p := after.predict(in)
			err := p.judge(c.result, c.out, predict(p, in, c.out))
			if c.err == nil {
				after.Keys = p.keys
			}
			return dialog.If(err == nil, after)
		})
	}
	d.focus.moves = append(d.focus.moves, c.move)
	return c
}

func collectStore[In, Out proto.Message](d *Dialog, name string, method storeMethod[In, Out], in In, predict func(*prediction, In, Out) Out) *collected[Out] {
	store := d.storeAt(d.anyNode())
	return collectCall(d, name, in, predict, func(ctx context.Context) (Out, result) { return invoke(ctx, store, method, in) })
}

// collect adds the moves for a Redis command in any form, and returns the words that they send.
func (s *socket) collect(name string) (words []string) {
	for _, cmd := range s.inAnyForm(s.drawCommand(name)) {
		words = append(words, cmd...)
		var reply any
		send := func(ctx context.Context) string {
			_, _ = s.conn.Write(AppendCommand(nil, cmd...)) // The reader notices an error.
			reply = s.receive(ctx, cmd)
			return fmt.Sprintf("%.60q returned %s", cmd, show(reply))
		}
		check := func(m *Dialog) []*Dialog {
			c := *s.connection
			c.Dialog = m.clone()
			if changed, exists := m.connections[s]; exists {
				c.state = changed
			}
			err := c.check(cmd, reply)
			if c.connections == nil {
				c.connections = map[*socket]state{}
			}
			c.connections[s] = c.state
			return dialog.If(err == nil, c.Dialog)
		}
		s.focus.moves = append(s.focus.moves, &move{Send: send, Steps: []func(*Dialog) []*Dialog{check}})
	}
	return words
}

func (d *Dialog) collectRevocation() {
	collectStore(d, "Store.RevokeLease", storepb.StoreClient.RevokeLease, &storepb.RevokeLeaseRequest{Lease: d.lease()},
		func(p *prediction, in *storepb.RevokeLeaseRequest, got *storepb.RevokeLeaseResponse) *storepb.RevokeLeaseResponse {
			p.keys.endLease(in.Lease)
			delete(p.leaseTTLs, in.Lease)
			for name := range p.queues {
				p.dropPlace(name, in.Lease)
			}
			return got // Each of several concurrent calls may find a part of the lease, or none.
		})
}

func (d *Dialog) collectGetLock() {
	collectStore(d, "Store.GetLock", storepb.StoreClient.GetLock, &storepb.GetLockRequest{Name: d.lockName()},
		func(p *prediction, in *storepb.GetLockRequest, got *storepb.GetLockResponse) *storepb.GetLockResponse {
			if queue := p.queues[in.Name]; len(queue) > 0 && queue[0].token == 0 {
				queue[0].token = got.GetFencingToken()
			}
			return p.getLock(in, got)
		})
}

func (d *Dialog) collectUnlock(in *storepb.UnlockRequest) {
	collectStore(d, "Store.Unlock", storepb.StoreClient.Unlock, in,
		func(p *prediction, in *storepb.UnlockRequest, got *storepb.UnlockResponse) *storepb.UnlockResponse {
			want := p.unlock(in, got)
			if want.Released {
				p.dropPlace(in.Name, in.Lease)
			}
			return want
		})
}

// collectLock adds a call of Lock, and a call that releases what it has acquired. The first joins
// the queue, learns its fate, and leaves the queue if it has failed. Calls with the same lease
// share a place, which only the last one to join may give up (PLAIN-4).
func (d *Dialog) collectLock() {
	wait := dialog.Pick(d.Session, 0, maxLockWaitMs, maxLockWaitMs)
	in := &storepb.LockRequest{Name: d.lockName(), Lease: d.lease(), Value: fmt.Append(nil, d.Rand.Uint32()), WaitMs: wait}
	c := collectStore(d, "Store.Lock", storepb.StoreClient.Lock, in, nil)
	join := func(m *Dialog) []*Dialog {
		after := m.clone()
		token := c.out.GetFencingToken()
		if at := m.placeOf(in.Name, in.Lease); at >= 0 {
			shared := after.queues[in.Name][at]
			shared.claimant = in
			shared.token = cmp.Or(shared.token, token)
			return dialog.If(token == 0 || token == shared.token, after)
		}
		after.queues[in.Name] = append(after.queues[in.Name], &place{request: in, claimant: in, token: token})
		after.tokens[in.Name] = max(m.tokens[in.Name], token)
		// While a lease is being revoked, a call may or may not get a place.
		return append(dialog.If(token == 0 || token > m.tokens[in.Name], after), dialog.If(m.leaseTTLs[in.Lease] == 0, m)...)
	}
	learn := func(m *Dialog) []*Dialog {
		p := m.predict(in)
		at := m.placeOf(in.Name, in.Lease)
		if status.Code(c.err) == codes.Aborted {
			return dialog.If(at < 0, m)
		}
		mayReturn := c.err != nil || at == 0 || at > 0 && wait == 0
		return dialog.If(mayReturn && p.judge(c.result, c.out, p.predictLock(in, c.out)) == nil, m)
	}
	leave := func(m *Dialog) []*Dialog {
		after := m.clone()
		if at := m.placeOf(in.Name, in.Lease); at >= 0 && m.queues[in.Name][at].claimant == in {
			after.dropPlace(in.Name, in.Lease)
		}
		return []*Dialog{after}
	}
	c.Steps = append(c.Steps, join, learn, leave)

	unlock := &storepb.UnlockRequest{Name: in.Name, Lease: in.Lease}
	send := c.Send
	c.Send = func(ctx context.Context) string {
		description := send(ctx)
		unlock.FencingToken = cmp.Or(c.out.GetFencingToken(), math.MaxUint64)
		if c.out.GetAcquired() {
			c.Steps = c.Steps[:2]
		}
		return description
	}
	d.collectUnlock(unlock)
}
