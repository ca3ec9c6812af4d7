package clients

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/holdfastdb/holdfast/checker/history"
	"github.com/holdfastdb/holdfast/internal/sleep"
	"github.com/holdfastdb/holdfast/kv/client"
	"github.com/holdfastdb/holdfast/kv/client/core"
	"github.com/holdfastdb/holdfast/kv/kvpb/storepb"
	"github.com/holdfastdb/holdfast/kv/limit"
	"github.com/holdfastdb/holdfast/testsuite/plan"
	"github.com/holdfastdb/holdfast/testsuite/sim/workload/leases"
	"github.com/holdfastdb/holdfast/testsuite/sim/workload/locks"
	"github.com/holdfastdb/holdfast/testsuite/sim/workload/snapshots"
)

// leaseHolderDriver runs lease holders: clients that take one lease of the Store service after the
// other, and play random scenes with its keys and locks. Plans lack them, because the simulation
// has no Store. After healing, each scene is played until it succeeds.
type leaseHolderDriver struct {
	*Run
	// names are the locks for which the holders contend with each other and with the plan's
	// clients.
	names []string
	// endings has the leases whose end has not been checked yet.
	endings tasks

	grantedMu sync.Mutex
	granted   []*storeLease
}

// newLeaseHolders returns nil in a third of the runs that have neither locks nor backups.
func newLeaseHolders(r *Run) *leaseHolderDriver {
	_, backups := driverOf[*backupDriver](r)
	if r.cfg.DialGRPC == nil || r.stream("tenants", 0).IntN(3) == 0 && !backups && !locks.Workload.In(r.plan) {
		return nil
	}
	d := &leaseHolderDriver{Run: r, names: []string{"a"}}
	for _, c := range locks.Workload.Of(r.plan) {
		d.names = append(d.names, c.Name)
	}
	return d
}

// scene is something that a holder does with a lease. It checks what it sees, and returns an error
// if it could not be completed.
type scene struct {
	name string
	play func(*storeLease, *rand.Rand) error
	// often is how likely the scene is drawn, relative to the others.
	often int
}

func (d *leaseHolderDriver) scenes() []scene {
	return []scene{
		{"attaching keys", (*storeLease).attach, 4},
		{"reading keys", (*storeLease).readKeys, 2},
		{"rewriting a key", (*storeLease).rewrite, 2},
		{"renewing", (*storeLease).keepAlive, 1},
		{"inspecting", (*storeLease).inspect, 2},
		{"contending for a lock", d.contend, 6},
		{"waiting behind the Go client", (*storeLease).lockAfterRival, 1},
		{"attacking the records", (*storeLease).attackRecords, 1},
		{"closing a lease of the Go client", (*storeLease).closeGoLease, 1},
		{"taking a backup", d.backUp, 1},
	}
}

func (d *leaseHolderDriver) start() {
	const holders = 2
	var drawn []scene
	for _, sc := range d.scenes() {
		drawn = append(drawn, slices.Repeat([]scene{sc}, sc.often)...)
	}
	for i := range holders {
		s := d.stream("tenant", i)
		a := d.anyActor(s)
		d.planned.Go(func() {
			for sleep.For(d.ctx, plan.Between(s, retryPause, lockFailurePause)) && !d.healed() {
				if l, err := d.grant(a, s, plan.Pick(s, time.Second, time.Second, 2*time.Second)); err == nil {
					d.live(l, s, drawn)
				}
			}
		})
	}
}

func (d *leaseHolderDriver) grant(a *actor, s *rand.Rand, ttl time.Duration) (*storeLease, error) {
	l, err := a.grantLease(s, ttl)
	if err == nil {
		d.grantedMu.Lock()
		defer d.grantedMu.Unlock()
		d.granted = append(d.granted, l)
	}
	return l, err
}

func (d *leaseHolderDriver) leases() []*storeLease {
	d.grantedMu.Lock()
	defer d.grantedMu.Unlock()
	return slices.Clone(d.granted)
}

