package clients

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/holdfastdb/holdfast/checker/history"
	"github.com/holdfastdb/holdfast/internal/sleep"
	"github.com/holdfastdb/holdfast/kv/client"
	"github.com/holdfastdb/holdfast/kv/limit"
	"github.com/holdfastdb/holdfast/testsuite/clients/ledger"
	"github.com/holdfastdb/holdfast/testsuite/plan"
	"github.com/holdfastdb/holdfast/testsuite/sim/workload/watches"
)

// watchDriver runs watches until the end of the run.
type watchDriver struct {
	*Run
	watchers []*watcher
	mirrors  []*mirror
}

func newWatches(r *Run) driver {
	d := &watchDriver{Run: r}
	for i, spec := range watches.Workload.Of(r.plan) {
		d.add(fmt.Sprintf("watch %d", i+1), spec, "")
	}
	return d
}

// hasRoomForMaps reports whether a node that leads all partitions could serve each watch of the
// plan twice, and still have half of its room for the other workloads.
func (d *watchDriver) hasRoomForMaps() bool {
	room, limited := d.plan.Limits[limit.Watches]
	needed := 2 * len(watches.Workload.Of(d.plan))
	if d.plan.Sharded() {
		needed *= d.plan.Sharding.Partitions
	}
	return !limited || needed <= room/2
}

// add adds a watch of spec.Keys or, if there are none, of the keys with a prefix. A watch that
// starts with the state is also followed with WatchMap, unless the nodes may lack room for both.
func (d *watchDriver) add(name string, spec watches.Watch, prefix string) {
	w := &watcher{Watch: spec, name: name, prefix: prefix, random: d.stream(name, 0)}
	w.actor = d.anyActor(w.random)
	w.record = d.ledger.NewWatch(name, w.covers)
	d.watchers = append(d.watchers, w)
	if spec.State && d.hasRoomForMaps() {
		d.mirrors = append(d.mirrors, &mirror{watcher: w})
	}
}

func (d *watchDriver) start() {
	for _, w := range d.watchers {
		d.background.Go(w.follow)
	}
	for _, m := range d.mirrors {
		d.background.Go(m.follow)
	}
}

// catchUp waits until every watch shows the current state of its keys.
func (d *watchDriver) catchUp(ctx context.Context) error {
	if len(d.watchers) == 0 {
		return nil
	}
	s := d.stream("watches/final", 0)
	for _, w := range d.watchers {
		w.hurry.Store(true)
	}
	return insist(ctx, "catching up", func(int) error {
		got := d.actor(1).scanAll(ctx, s)
		if got.err != nil {
			return got.err
		}
		current := map[string]uint64{}
		for _, p := range got.Pairs {
			current[string(p.Key)] = p.Version
		}
		var errs []error
		for _, w := range d.watchers {
			errs = append(errs, w.lagging(current))
		}
		for _, m := range d.mirrors {
			errs = append(errs, m.lagging(current))
		}
		err := errors.Join(errs...)
		if err != nil {
			sleep.For(ctx, 4*retryPause) // a scan is expensive
		}
		return err
	})
}

func (d *watchDriver) check() {
	for _, w := range d.watchers {
		violation, changes := w.record.Check()
		d.report(violation)
		d.count("events of watches", changes)
	}
}

// watcher is one watch. Each time that it restarts from its token, it may change between the Go
// client and the gRPC calls of any node.
type watcher struct {
	watches.Watch
	*actor
	name, prefix string
	random       *rand.Rand
	record       *ledger.Watch
	// hurry ends the pauses and the restarts after healing. A restart may pick a node that is gone.
	hurry atomic.Bool
	// token is the position after the last batch, and batches counts the batches.
	token   []byte
	batches int
}

func (w *watcher) covers(key string) bool {
	return len(w.Keys) == 0 && strings.HasPrefix(key, w.prefix) || slices.Contains(w.Keys, key)
}

func (w *watcher) spec() client.WatchSpec {
	spec := client.WatchSpec{Prefix: []byte(w.prefix), State: w.State, Buffer: w.Buffer}
	for _, key := range w.Keys {
		spec.Keys = append(spec.Keys, []byte(key))
	}
	return spec
}

func (w *watcher) follow() {
	r := w.run
	for running := r.until(w.At); running; running = r.ctx.Err() == nil {
		var err error
		if r.cfg.DialGRPC != nil && w.random.IntN(2) == 0 {
			err = w.overGRPC(1+w.random.IntN(r.plan.Nodes), plan.Pick(w.random, watchCalls...))
		} else {
			err = w.withClient()
			w.requireDocumented(err)
		}
		if err != nil {
			sleep.For(r.ctx, retryPause)
		}
	}
}

