package keydialog

import (
	"context"
	"maps"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/holdfastdb/holdfast/internal/sleep"
	"github.com/holdfastdb/holdfast/kv/kvpb/storepb"
	"github.com/holdfastdb/holdfast/testsuite/clients/dialog"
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
	if e, _ := d.Keys.Get(key); len(e.Value) > smallValue {
		return
	}
	var kinds []func(*Dialog)
	for i := range d.keySteps() {
		kinds = append(kinds, func(caller *Dialog) { caller.keySteps()[i].Do(ctx) })
	}
	var sockets []*socket
	// A command with a mistake may copy or move the key to another one, whose value then depends on
	// the order too. The audit therefore reads each key that a command names.
	words := []string{key}
	for _, name := range commandNames {
		if strings.HasPrefix(syntaxes[name], "key") && name != "WATCH" {
			kinds = append(kinds, func(caller *Dialog) {
				if s := caller.dialRedis(ctx); s != nil {
					sockets = append(sockets, s)
					words = append(words, s.collect(name)...)
				}
			})
		}
	}
	audit := func(auditor *Dialog) { auditor.readBack(ctx, d.keysIn(words)) }
	d.play(ctx, focus{key: key, leases: []string{d.idleLease(ctx)}}, kinds, audit)
	for _, s := range sockets {
		s.close()
	}
}

func (d *Dialog) contendForLease(ctx context.Context) {
	const shortTTL = 3 * time.Second
	lease := d.idleLease(ctx)
	isShort := d.OneIn(2)
	if isShort {
		lease = d.grant(ctx, &storepb.GrantLeaseRequest{TtlMs: uint64(shortTTL.Milliseconds())})
	}
	// A revocation is not atomic across partitions, so only the audit reads the keys.
	var keys []string
	put := func(caller *Dialog) {
		key := d.key()
		if !slices.Contains(keys, key) {
			keys = append(keys, key)
		}
		caller.put(ctx, &storepb.PutRequest{Key: []byte(key), Value: []byte(caller.value()), Lease: lease})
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
	lock := (*Dialog).collectLock
	getLock := (*Dialog).collectGetLock
	audit := func(auditor *Dialog) {
		// Each caller has released what it acquired, so no place may remain.
		isFree := func(m *Dialog) []*Dialog { return dialog.If(len(m.queues[shared.lockName]) == 0, m) }
		auditor.collectGetLock()
		read := auditor.focus.moves[0]
		read.Steps = append(read.Steps, isFree)
	}
	d.play(ctx, shared, []func(*Dialog){lock, lock, lock, lock, lock, getLock, (*Dialog).collectRevocation}, audit)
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
		caller := d.clone()
		own := shared
		caller.Session = d.Fork()
		caller.Alone = false
		caller.focus = &own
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
	d.Keys = last.Keys
	d.leaseTTLs = last.leaseTTLs
	d.queues = last.queues
	d.tokens = last.tokens
}

func (d *Dialog) model() []any { return []any{d.Keys, d.leaseTTLs, d.queues, d.tokens, d.connections} }

// clone returns a dialog whose model can be changed. Calls replace Keys and do not change it.
func (d *Dialog) clone() *Dialog {
	c := *d
	c.leaseTTLs = maps.Clone(d.leaseTTLs)
	c.tokens = maps.Clone(d.tokens)
	c.connections = maps.Clone(d.connections)
	c.queues = map[string][]*place{}
	for name, queue := range d.queues {
		for _, p := range queue {
			c.queues[name] = append(c.queues[name], new(*p))
		}
	}
	return &c
}
