package inprocess

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/holdfastdb/holdfast/kv/client"
	"github.com/holdfastdb/holdfast/kv/limit"
	"github.com/holdfastdb/holdfast/testsuite/inprocess/access"
	"github.com/holdfastdb/holdfast/testsuite/plan"
)

// goVisitor calls through the Go client.
type goVisitor struct {
	*visitor
	client *client.Client
}

func connectGo(v *visitor) ([]action, error) {
	v.node = nil
	if v.hasPassword() {
		v.who.Secret = ""
	}
	v.locked(func() { v.connected = new(v.line.Mark()) })
	if err := v.install(); err != nil {
		return nil, err
	}
	c, err := dialUnlimited(v.lasts, v.machine, v.tokenFile)
	if err != nil {
		return nil, err
	}
	v.closeOnLeaving(c.Close)
	g := &goVisitor{v, c}
	return slices.Concat(
		actionsOf(goItems, g.single), actionsOf(slices.Concat(goItems, goConditions), g.batch),
		actionsOf(prefixForms, g.scan), actionsOf(rangeForms, g.list), actionsOf(rangeForms, g.deleteRange),
		v.watchActions("Client.Watch", g.follow),
		[]action{{do: g.get}, {do: g.multi}, {do: g.txn, waits: true}, {do: g.snapshot}, {do: g.lock}, {do: g.holder}, {do: g.lease}},
	), nil
}

// goItem is an operation without its key.
type goItem struct {
	client.Item
	need access.Permission
}

var goItems = []goItem{
	{client.Item{Kind: client.KindGet}, access.Read},
	{client.Item{Kind: client.KindGet, ReadTTL: true}, access.Read},
	{client.Item{Kind: client.KindPut, Value: guardedValue}, access.Write},
	{client.Item{Kind: client.KindPut, Value: guardedValue, TTL: time.Hour}, access.Write},
	{client.Item{Kind: client.KindDelete}, access.Write},
	{client.Item{Kind: client.KindPutIfAbsent, Value: guardedValue}, access.ReadWrite},
	{client.Item{Kind: client.KindCASValue, Value: guardedValue, ExpectValue: guardedValue}, access.ReadWrite},
	{client.Item{Kind: client.KindCASVersion, Value: guardedValue, ExpectVersion: 1}, access.ReadWrite},
	{client.Item{Kind: client.KindIncrement, Delta: 1}, access.ReadWrite},
	{client.Item{Kind: client.KindExpire, TTL: time.Hour}, access.ReadWrite},
}

var goConditions = []goItem{
	{client.Item{Kind: client.KindRequireAbsent}, access.Read},
	{client.Item{Kind: client.KindRequireValue, ExpectValue: guardedValue}, access.Read},
	{client.Item{Kind: client.KindRequireVersion, ExpectVersion: 1}, access.Read},
}

// withKey returns an item with a new key.
func (g *goVisitor) withKey(it goItem) (client.Item, access.Need) {
	key := g.key(it.need)
	it.Key = []byte(key)
	return it.Item, access.Need{Permission: it.need, Key: key}
}

func (g *goVisitor) single(ctx context.Context, form goItem) {
	it, need := g.withKey(form)
	op := client.Op{
		Kind: it.Kind, Key: it.Key, Value: it.Value, ExpectValue: it.ExpectValue, ExpectVersion: it.ExpectVersion, Delta: it.Delta, TTL: it.TTL, ReadTTL: it.ReadTTL,
	}
	_ = g.call(fmt.Sprint("Client.Do of kind ", it.Kind), func(*guardedCall) error { return errorOf(g.client.Do(ctx, op)) }, need)
}

// batch executes an item before or after a put.
func (g *goVisitor) batch(ctx context.Context, form goItem) {
	it, need := g.withKey(form)
	put, putNeed := g.withKey(goItem{client.Item{Kind: client.KindPut, Value: guardedValue}, access.Write})
	items := plan.Pick(g.random, []client.Item{it, put}, []client.Item{put, it})
	_ = g.call(fmt.Sprint("Client.Batch with kind ", it.Kind), func(*guardedCall) error { return errorOf(g.client.Batch(ctx, items)) }, need, putNeed)
}

func (g *goVisitor) get(ctx context.Context) {
	g.callOnKey(ctx, keyCall{"a stale or follower Client.Get", access.Read, func(ctx context.Context, key []byte) error {
		return errorOf(g.client.Get(ctx, key, plan.Pick(g.random, client.WithStale(), client.WithFollower())))
	}})
}

func (g *goVisitor) multi(ctx context.Context) {
	first, second := g.key(access.Read), g.key(access.Read)
	_ = g.call("Client.MultiGet", func(*guardedCall) error {
		return errorOf(g.client.MultiGet(ctx, [][]byte{[]byte(first), []byte(second)}))
	}, mayRead(first), mayRead(second))
}

