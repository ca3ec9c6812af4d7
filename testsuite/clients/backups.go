package clients

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/holdfastdb/holdfast/checker/history"
	"github.com/holdfastdb/holdfast/kv/backup"
	"github.com/holdfastdb/holdfast/kv/client"
	"github.com/holdfastdb/holdfast/kv/client/core"
	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/kv/versions"
	"github.com/holdfastdb/holdfast/netsim"
	"github.com/holdfastdb/holdfast/testsuite/clients/ledger"
	"github.com/holdfastdb/holdfast/testsuite/sim/workload/backups"
	"github.com/holdfastdb/holdfast/testsuite/sim/workload/snapshots"
)

// Backup is the content of a backup, as it was read back from its files.
type Backup struct {
	// Began is when its snapshot was requested.
	Began time.Time

	id, newest uint64
	pairs      []client.Pair
	keyspaces  []savedRecord
	// reached is the highest version that the clients of the old cluster ever saw, and leases are
	// all the leases that Store granted to them.
	reached uint64
	leases  []*storeLease
}

// keyspacePage is small enough that the few records of a run's keyspaces take several pages.
const keyspacePage = 5

const backupDir = "backups"

// backupDriver writes snapshots as full and incremental backups to a disk in memory, and reads each
// backup back.
type backupDriver struct {
	*Run
	// turn is held by the snapshot that uses the disk, and guards the other fields.
	turn chan struct{}
	disk *netsim.Disk
	// chosen is a random one of the backups so far, whose weights add up to weights.
	chosen  *Backup
	weights int
}

func newBackups(r *Run) driver {
	d := &backupDriver{Run: r, turn: make(chan struct{}, 1), disk: netsim.NewDisk(r.plan.Seed, netsim.DefaultConfig().Disk)}
	d.disk.MkdirDurable(backupDir)
	return d
}

// start has nothing to do, because the snapshots of the plan say which of them become backups.
func (*backupDriver) start() {}

// Export returns one of the run's backups, which a run of Plan.Restored passes to Restore. It
// returns nil if the run has no backup. The result has only the keys of the workloads: whoever
// wrote the others would write them again in the restored cluster, without its ledger knowing.
func (r *Run) Export() *Backup {
	d, ok := driverOf[*backupDriver](r)
	if !ok {
		return nil
	}
	d.turn <- struct{}{}
	defer func() { <-d.turn }()
	if d.chosen == nil {
		return nil
	}
	b := *d.chosen
	b.pairs = slices.DeleteFunc(slices.Clone(b.pairs), func(p client.Pair) bool { return !r.ledger.Knows(string(p.Key)) })
	b.reached = r.ledger.Newest()
	if holders, ok := driverOf[*leaseHolderDriver](r); ok {
		b.leases = holders.leases()
	}
	return &b
}

// write writes a snapshot whose pairs are parts. An error means that it could not be read again.
func (d *backupDriver) write(ctx context.Context, s *rand.Rand, r *snapshotReader, parts [][]client.Pair) error {
	d.turn <- struct{}{}
	defer func() { <-d.turn }()
	dir, err := backup.ReadDirectory(d.disk, backupDir)
	if err != nil {
		return err
	}
	keyspaces, err := keyspacesOf(ctx, r.snapshot, min(r.spec.Page, keyspacePage))
	if err != nil {
		return err
	}
	h := headerOf(r.snapshot, backup.ID(s.Uint64()|1))
	dir.Order(h)
	want, kind := slices.Concat(parts...), "full backups"
	chain, _ := dir.Parent(h)
	if chain != nil {
		parent, since := chain[len(chain)-1].Header, map[uint64]uint64{}
		for _, part := range parent.Parts {
			since[part.Partition] = part.Newest
		}
		if parts, err = r.parts(ctx, since); err != nil {
			return err
		}
		h.Parent, kind = parent.ID, "incremental backups"
	}
	var got []client.Pair
	var records []savedRecord
	if err = d.save(dir, h, chain, parts, keyspaces); err == nil {
		got, records, err = d.load(h.ID)
	}
	if err == nil {
		err = errors.Join(sameContent(got, want), sameRecords(records, keyspaces))
	}
	if err != nil {
		d.violate(snapshots.Oracle, "backup", "a backup that continues %d others: %v", len(chain), err)
		return nil
	}
	d.count(kind, 1)
	if r.snapshot.HasTTLs() {
		d.checkTTLs(got)
	}
	weight := 1
	if slices.ContainsFunc(got, func(p client.Pair) bool { return core.IsLockKey(p.Key) }) {
		weight = 10
	}
	d.weights += weight
	if s.IntN(d.weights) < weight {
		d.chosen = &Backup{Began: r.began, id: uint64(h.ID), newest: h.Newest(), pairs: got, keyspaces: records}
	}
	return nil
}