// live plays some scenes with a lease, and then ends it.
func (d *leaseHolderDriver) live(l *storeLease, s *rand.Rand, scenes []scene) {
	stop := l.renew(s)
	for n := 1 + s.IntN(8); n > 0 && l.end() == "" && !l.inDoubt && !d.healed(); n-- {
		_ = plan.Pick(s, scenes...).play(l, s) // it may fail until healing
		sleep.For(d.ctx, plan.Between(s, 0, l.ttl/3))
	}
	stop()
	d.end(l, s, s.IntN(2) == 0)
}

// end revokes a lease or lets it expire, in the background, and requires that nothing of it
// remains.
func (d *leaseHolderDriver) end(l *storeLease, s *rand.Rand, revoke bool) {
	s = fork(s)
	d.endings.start(d.Run, fmt.Sprintf("the end of lease %s", l), func() {
		// What a lease gets late in its life must not last any longer. These calls may fail.
		if !revoke && l.end() == "" && sleep.For(d.ctx, plan.Between(s, l.ttl/4, l.ttl)) {
			_ = plan.Pick(s, l.attach, l.attach, l.lockAlone)(s)
		}
		for l.end() == "" && d.ctx.Err() == nil {
			if revoke && l.revoke(s) == nil || !revoke && l.inspect(s) == nil && l.end() != "" {
				break
			}
			sleep.For(d.ctx, plan.Between(s, retryPause, 4*retryPause))
		}
		_ = insist(d.ctx, "", func(int) error { return l.unlessImpossible(l.requireGone(s)) }) // finish reports a delay
		for _, h := range l.held {
			h.releasing()
		}
	})
}

// unlessImpossible returns err, or nil if the plan's feature level or limits may not allow the
// call.
func (a *actor) unlessImpossible(err error) error {
	_, fewLeases := a.run.plan.Limits[limit.Leases]
	if needsUpgrade(err) || fewLeases && (status.Code(err) == codes.ResourceExhausted || errors.Is(err, client.ErrLeaseLost)) {
		return nil
	}
	return err
}

// finish plays each scene successfully. One of the leases then expires, and the others are revoked.
func (d *leaseHolderDriver) finish(ctx context.Context) error {
	s, a := d.stream("tenant/final", 0), d.actor(1)
	for waited := 0; waited < 3 && !d.upgraded(); waited++ { // a node that stays dead prevents the upgrade
		sleep.For(ctx, time.Second)
	}
	d.rejectCalls(a)
	var l *storeLease
	stop := func() {}
	defer func() { stop() }()
	for _, sc := range d.scenes() {
		err := insist(ctx, sc.name+" with a lease of Store", func(int) (err error) {
			if l != nil && (l.inDoubt || l.end() != "") {
				stop()
				d.end(l, s, true)
				l = nil
			}
			if l == nil {
				if l, err = d.grant(a, s, time.Second); err != nil {
					return a.unlessImpossible(err)
				}
				stop = l.renew(s)
			}
			err = sc.play(l, s)
			if d.violated() { // the scene may never succeed
				return nil
			}
			return a.unlessImpossible(err)
		})
		if err != nil {
			return err
		}
	}
	stop()
	if l != nil {
		d.end(l, s, false)
	}
	return d.endings.wait(ctx)
}

// contend acquires a lock that others want too, and uses it. The lease may keep it until its end.
func (d *leaseHolderDriver) contend(l *storeLease, s *rand.Rand) (err error) {
	name := plan.Pick(s, d.names...)
	var h *holding
	if i := slices.IndexFunc(l.held, func(h *holding) bool { return slices.Contains(d.names, h.name) }); i >= 0 {
		h = l.held[i]
	} else if h, err = l.lock(s, name, plan.Pick(s, 0, 20*time.Millisecond, 300*time.Millisecond, time.Second)); h == nil {
		return err
	}
	err = errors.Join(err, l.useLock(s, h))
	if s.IntN(3) == 0 && !d.healed() {
		return err
	}
	return errors.Join(err, l.release(s, h))
}

// reservedPrefix begins the keys in which the store keeps its own records.
const reservedPrefix = "_holdfast/"

