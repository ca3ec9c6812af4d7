package etcddialog

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/holdfastdb/holdfast/checker/etcdmodel"
	"github.com/holdfastdb/holdfast/kv/etcd/etcdtest"
	"github.com/holdfastdb/holdfast/kv/etcdpb"
	"github.com/holdfastdb/holdfast/testsuite/clients/dialog"
)

// Dialog is the only client of a keyspace. Its exported fields may be changed between two calls of
// its methods.
type Dialog struct {
	*dialog.Session
	Model *etcdmodel.Model
	// Ports has a client for each server. Streams and waiting calls keep the one that they began with.
	Ports []etcdtest.Client
	// ProgressInterval is the time between two progress notifications of an idle watch.
	ProgressInterval time.Duration
	// Ballast, if set, is a key that keeps the keyspace at its quota, so no call may change it.
	Ballast []byte

	// focus is set while the calls of a contest are drawn.
	focus     focus
	followers []follower
	// deniedAt is the revision at which the key of the last denied waiter was deleted. That happens
	// while the permissions are being withdrawn, so a watch may still receive it.
	deniedAt int64
}

// follower is a stream, or a call that waits, whose responses depend on later calls.
type follower interface {
	// port returns the index of its server.
	port() int
	// follow is called with each new state of the model.
	follow(*etcdmodel.Model)
	// check compares what has arrived with the model. It returns an error if something that is due
	// is still missing, and reports whether the follower has ended.
	check() (ended bool, missing error)
	// ended returns the error with which its call has ended, or nil.
	ended() error
	// isWithdrawn reports whether it has lost a permission since it began.
	isWithdrawn() bool
	// abandon ends it from the client's side.
	abandon(context.Context)
}

// Round calls each method a few times, and waits until the streams have caught up.
func (d *Dialog) Round(ctx context.Context) {
	d.Session.Round(ctx, d.steps(), func(ctx context.Context) {
		// Most calls do not wait, so that they overtake the streams.
		if d.OneIn(4) {
			d.Settle(ctx)
		}
	})
	d.Settle(ctx)
	if d.OneIn(3) {
		d.awaitNotifications(ctx)
	}
}

// Converse makes some calls, and waits until the streams have caught up.
func (d *Dialog) Converse(ctx context.Context, calls int) {
	d.Take(ctx, d.steps(), calls)
	d.Settle(ctx)
}

func (d *Dialog) steps() []dialog.Step {
	steps := []dialog.Step{
		{Weight: 2, Do: d.burst},
		{Weight: 6, Do: d.contend},
		{Weight: 3, Do: d.abandonAny},
		{Method: name(etcdtest.Watch), Weight: 10, Do: d.watch},
		{Method: name(etcdtest.Lock), Weight: 4, Do: d.lock},
		{Method: name(etcdtest.Campaign), Weight: 4, Do: d.campaign},
		{Method: name(etcdtest.Observe), Weight: 2, Do: d.observe},
	}
	for _, kind := range d.callKinds() {
		steps = append(steps, dialog.Step{Method: name(kind.method), Weight: kind.weight, Do: func(ctx context.Context) {
			d.exchange(ctx, d.draw(kind))
		}})
	}
	return steps
}

func name(m etcdtest.Method) string { return "etcd " + m.Name }

func (d *Dialog) generator() etcdmodel.Generator {
	return etcdmodel.Generator{Rand: d.Rand, Model: d.Model, SharedKey: d.focus.key, SharedLease: d.focus.lease}
}

// anyPort returns the index of a server, and a client with any protocol that the method has.
func (d *Dialog) anyPort(m etcdtest.Method) (int, etcdtest.Client) {
	at := d.Rand.IntN(len(d.Ports))
	c := d.Ports[at]
	c.JSON = m.Path != "" && d.OneIn(3)
	c.RequireLeader = d.OneIn(4)
	return at, c
}

// advance makes a state the current one.
func (d *Dialog) advance(next *etcdmodel.Model) {
	d.Model = next
	for _, f := range d.followers {
		f.follow(next)
	}
}

// Settle waits until each stream and each waiting call has delivered what the model requires.
func (d *Dialog) Settle(ctx context.Context) {
	d.Await(ctx, func() (missing error) {
		d.followers = slices.DeleteFunc(d.followers, func(f follower) bool {
			ended, err := f.check()
			if err != nil {
				missing = err
			}
			return ended
		})
		return missing
	})
}

// maxFollowers is enough for shared structures to have many items.
const maxFollowers = 24