// checkTTLs compares the TTLs of a backup with the writes that have set them.
func (d *backupDriver) checkTTLs(pairs []client.Pair) {
	for _, p := range pairs {
		w, called := d.ledger.Source(string(p.Key), p.Version)
		if w != nil && !w.KeepsTTL && (w.Expires != (p.TTL != 0) || p.TTL < w.Lifetime-time.Since(called)-ttlSlack) {
			d.violate(snapshots.Oracle, "backup", "key %q has a TTL of %v in a backup, %v after %s (expires: %t, after at least %v)",
				p.Key, p.TTL, time.Since(called), w, w.Expires, w.Lifetime)
		}
	}
}

func headerOf(s *client.Snapshot, id backup.ID) *backup.Header {
	t := s.Table()
	h := &backup.Header{
		ID: id, Time: time.Now().UTC(), Cluster: backup.ID(t.ClusterId), Partitions: t.Partitions, Seed: backup.ID(t.Seed),
		KeyTags: t.KeyTags, TTLs: s.HasTTLs(),
	}
	for _, part := range s.Parts() {
		h.Parts = append(h.Parts, backup.Part{Partition: part.Partition, Index: part.Index, Newest: part.Newest})
	}
	return h
}

// save writes a backup that continues chain, or a full backup if chain is nil.
func (d *backupDriver) save(dir *backup.Directory, h *backup.Header, chain []*backup.File, parts [][]client.Pair, keyspaces []savedRecord) error {
	entries := func(yield func(backup.Entry, error) bool) {
		for i, pairs := range parts {
			for _, p := range pairs {
				if !yield(backup.Entry{Partition: h.Parts[i].Partition, Key: p.Key, Value: p.Value, Version: p.Version, TTL: p.TTL, Leased: p.Leased, Lease: p.Lease}, nil) {
					return
				}
			}
		}
		for _, r := range keyspaces {
			if !yield(r.entry, nil) {
				return
			}
		}
	}
	if chain != nil {
		old, err := backup.Open(d.disk, chain)
		if err != nil {
			return err
		}
		defer old.Close()
		entries = backup.Changes(old, h, entries)
	}
	f, err := backup.Create(d.disk, d.disk.PathJoin(backupDir, backup.Unfinished))
	if err != nil {
		return err
	}
	if _, err := backup.Write(f, h, entries); err != nil {
		return err
	}
	path, err := dir.Free(h.Time)
	if err != nil {
		return err
	}
	return f.Commit(path)
}

// load reads a backup together with the earlier backups that it builds on.
func (d *backupDriver) load(id backup.ID) (pairs []client.Pair, keyspaces []savedRecord, err error) {
	dir, err := backup.ReadDirectory(d.disk, backupDir)
	if err != nil {
		return nil, nil, err
	}
	file := dir.Find(id)
	if file == nil {
		return nil, nil, errors.New("it is not in its directory")
	}
	files, err := dir.Chain(file)
	if err != nil {
		return nil, nil, err
	}
	chain, err := backup.Open(d.disk, files)
	if err != nil {
		return nil, nil, err
	}
	defer chain.Close()
	for e, err := range chain.All() {
		if err != nil {
			return nil, nil, err
		}
		if e.InKeyspace() {
			r, err := recordOf(e)
			if err != nil {
				return nil, nil, err
			}
			keyspaces = append(keyspaces, r)
			continue
		}
		pairs = append(pairs, client.Pair{Key: slices.Clone(e.Key), Value: slices.Clone(e.Value), Version: e.Version, TTL: e.TTL, Leased: e.Leased, Lease: e.Lease})
	}
	return pairs, keyspaces, nil
}

// sameContent compares a backup with its snapshot. No TTL may be shorter (BAK-6).
func sameContent(got, want []client.Pair) error {
	if diff := difference(got, want); diff != "" {
		return errors.New(diff)
	}
	for i, p := range got {
		if p.Leased != want[i].Leased || p.Lease != want[i].Lease {
			return fmt.Errorf("key %q has the lease %x (leased: %t) in place of %x", p.Key, p.Lease, p.Leased, want[i].Lease)
		}
		if p.TTL < want[i].TTL || p.TTL != 0 && want[i].TTL == 0 {
			return fmt.Errorf("key %q has a TTL of %v in place of %v", p.Key, p.TTL, want[i].TTL)
		}
	}
	return nil
}

