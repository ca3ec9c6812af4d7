package keydialog

import (
	"context"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"github.com/holdfastdb/holdfast/internal/sleep"
	"github.com/holdfastdb/holdfast/kv/kvpb/storepb"
	"github.com/holdfastdb/holdfast/testsuite/dialog"
)

// move is a call of a contest. Its states are copies of the dialog, of which only the model counts.
type move = dialog.Move[*Dialog]

// focus makes a dialog draw calls on the objects of a contest. Such a dialog does not make its
// calls, but collects them as moves.
type focus struct {
	// key is empty if the callers share no key.
	key, lockName string
	leases        []string
	nodes         []int
	moves         []*move
}

// contend lets a few callers meet on one key, one lease or one lock.
func (d *Dialog) contend(ctx context.Context) {
	if d.MayContend() {
		dialog.Pick(d.Session, d.contendForKey, d.contendForKey, d.contendForLease, d.contendForLock)(ctx)
	}
}

func (d *Dialog) contendForKey(ctx context.Context) {
	key := d.Prefix + dialog.Pick(d.Session, "a\xff", "b{t}", "c{t}") // No other key begins with these.
	var kinds []func(*Dialog)
	for i := range d.keySteps() {
		kinds = append(kinds, func(caller *Dialog) { caller.keySteps()[i].Do(ctx) })
	}
	var sockets []*socket
	for _, name := range commandNames {
		if strings.HasPrefix(syntaxes[name], "key") && name != "WATCH" {
			kinds = append(kinds, func(caller *Dialog) {
				if s := caller.dialRedis(ctx); s != nil {
					sockets = append(sockets, s)
					s.collect(name)
				}
			})
		}
	}
	d.play(ctx, focus{key: key, leases: []string{d.idleLease(ctx)}}, kinds, func(auditor *Dialog) { auditor.readBack(ctx, []string{key}) })
	for _, s := range sockets {
		s.close()
	}
}

func (d *Dialog) contendForLease(ctx context.Context) {
	const shortTTL = 3 * time.Second
	lease, isShort := d.idleLease(ctx), d.OneIn(2)
	if isShort {
		lease = d.grant(ctx, &storepb.GrantLeaseRequest{TtlMs: uint64(shortTTL.Milliseconds())})
	}
	// A revocation is not atomic across partitions, so only the audit reads the keys.
	var keys []string
	put := func(caller *Dialog) {
		key := d.key()
		keys = append(keys, key)
		caller.put(ctx, &storepb.PutRequest{Key: []byte(key), Value: []byte(d.value()), Lease: lease})
	}
	keepAlive := func(caller *Dialog) { caller.keepAlive(ctx) }
	getLease := func(caller *Dialog) { caller.getLease(ctx) }
	kinds := []func(*Dialog){put, put, put, put, keepAlive, getLease, (*Dialog).collectRevocation}
	d.play(ctx, focus{leases: []string{lease}}, kinds, func(auditor *Dialog) { auditor.readBack(ctx, keys) })
	if !isShort {
		return
	}
	// A part of the lease that the renewals do not reach expires meanwhile.
	for i := 0; i < 4 && d.leaseTTLs[lease] != 0 && sleep.For(ctx, shortTTL/3); i++ {
		d.renew(ctx, &storepb.KeepAliveRequest{Lease: lease})
	}
	d.readBack(ctx, keys)
	d.revoke(ctx, &storepb.RevokeLeaseRequest{Lease: lease})
}

func (d *Dialog) contendForLock(ctx context.Context) {
	shared := focus{lockName: d.lockName()}
	if len(d.queues[shared.lockName]) > 1 { // These calls would get the lock, and never release it.
		d.cancelWaiters(ctx, func(int) bool { return true })
		d.settleLocks(ctx)
	}
	for range dialog.Pick(d.Session, 1, 2, 6) {
		shared.leases = append(shared.leases, d.idleLease(ctx))
	}
	lock, getLock := (*Dialog).collectLock, (*Dialog).collectGetLock
	d.play(ctx, shared, []func(*Dialog){lock, lock, lock, lock, lock, getLock, (*Dialog).collectRevocation}, func(auditor *Dialog) {
		auditor.collectGetLock()
		auditor.focus.moves[0].Steps = append(auditor.focus.moves[0].Steps, func(m *Dialog) []*Dialog {
			return dialog.If(len(m.queues[shared.lockName]) == 0, m)
		})
	})
}

// idleLease returns an old or a new lease for which no call waits.
func (d *Dialog) idleLease(ctx context.Context) string {
	lease := d.lease()
	waits := slices.ContainsFunc(slices.Concat(slices.Collect(maps.Values(d.queues))...), func(p *place) bool {
		return p.waiting != nil && p.request.Lease == lease
	})
	if d.leaseTTLs[lease] == 0 || waits {
		return d.grant(ctx, &storepb.GrantLeaseRequest{TtlMs: uint64(d.DrawTTL().Milliseconds())})
	}
	return lease
}