// attackRecords aims ordinary writes and range deletes at the record of the lease and at the queues
// of locks, none of which may suffer.
func (l *storeLease) attackRecords(s *rand.Rand) error {
	if !l.exact {
		return nil
	}
	if err := l.lockAlone(s); err != nil {
		return err
	}
	op := plan.Pick(s, client.Op{Kind: client.KindPut, Value: []byte("{}")}, client.Op{Kind: client.KindDelete}, client.Op{Kind: client.KindExpire})
	op.Key = []byte(core.LeaseRecordPrefix + l.String())
	if got := l.do(s, op); got.outcome == history.OK {
		l.wrong("reserved", "a %s of its record %q was accepted", op.Kind, op.Key)
	}
	for _, prefix := range []string{plan.Pick(s, "_", reservedPrefix), "lock/{" + privatePrefix} {
		deleted, err := l.deletePrefix(s, []byte(prefix))
		if deleted > 0 {
			l.wrong("reserved", "a range delete of %q has deleted %d keys", prefix, deleted)
		} else if err != nil && status.Code(err) != codes.InvalidArgument && !errors.Is(err, client.ErrInvalid) {
			return err
		}
	}
	l.run.count("attacks on the records of leases and locks", 1)
	h := l.held[len(l.held)-1]
	return errors.Join(l.inspect(s), l.useLock(s, h))
}

func (a *actor) deletePrefix(s *rand.Rand, prefix []byte) (deleted int, err error) {
	if s.IntN(2) == 0 {
		out, got := callAnyNode(a, s, storepb.StoreClient.DeleteRange, &storepb.DeleteRangeRequest{Prefix: prefix})
		return int(out.GetDeleted()), got.err
	}
	ctx, cancel := a.context(s)
	defer cancel()
	return a.client().DeleteRange(ctx, client.ListSpec{Prefix: prefix})
}

// withGoLease puts keys with a lease of the Go client, calls during, and closes the lease. If it
// returns no error, the keys must be gone.
func (a *actor) withGoLease(s *rand.Rand, ttl time.Duration, during func(*client.Lease) error) (keys [][]byte, err error) {
	lease, err := a.client().Lease(ttl)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(a.run.ctx, a.config.RequestTimeout)
	defer cancel()
	for len(keys) < 3 && err == nil {
		key := fmt.Appendf(nil, "kept/%x", s.Uint64())
		keys, err = append(keys, key), a.putWith(ctx, lease, key)
	}
	if err == nil {
		err = during(lease)
	}
	closing, cancel := a.context(s)
	defer cancel()
	return keys, errors.Join(err, lease.Close(closing))
}

// putWith puts a key with a lease of the Go client, and records that in the ledger. Put may report
// a lost lease although it has written the key.
func (a *actor) putWith(ctx context.Context, lease *client.Lease, key []byte) error {
	const someLease = 1
	return a.observe(goFront{a}, &client.Op{Kind: client.KindPut, Key: key, Value: key, Lease: someLease}, func() reply {
		res, err := lease.Put(ctx, key, key)
		if err != nil {
			return failure(history.Unknown, err)
		}
		return reply{Result: res, outcome: history.OK}
	}).err
}

// abandonPuts cancels a few puts with a lease soon after they have begun. It returns the keys that
// were written nevertheless. The others may still be written after the lease is closed.
func (a *actor) abandonPuts(s *rand.Rand, lease *client.Lease) (written [][]byte) {
	for range 3 {
		key := fmt.Appendf(nil, "kept/%x", s.Uint64())
		ctx, cancel := context.WithCancel(a.run.ctx)
		time.AfterFunc(plan.Between(s, 0, plan.Pick(s, time.Millisecond, a.run.writeTime())), cancel)
		_ = a.putWith(ctx, lease, key)
		cancel()
		if a.do(s, client.Op{Kind: client.KindGet, Key: key}).Found {
			written = append(written, key)
		}
	}
	return written
}