// Restore restores a backup into the run's cluster, which must be new, and checks the result. Call
// it between New and Begin. It resumes the restore after each error, until ctx ends.
func (r *Run) Restore(ctx context.Context, b *Backup) error {
	s, a := r.stream("restore", 0), r.actor(1)
	r.versionBase = max(b.newest, b.reached)
	r.drivers = append(r.drivers, &restoredCheck{actor: a, backup: b, random: r.stream("heir", 0), restoredAt: time.Now(), done: make(chan error, 1)})
	r.recordRestored(b)
	// Even a rejection is retried, because a new cluster may not have its feature level yet.
	if err := insist(ctx, "the restore", func(int) error { return a.restoreOnce(ctx, s, b) }); err != nil {
		return err
	}
	r.count("backups restored", 1)
	if err := insist(ctx, "a snapshot of the restored keyspaces", func(int) error { return r.checkKeyspaces(ctx, a.client(), b) }); err != nil {
		return err
	}
	return insist(ctx, "a scan of the restored cluster", func(int) error {
		read := ledger.Read{By: "a scan of the restored cluster", Call: r.ledger.Now(), Complete: true}
		got := a.scanAll(ctx, s)
		if got.err != nil {
			return got.err
		}
		read.States, read.Return = statesOf(got.Pairs), r.ledger.Now()
		r.ledger.Add(read)
		found := resultsByKey(got.Pairs)
		// The ledger checks that no key has expired early, and restoredCheck checks locks and
		// leases.
		foreign := func(p client.Pair) bool { return isForeign(string(p.Key)) }
		want := slices.DeleteFunc(slices.Clone(b.pairs), func(p client.Pair) bool { return foreign(p) || p.TTL != 0 && !found[string(p.Key)].Found })
		got.Pairs = slices.DeleteFunc(got.Pairs, foreign)
		slices.SortFunc(want, byKey)
		slices.SortFunc(got.Pairs, byKey)
		if diff := difference(got.Pairs, want); diff != "" {
			r.violate(backups.Oracle, "contents", "the restored cluster differs from the backup: %s", diff)
		}
		return nil
	})
}

// restoreOnce starts or resumes a restore. Some attempts stop halfway, like a command that is
// killed.
func (a *actor) restoreOnce(ctx context.Context, s *rand.Rand, b *Backup) error {
	restore, err := a.client().Restore(ctx, b.id, max(b.newest, 1))
	if errors.Is(err, client.ErrRestored) {
		return nil
	}
	if err != nil {
		return err
	}
	for pairs := range slices.Chunk(b.pairs, 1+len(b.pairs)/(1+s.IntN(3))) {
		if err := restore.Put(ctx, pairs); err != nil {
			return err
		}
		if s.IntN(6) == 0 {
			return errors.New("the restore was interrupted")
		}
	}
	if err := restoreKeyspaces(ctx, restore, b); err != nil {
		return err
	}
	if a.run.plan.Sharded() && a.run.cfg.DialGRPC != nil && s.IntN(3) == 0 {
		a.finishOnePartition(ctx, s, b)
		return errors.New("the restore was interrupted while it finished")
	}
	return restore.Finish(ctx)
}

// finishOnePartition sends only one of the requests of Restore.Finish, to each node.
func (a *actor) finishOnePartition(ctx context.Context, s *rand.Rand, b *Backup) {
	ctx, cancel := context.WithTimeout(ctx, a.config.AttemptTimeout)
	defer cancel()
	req := &kvpb.Request{
		Kind: kvpb.RequestKind_RESTORE_END, Restore: b.id, VersionFloor: versions.Floor(max(b.newest, 1), time.Now()),
		Partition: uint64(1 + s.IntN(a.run.plan.Sharding.Partitions)),
	}
	for node := 1; node <= a.run.plan.Nodes; node++ {
		if conn, err := a.grpc.conn(node); err == nil {
			_, _ = kvpb.NewKVClient(conn).Do(ctx, req) // The restore is resumed whatever the outcome.
		}
	}
}

// recordRestored starts the ledger and the history with the contents of a backup.
func (r *Run) recordRestored(b *Backup) {
	registers := r.plan.Keys()
	for _, p := range b.pairs {
		key := string(p.Key)
		w := r.ledger.Begin(ledger.Write{Key: key, Value: ledger.ValueOf(p.Value), Expires: p.TTL != 0, Lifetime: r.minLifetime(b.lifetime(&p)), By: "the restore"})
		r.ledger.End(w, ledger.Applied, p.Version, nil)
		if slices.Contains(registers, key) {
			id := r.recorder.Invoke(1, history.Input{Kind: history.Put, Key: key, Value: string(p.Value)}, r.now())
			r.recorder.Complete(id, history.OK, history.Result{Version: p.Version}, "", r.now())
		}
	}
}