// txn reads a key, waits, and writes another one. The permissions at the time of the commit count.
func (g *goVisitor) txn(ctx context.Context) {
	read, written := g.key(access.Read), g.key(access.Write)
	wait := true
	_ = g.call("Client.Txn", func(c *guardedCall) error {
		return g.client.Txn(ctx, func(tx *client.Tx) error {
			_, err := tx.Get([]byte(read))
			if err == nil && wait && g.awaitWithdrawal(mayWrite(written)) {
				g.locked(func() { c.began, c.needs, c.mayNeed = g.line.Mark(), c.needs[1:], c.needs[:1] })
			}
			wait = false
			tx.Put([]byte(written), guardedValue)
			return err
		})
	}, mayRead(read), mayWrite(written))
}

func (g *goVisitor) scan(ctx context.Context, form prefixForm) {
	prefix := form(g.zone("", access.Read))
	_ = g.call("Client.ScanPage", func(c *guardedCall) error {
		page, err := g.client.ScanPage(ctx, []byte(prefix), nil, 3)
		g.receivedPairs(c, page.Pairs)
		return err
	}, mayRead(prefix))
}

func (g *goVisitor) receivedPairs(c *guardedCall, pairs []client.Pair) {
	for _, pair := range pairs {
		g.received(c, pair.Key)
	}
}

func (r keyRange) spec() client.ListSpec {
	return client.ListSpec{Prefix: []byte(r.prefix), From: []byte(r.start), To: []byte(r.end)}
}

// list lists a range, on its own or in a transaction.
func (g *goVisitor) list(ctx context.Context, form rangeForm) {
	r := g.keyRange(form, access.Read)
	spec := r.spec()
	spec.Limit, spec.Reverse, spec.Relaxed = 3, g.random.IntN(2) == 0, g.random.IntN(4) == 0
	_ = g.call(fmt.Sprintf("a list of %+v", r), func(c *guardedCall) (err error) {
		var res client.Result
		if spec.Relaxed || g.random.IntN(2) == 0 {
			res, err = g.client.List(ctx, spec)
		} else {
			err = g.client.Txn(ctx, func(tx *client.Tx) (err error) {
				res, err = tx.List(spec)
				return err
			})
		}
		g.receivedPairs(c, res.Pairs)
		return err
	}, mayRead(r.within))
}

// deleteRange deletes a range. The call may get by with the permission to write the keys that it
// finds.
func (g *goVisitor) deleteRange(ctx context.Context, form rangeForm) {
	r, key := g.doomedRange(form)
	if g.tour != nil && g.tour.list.Allows(g.who, mayRead(r.within)) {
		g.tour.put(ctx, key)
	}
	_ = g.call(fmt.Sprintf("Client.DeleteRange of %+v", r), func(c *guardedCall) error {
		deleted, err := g.client.DeleteRange(ctx, r.spec())
		c.mayNeed = []access.Need{mayWrite(r.within)}
		if deleted > 0 && g.tour != nil {
			c.needs = append(c.needs, mayWrite(key))
		}
		return err
	}, mayRead(r.within))
}

func (g *goVisitor) follow(ctx context.Context, c *guardedCall, spec watchSpec) {
	for changes, err := range g.client.Watch(ctx, client.WatchSpec{Keys: spec.keys, Prefix: spec.prefix, State: spec.state}) {
		if err != nil {
			g.judge(c, admissionOf(err))
			return
		}
		for _, e := range changes.Events {
			g.received(c, e.Key)
		}
	}
}

func (g *goVisitor) snapshot(ctx context.Context) {
	if !g.leaves(limit.ClusterSnapshots) {
		return
	}
	_ = g.call("Client.Snapshot", func(*guardedCall) error {
		snapshot, err := g.client.Snapshot(ctx)
		if err == nil {
			_ = snapshot.Close() // the nodes drop it after a while anyway
		}
		return err
	}, mayRead(""))
}

// visitorTTL is the TTL of the leases of visitors, which expire unless they are ended.
const visitorTTL = 2 * time.Second

func (g *goVisitor) lock(ctx context.Context) {
	if !g.leaves(limit.Leases) {
		return
	}
	name := g.lockName(access.ReadWrite)
	_ = g.call("Client.TryLock", func(*guardedCall) error {
		lock, err := g.client.TryLock(ctx, name, client.LockOptions{TTL: visitorTTL})
		if err == nil {
			_ = lock.Unlock(ctx)
		}
		return err
	}, mayUpdate(lockKeys(name)))
}

func (g *goVisitor) holder(ctx context.Context) {
	name := g.lockName(access.Read)
	_ = g.call("Client.Holder", func(*guardedCall) error {
		_, _, err := g.client.Holder(ctx, name)
		return err
	}, mayRead(lockKeys(name)))
}

func (g *goVisitor) lease(ctx context.Context) {
	if !g.leaves(limit.Leases) {
		return
	}
	lease, err := g.client.Lease(visitorTTL)
	if err != nil {
		return
	}
	g.callOnKey(ctx, keyCall{"Lease.Put", access.ReadWrite, func(ctx context.Context, key []byte) error {
		return errorOf(lease.Put(ctx, key, guardedValue))
	}})
	_ = lease.Close(ctx)
}
