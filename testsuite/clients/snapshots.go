package clients

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/holdfastdb/holdfast/checker/history"
	"github.com/holdfastdb/holdfast/internal/sleep"
	"github.com/holdfastdb/holdfast/kv/client"
	"github.com/holdfastdb/holdfast/testsuite/clients/ledger"
	"github.com/holdfastdb/holdfast/testsuite/sim/workload/snapshots"
)

// snapshotDriver takes cluster snapshots and reads them. The ledger checks that each one shows one
// point in time, and the history that it has each transaction completely or not at all.
type snapshotDriver struct {
	*Run
	all []snapshots.Snapshot
	// onPage, if it is set, is called for each page of the first pass over a snapshot.
	onPage func()
	// slots limits the snapshots that are open, because nodes keep only a few.
	slots chan struct{}
}

func newSnapshots(r *Run) driver {
	const maxOpen = 4
	return &snapshotDriver{Run: r, all: snapshots.Workload.Of(r.plan), slots: make(chan struct{}, maxOpen)}
}

func (d *snapshotDriver) start() {
	d.schedule(len(d.all), func(i int) time.Duration { return d.all[i].At }, func(i int) {
		select {
		case d.slots <- struct{}{}:
			s := d.stream("snapshots", i)
			_ = d.take(d.ctx, s, d.anyActor(s), &d.all[i]) // it may fail until healing
			<-d.slots
		default:
		}
	})
}

// finish takes and reads one more snapshot, which must succeed.
func (d *snapshotDriver) finish(ctx context.Context) error {
	s := d.stream("snapshots", len(d.all))
	return insist(ctx, "the final snapshot", func(int) error {
		return d.take(ctx, s, d.actor(1), &snapshots.Snapshot{Page: 100, Backup: true})
	})
}

// take takes a snapshot, reads it and checks it.
func (d *snapshotDriver) take(ctx context.Context, s *rand.Rand, a *actor, spec *snapshots.Snapshot) (err error) {
	c := a.client()
	if spec.Backup && d.cfg.BackupTLSDir != "" {
		cfg := a.config
		cfg.TLSDir = d.cfg.BackupTLSDir
		if c, err = client.Dial(ctx, cfg); err != nil {
			return err
		}
		defer c.Close()
	}
	read := ledger.Read{By: fmt.Sprintf("a snapshot of client %d", a.number), Atomic: true, Complete: true}
	got := failure(history.Failed, errNotRead)
	if txns, ok := driverOf[*txnDriver](d.Run); ok && spec.Page > 0 {
		done := txns.readAll(a.number)
		defer func() { done(got) }()
	}
	stop := d.writeChain(ctx, fork(s), a)
	read.Call = d.ledger.Now()
	snapshot, err := c.Snapshot(ctx)
	read.Return = d.ledger.Now()
	stop()
	if err != nil {
		return err
	}
	defer snapshot.Close()
	d.count("cluster snapshots taken", 1)
	if spec.Page == 0 {
		return nil
	}
	r := &snapshotReader{Run: d.Run, snapshot: snapshot, spec: spec, began: read.Call.Time}
	r.onPage = d.onPage
	parts, err := r.parts(ctx, nil)
	r.onPage = nil
	if err != nil {
		return err
	}
	got = reply{Result: client.Result{Pairs: slices.Concat(parts...)}, outcome: history.OK}
	read.States = statesOf(got.Pairs)
	d.ledger.Add(read)
	d.count("cluster snapshots read", 1)
	if err := r.compareScan(ctx, s, got.Pairs); err != nil {
		return err
	}
	if backups, ok := driverOf[*backupDriver](d.Run); ok && spec.Backup {
		return backups.write(ctx, s, r, parts)
	}
	return nil
}

var errNotRead = errors.New("the snapshot was not read completely")