// requireDocumented checks the error that has ended a watch of the Go client. Failures of nodes and
// of the network must not end it.
func (w *watcher) requireDocumented(err error) {
	if err != nil && w.run.ctx.Err() == nil && !errors.Is(err, client.ErrClosed) && !errors.Is(err, client.ErrAccessDenied) && !errors.Is(err, client.ErrOverloaded) {
		w.run.violate(watches.Oracle, "ended", "%s ended: %v", w.name, err)
	}
}

// withClient watches with the Go client, until the watch is to be restarted.
func (w *watcher) withClient() error {
	spec := w.spec()
	spec.Token, spec.Progress, spec.Wait = w.token, w.random.IntN(2) == 0, plan.Pick(w.random, 0, 0, time.Second)
	watch := w.client().Watch(w.run.ctx, spec)
	if w.random.IntN(3) == 0 {
		b := &budget{}
		watch = w.client().WatchWithin(w.run.ctx, spec, b)
		defer func() {
			if held := b.held.Load(); held != 0 {
				w.run.violate(watches.Oracle, "budget", "%s has ended, but still holds %d bytes of its budget", w.name, held)
			}
		}()
	}
	for changes, err := range watch {
		if err != nil || !w.take(changes) {
			return err
		}
	}
	return nil
}

// budget is a client.WatchBudget without a limit.
type budget struct{ held atomic.Int64 }

func (b *budget) Reserve(bytes int) bool {
	b.held.Add(int64(bytes))
	return true
}

func (b *budget) Release(bytes int) { b.held.Add(-int64(bytes)) }

// overGRPC watches with a gRPC call. The call has a deadline, because the node may be cut off.
func (w *watcher) overGRPC(node int, call watchCall) error {
	const longest = 5 * time.Second
	ctx, cancel := context.WithTimeout(w.run.ctx, longest)
	defer cancel()
	conn, err := w.grpc.conn(node)
	if err != nil {
		return err
	}
	spec := w.spec()
	spec.Token = w.token
	receive, err := call.open(ctx, conn, &spec)
	if err != nil {
		return err
	}
	for events := []client.Event(nil); ; {
		changes, err := receive()
		if err != nil {
			return err
		}
		w.run.count(call.name+" watch responses", 1)
		// A response that repeats the token is part of a larger batch, which a restart would
		// repeat.
		events = append(events, changes.Events...)
		if bytes.Equal(changes.Token, w.token) && !changes.Synced {
			continue
		}
		changes.Events, events = events, nil
		if !w.take(changes) || w.random.IntN(4) == 0 && !w.hurry.Load() {
			return nil // any token of a call must be a valid place to resume
		}
	}
}

// take records a batch, and reports whether the watch continues without a restart.
func (w *watcher) take(changes *client.Changes) bool {
	w.record.Add(changes.Events, changes.Synced)
	w.token = changes.Token
	if len(changes.Events) == 0 {
		return true
	}
	if e := changes.Events[len(changes.Events)-1]; e.Key != nil && w.random.IntN(8) == 0 {
		w.run.background.Go(func() { w.requireVisible(&e) })
	}
	if w.hurry.Load() {
		return true
	}
	sleep.For(w.run.ctx, w.run.scaled(w.Pause))
	w.batches++
	return w.RestartEvery == 0 || w.batches%w.RestartEvery != 0
}

// requireVisible checks that a change is visible to reads by the time its event has arrived.
func (w *watcher) requireVisible(e *client.Event) {
	got := w.attempt(w.run.ctx, client.Op{Kind: client.KindGet, Key: e.Key, Follower: e.Version%2 == 0})
	if got.outcome == history.OK && got.Found && got.Version < e.Version {
		w.run.violate(watches.Oracle, "not-visible", "%s got version %d of key %q, but a later read found version %d", w.name, e.Version, e.Key, got.Version)
	}
}

// lagging returns an error unless the watch agrees with the current version of each key.
func (w *watcher) lagging(current map[string]uint64) error {
	for key := range current {
		if w.State && w.covers(key) && !w.record.Has(key) {
			return fmt.Errorf("%s began with the state, but lacks key %q", w.name, key)
		}
	}
	return w.record.Lagging(current)
}