// play draws the calls of a contest, makes them, and takes over the model that results.
func (d *Dialog) play(ctx context.Context, shared focus, kinds []func(*Dialog), audit func(*Dialog)) {
	shared.nodes = dialog.Pick(d.Session, d.Rand.Perm(len(d.Conns)), []int{d.anyNode()})
	collect := func(kinds ...func(*Dialog)) []*move {
		caller, own := d.clone(), shared
		caller.Session, caller.Alone, caller.focus = d.Fork(), false, &own
		for _, kind := range kinds {
			kind(caller)
		}
		d.ttls = caller.ttls
		if caller.Ended() {
			d.End()
		}
		return own.moves
	}
	c := dialog.Contest[*Dialog]{Equal: func(a, b *Dialog) bool { return reflect.DeepEqual(a.model(), b.model()) }}
	for _, kinds := range dialog.DrawCallers(d.Session, kinds...) {
		c.Callers = append(c.Callers, collect(kinds...))
	}
	for _, earlier := range d.queues[shared.lockName] {
		in := &storepb.UnlockRequest{Name: shared.lockName, Lease: earlier.request.Lease, FencingToken: earlier.token}
		c.Callers = append(c.Callers, collect(func(caller *Dialog) { caller.collectUnlock(in) }))
	}
	c.Audit = collect(audit)
	states := c.Play(ctx, d.Session, d.clone())
	last := states[len(states)-1]
	d.Keys, d.leaseTTLs, d.queues, d.tokens = last.Keys, last.leaseTTLs, last.queues, last.tokens
}

func (d *Dialog) model() []any { return []any{d.Keys, d.leaseTTLs, d.queues, d.tokens, d.connections} }

// clone returns a dialog whose model can be changed. Calls replace Keys and do not change it.
func (d *Dialog) clone() *Dialog {
	c := *d
	c.leaseTTLs, c.tokens, c.connections = maps.Clone(d.leaseTTLs), maps.Clone(d.tokens), maps.Clone(d.connections)
	c.queues = map[string][]*place{}
	for name, queue := range d.queues {
		for _, p := range queue {
			c.queues[name] = append(c.queues[name], new(*p))
		}
	}
	return &c
}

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

// collect adds the moves for a Redis command in any form.
func (s *socket) collect(name string) {
	for _, cmd := range s.inAnyForm(s.drawCommand(name)) {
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
// share a place.
func (d *Dialog) collectLock() {
	in := &storepb.LockRequest{Name: d.lockName(), Lease: d.lease(), Value: fmt.Append(nil, d.Rand.Uint32()), WaitMs: dialog.Pick(d.Session, 0, maxLockWaitMs, maxLockWaitMs)}
	c := collectStore(d, "Store.Lock", storepb.StoreClient.Lock, in, nil)
	join := func(m *Dialog) []*Dialog {
		after, token := m.clone(), c.out.GetFencingToken()
		if at := m.placeOf(in.Name, in.Lease); at >= 0 {
			shared := after.queues[in.Name][at]
			shared.token = max(shared.token, token)
			return []*Dialog{after}
		}
		after.queues[in.Name] = append(after.queues[in.Name], &place{request: in, token: token})
		after.tokens[in.Name] = max(m.tokens[in.Name], token)
		return append(dialog.If(token == 0 || token > m.tokens[in.Name], after), dialog.If(m.leaseTTLs[in.Lease] == 0, m)...)
	}
	learn := func(m *Dialog) []*Dialog {
		p, at := m.predict(in), m.placeOf(in.Name, in.Lease)
		if status.Code(c.err) == codes.Aborted {
			return dialog.If(at < 0, m)
		}
		mayReturn := c.err != nil || at == 0 || at > 0 && in.WaitMs == 0
		return dialog.If(mayReturn && p.judge(c.result, c.out, p.predictLock(in, c.out)) == nil, m)
	}
	leave := func(m *Dialog) []*Dialog {
		after := m.clone()
		after.dropPlace(in.Name, in.Lease)
		return append(dialog.If(!c.out.GetAcquired(), after), m) // The audit finds a place that stays for good.
	}
	c.Steps = append(c.Steps, join, learn, leave)

	unlock, send := &storepb.UnlockRequest{Name: in.Name, Lease: in.Lease}, c.Send
	c.Send = func(ctx context.Context) string {
		defer func() { unlock.FencingToken = max(c.out.GetFencingToken(), 1) }() // No place has the token 1.
		return send(ctx)
	}
	d.collectUnlock(unlock)
}