// writeChain writes a few keys one after the other until stop is called. A snapshot that has one of
// these writes must have all earlier ones, in whichever partitions they are.
func (d *snapshotDriver) writeChain(ctx context.Context, s *rand.Rand, a *actor) (stop func()) {
	const keys, maxWrites = 6, 8
	stopped, stop := context.WithCancel(ctx)
	if d.plan.Sharded() {
		d.background.Go(func() {
			for i := 0; i < maxWrites && stopped.Err() == nil; i++ {
				a.attempt(d.ctx, client.Op{Kind: client.KindPut, Key: fmt.Appendf(nil, "chain/%d", s.IntN(keys)), Value: fmt.Appendf(nil, "%x", s.Uint64())})
			}
		})
	}
	return stop
}

// snapshotReader reads one snapshot in several ways.
type snapshotReader struct {
	*Run
	snapshot *client.Snapshot
	spec     *snapshots.Snapshot
	began    time.Time
	onPage   func()
}

// parts returns the pairs of each partition in ascending order. Values are omitted up to the
// version that since has for the partition.
func (r *snapshotReader) parts(ctx context.Context, since map[uint64]uint64) (parts [][]client.Pair, err error) {
	const maxPages = 20 // of the planned size, after which the rest is read without pauses
	pages := 0
	for _, part := range r.snapshot.Parts() {
		var all []client.Pair
		page := client.SnapshotPage{Partition: part.Partition, Backward: r.spec.Backward, Since: since[part.Partition]}
		for more := true; more; pages++ {
			page.Limit = 0
			if pages < maxPages {
				page.Limit = r.spec.Page
				sleep.For(ctx, r.spec.Pause)
			}
			var pairs []client.Pair
			if pairs, more, err = r.snapshot.Page(ctx, page); err != nil {
				return nil, err
			}
			if r.onPage != nil {
				r.onPage()
			}
			all = append(all, pairs...)
			if len(all) > 0 {
				page.From = all[len(all)-1].Key
			}
		}
		if page.Backward {
			slices.Reverse(all)
		}
		for i, p := range all {
			if i > 0 && bytes.Compare(all[i-1].Key, p.Key) >= 0 || p.Version > part.Newest {
				r.violate(snapshots.Oracle, "wrong-pairs", "a snapshot of partition %d has key %q out of order, or its version %d is above %d",
					part.Partition, p.Key, p.Version, part.Newest)
			}
		}
		parts = append(parts, all)
	}
	return parts, nil
}

// compareScan requires that Snapshot.Scan returns the same pairs as the pages did, in key order.
func (r *snapshotReader) compareScan(ctx context.Context, s *rand.Rand, pairs []client.Pair) error {
	var prefix []byte
	if len(pairs) > 0 && s.IntN(2) == 0 {
		prefix = pairs[s.IntN(len(pairs))].Key[:1]
	}
	want := slices.DeleteFunc(slices.Clone(pairs), func(p client.Pair) bool { return !bytes.HasPrefix(p.Key, prefix) })
	slices.SortFunc(want, byKey)
	if r.spec.Backward {
		slices.Reverse(want)
	}
	var got []client.Pair
	for pair, err := range r.snapshot.Scan(ctx, prefix, r.spec.Backward) {
		if err != nil {
			return err
		}
		got = append(got, pair)
	}
	if diff := difference(got, want); diff != "" {
		r.violate(snapshots.Oracle, "wrong-pairs", "a scan of %q in a snapshot differs from its pages: %s", prefix, diff)
	}
	return nil
}

func byKey(a, b client.Pair) int { return bytes.Compare(a.Key, b.Key) }

// difference describes the first difference in the keys, values or versions of two lists, or
// returns "".
func difference(got, want []client.Pair) string {
	for i := range min(len(got), len(want)) {
		if g, w := &got[i], &want[i]; !bytes.Equal(g.Key, w.Key) || !bytes.Equal(g.Value, w.Value) || g.Version != w.Version {
			return fmt.Sprintf("it has %q = %.40q (version %d) in place of %q = %.40q (version %d)", g.Key, g.Value, g.Version, w.Key, w.Value, w.Version)
		}
	}
	if len(got) != len(want) {
		return fmt.Sprintf("it has %d keys in place of %d", len(got), len(want))
	}
	return ""
}