func (d *Dialog) abandonAny(ctx context.Context) {
	d.Settle(ctx)
	for first := true; len(d.followers) > maxFollowers || first && len(d.followers) > 0; first = false {
		f := dialog.Pick(d.Session, d.followers...)
		d.abandon(ctx, func(other follower) bool { return other == f })
	}
}

// abandon ends some of the followers. The end of one may end others.
func (d *Dialog) abandon(ctx context.Context, doomed func(follower) bool) {
	for {
		d.Settle(ctx)
		at := slices.IndexFunc(d.followers, doomed)
		if at < 0 {
			return
		}
		f := d.followers[at]
		d.followers = slices.Delete(d.followers, at, at+1)
		f.abandon(ctx)
	}
}

// Leave ends the streams and the waiting calls at a server, which may then be stopped.
func (d *Dialog) Leave(ctx context.Context, port int) {
	d.abandon(ctx, func(f follower) bool { return f.port() == port })
}

// Close ends all streams and waiting calls.
func (d *Dialog) Close(ctx context.Context) { d.abandon(ctx, func(follower) bool { return true }) }

// Withdraw calls withdraw, which takes permissions out of the current condition. A call that waits
// for a lock and has lost its permissions must be denied. Streams may stay open for as long as they
// reveal nothing.
func (d *Dialog) Withdraw(ctx context.Context, withdraw func()) {
	// The order in which several denied calls delete their keys would be a matter of timing.
	var kept *waiter
	d.abandon(ctx, func(f follower) bool {
		w, waits := f.(*waiter)
		if waits && kept == nil && w.condition == d.Condition {
			kept = w
		}
		return waits && w != kept && w.condition == d.Condition
	})
	withdraw()
	if kept == nil || !slices.Contains(d.followers, follower(kept)) || !kept.isWithdrawn() {
		return
	}
	d.Await(ctx, func() error {
		if err := kept.ended(); textOf(err) != denied {
			return fmt.Errorf("%s with the key %q has lost its permissions, but has not been denied (%v)", kept.method.Name, kept.own.Key, err)
		}
		return nil
	})
	d.Count("calls that lost their permissions in dialogs", 1)
	d.followers = slices.DeleteFunc(d.followers, func(f follower) bool { return f == kept })
	d.deniedAt = d.Model.Revision() + 1
	kept.abandon(ctx)
}

// CloseWithdrawn ends the streams that have lost a permission, which may then be granted again.
func (d *Dialog) CloseWithdrawn(ctx context.Context) { d.abandon(ctx, follower.isWithdrawn) }

// Replaced tells a settled dialog that the keyspace has got other contents. Every stream must end,
// so that its client discards its cache. Waiting calls may survive if their keys do, so the caller
// must have called EndWaiting before.
func (d *Dialog) Replaced(ctx context.Context, contents *etcdmodel.Model) {
	d.Model = contents
	for _, f := range d.followers {
		if w, isWatch := f.(*watchStream); !isWatch || w.served {
			d.Await(ctx, func() error { return requireEnd(f) })
		}
		f.abandon(ctx)
	}
	d.followers = nil
	d.Audit(ctx)
}

// EndWaiting ends the calls that wait for a lock.
func (d *Dialog) EndWaiting(ctx context.Context) {
	d.abandon(ctx, func(f follower) bool {
		_, waits := f.(*waiter)
		return waits
	})
}

// Audit compares all keys and leases with the model, and the changes since the last compaction.
func (d *Dialog) Audit(ctx context.Context) {
	queries := []*etcdpb.Query{{Page: &etcdpb.RangeRequest{Key: []byte{0}, RangeEnd: []byte{0}}}, {Leases: true}}
	for _, id := range d.Model.Leases() {
		queries = append(queries, &etcdpb.Query{Lease: &etcdpb.LeaseRequest{ID: id, Keys: true}})
	}
	var calls []*call
	for _, q := range queries {
		calls = append(calls, newCall(Request{Query: q}))
	}
	d.exchange(ctx, calls...)
	// The first of these watches must be canceled as compacted, unless nothing was compacted.
	first := d.Model.FirstWatchable()
	d.openWatchStream(ctx, watchOfAll(max(first-1, 0)), watchOfAll(first))
	d.Settle(ctx)
}

func watchOfAll(from int64) *etcdpb.WatchRequest {
	return &etcdpb.WatchRequest{CreateRequest: &etcdpb.WatchCreateRequest{Key: []byte{0}, RangeEnd: []byte{0}, StartRevision: from, PrevKv: true}}
}

// Execute executes a command that the caller has chosen.
func (d *Dialog) Execute(ctx context.Context, c *etcdpb.Command) {
	d.exchange(ctx, newCall(Request{Command: c}))
}