// closeGoLease requires that the keys of a lease of the Go client are gone when Close has returned.
func (l *storeLease) closeGoLease(s *rand.Rand) error {
	var abandoned [][]byte
	keys, err := l.withGoLease(s, 2*time.Second, func(lease *client.Lease) error {
		abandoned = l.abandonPuts(s, lease)
		return nil
	})
	keys = append(keys, abandoned...)
	for i := len(keys) - 1; i >= 0 && err == nil && l.exact; i-- {
		got := l.do(s, client.Op{Kind: client.KindGet, Key: keys[i]})
		err = got.err
		if got.Found {
			l.run.violate(leases.Oracle, "outlived", "client %d read key %q after Lease.Close had returned", l.number, keys[i])
		}
		l.run.count("keys of closed leases looked for", 1)
	}
	return err
}

// backUp takes a backup, if the run has backups, while leases of both kinds have keys and locks.
// They last long enough to be examined after a restore.
func (d *leaseHolderDriver) backUp(short *storeLease, s *rand.Rand) error {
	const ttl = 10 * time.Second
	if _, wanted := driverOf[*backupDriver](d.Run); !wanted {
		return nil
	}
	a := short.actor
	l, err := d.grant(a, s, ttl)
	if err != nil {
		return err
	}
	defer d.end(l, s, true)
	put := func(s *rand.Rand) error {
		op := client.Op{Kind: client.KindPut, Key: fmt.Appendf(nil, "lasting/%x", s.Uint32()), Value: []byte("lasting")}
		op.TTL = plan.Pick(s, 0, 10*time.Minute, time.Hour, 1000*time.Hour)
		return a.do(s, op).err
	}
	for _, step := range []func(*rand.Rand) error{l.attach, l.attach, l.rewrite, l.lockAlone, l.lockAlone, put, put} {
		if err := step(s); err != nil {
			return err
		}
	}
	_, err = a.withGoLease(s, ttl, func(*client.Lease) error {
		ctx, cancel, onPage := d.backupContext(4 * a.config.RequestTimeout)
		defer cancel()
		lock, err := a.client().TryLock(ctx, privateLock(s), client.LockOptions{TTL: ttl})
		if err != nil {
			return err
		}
		defer func() { _ = lock.Unlock(ctx) }() // if it fails, the lock expires
		return (&snapshotDriver{Run: d.Run, onPage: onPage}).take(ctx, s, a, &snapshots.Snapshot{Page: 100, Backup: true})
	})
	return err
}

// backupContext returns a context that ends after a timeout, which each page of the snapshot
// extends by its round trips. A plan may make pages so small that these take most of the time.
func (d *leaseHolderDriver) backupContext(timeout time.Duration) (ctx context.Context, cancel, onPage func()) {
	// The driver reads a snapshot in pages, with a scan, and again for an incremental backup.
	const passes = 3
	meanRoundTrip := 2*d.plan.Network.DelayBase + d.plan.Network.DelayJitter
	// Without any deadline, the client would apply its own, shorter timeout.
	ctx, end := context.WithTimeout(d.ctx, time.Hour)
	deadline, timer := time.Now().Add(timeout), time.AfterFunc(timeout, end)
	cancel = func() {
		timer.Stop()
		end()
	}
	onPage = func() {
		deadline = deadline.Add(passes * meanRoundTrip)
		timer.Reset(time.Until(deadline))
	}
	return ctx, cancel, onPage
}

// tasks are goroutines that must end after healing.
type tasks struct {
	mu    sync.Mutex
	names []string
	done  []chan struct{}
}

func (t *tasks) start(r *Run, name string, task func()) {
	done := make(chan struct{})
	t.mu.Lock()
	defer t.mu.Unlock()
	t.names, t.done = append(t.names, name), append(t.done, done)
	r.background.Go(func() {
		defer close(done)
		task()
	})
}

// wait waits for the tasks that have been started.
func (t *tasks) wait(ctx context.Context) error {
	t.mu.Lock()
	names, done := t.names, t.done
	t.mu.Unlock()
	for i := range done {
		select {
		case <-done[i]:
		case <-ctx.Done():
			return fmt.Errorf("%s was not seen in time", names[i])
		}
	}
	return nil
}
