package backup

import (
	"bytes"
	"context"
	"errors"
	"iter"
	"slices"
	"sync"
	"time"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/batches"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/style"
	"github.com/holdfastdb/holdfast/kv/backup"
	"github.com/holdfastdb/holdfast/kv/client"
	"github.com/holdfastdb/holdfast/kv/feature"
	"github.com/holdfastdb/holdfast/kv/kvop"
)

const (
	// updateKeys bounds the keys that an update reads or writes at once.
	updateKeys = 1000
	// ttlTolerance is how far a TTL in the cluster may be off before an update writes the key
	// again.
	ttlTolerance = 2 * time.Second
)

// update brings a cluster that was restored from an earlier backup up to date. It may be repeated.
//
// The cluster remembers only that first backup, its origin. While all backups since the origin
// exist, they show which keys have changed. Otherwise all keys of the cluster are compared.
func (r *restoration) update(ctx context.Context) error {
	h := r.from.header()
	origin, err := r.origin(ctx)
	if err != nil {
		return err
	}
	r.result.Before = origin == h.ID
	if r.result.Before {
		return nil
	}
	found, err := r.measure(ctx)
	if err != nil {
		return err
	}
	history := r.history(ctx, origin)
	plan, err := r.prepare(ctx, found, changedUsers(history, origin))
	if err != nil {
		return err
	}
	if err := r.restoreUsers(ctx, plan); err != nil {
		return err
	}
	if err := r.client.RaiseVersions(ctx, h.Newest()); errors.Is(err, client.ErrInvalid) {
		r.warn("the cluster is below feature level %d, so its versions and fencing tokens may be lower than in the old cluster", feature.LevelBounds)
	} else if err != nil {
		return err
	}
	u := &updater{
		client: r.client, live: r.streams.Live(), began: time.Now(), backupTime: h.Time,
		ttls: h.TTLs && !r.skipTTLs && r.status.level >= feature.LevelExpiry,
	}
	defer u.live.End()
	if history == nil {
		r.warn("some backups since the restore are gone, so all keys are compared, and keys that only this cluster has are deleted")
		err = u.matchAll(ctx, r.from, found.keys)
	} else {
		err = u.applyHistory(ctx, r.from, history, r.from.dir.Find(origin).Header)
	}
	r.result.Updated, r.result.Keys, r.result.Bytes = true, u.keys, u.bytes
	if err == nil {
		u.live.End()
		err = r.replaceKeyspaces(ctx)
	}
	return err
}

// origin returns the backup that the cluster was restored from, if the chosen one follows it.
func (r *restoration) origin(ctx context.Context) (backup.ID, error) {
	t, h := r.status, r.from.header()
	if t.restoring {
		return 0, t.unfinished(r.from.dir)
	}
	series := backup.Series{r.from.last()}
	for _, s := range r.from.dir.Series() {
		if s.Produced(h.ID) {
			series = s
		}
	}
	origin := t.origin
	if origin == 0 {
		var err error
		if origin, err = probeOrigin(ctx, r.client, series); err != nil {
			return 0, err
		}
	}
	if origin == 0 || !series.Produced(origin) {
		return 0, rejection("the cluster was not restored from an earlier one of these backups", "restore into a new cluster")
	}
	at, _ := h.TimeOf(origin)
	if f := r.from.dir.Find(origin); f != nil {
		at = f.Header.Time
	}
	if at.After(h.Time) {
		return 0, rejection("the cluster was restored from a later backup, of "+at.Format(time.RFC3339), "make a new backup, or restore into a new cluster")
	}
	return origin, nil
}

// probeOrigin finds the origin of a cluster whose nodes do not report it, by trying each backup. It
// returns 0 if none fits.
func probeOrigin(ctx context.Context, cl *client.Client, series backup.Series) (backup.ID, error) {
	// Without keys the cluster would begin to restore the first backup that is tried.
	for cursor := []byte(nil); ; {
		page, err := cl.ScanPage(ctx, nil, cursor, 1)
		if err != nil {
			return 0, err
		}
		if len(page.Pairs) > 0 {
			break
		}
		cursor = page.Next
		if cursor == nil {
			return 0, rejection("the cluster has no keys", "restore without --update")
		}
	}
	for _, f := range slices.Backward(series) {
		_, err := cl.Restore(ctx, uint64(f.Header.ID), max(f.Header.Newest(), 1))
		if errors.Is(err, client.ErrRestored) {
			return f.Header.ID, nil
		}
		if err != nil && !errors.Is(err, client.ErrInvalid) {
			return 0, err
		}
	}
	return 0, nil
}

// history returns the chains with all backups since the origin, or nil if one of them is missing or
// damaged. The last chain has been verified already.
func (r *restoration) history(ctx context.Context, origin backup.ID) [][]*backup.File {
	chains := r.from.dir.History(origin, r.from.last())
	if chains == nil || r.from.dir.Find(origin) == nil {
		return nil
	}
	for _, f := range slices.Concat(chains[:len(chains)-1]...) {
		if backup.Verify(cancelableFS{r.from.fs, ctx}, f.Path) != nil {
			return nil
		}
	}
	return chains
}

// updater makes keys of a cluster equal to those of a backup. It writes only the keys that differ.
type updater struct {
	client     *client.Client
	live       *style.Live
	began      time.Time
	backupTime time.Time
	// ttls is set if TTLs are compared and written.
	ttls bool
	// compared counts the keys that were compared. keys and bytes count the changes.
	compared, keys int
	bytes          int64
}

// applyHistory updates the keys that were written or deleted in the old cluster since the origin.
func (u *updater) applyHistory(ctx context.Context, from *source, history [][]*backup.File, origin *backup.Header) error {
	err := u.apply(ctx, from.entries(ctx, true), func(e *backup.Entry) bool {
		part := origin.Part(e.Partition)
		// A lease is renewed without a new version, and an origin without TTLs made its keys
		// permanent.
		return e.Deleted() || part == nil || e.Version > part.Newest || e.Leased || e.TTL != 0 && !origin.TTLs
	})
	for _, older := range history[:len(history)-1] {
		if err == nil {
			err = u.apply(ctx, from.removedSince(ctx, older), nil)
		}
	}
	return err
}

// matchAll updates all keys of a backup, of which there are total, and deletes all others.
func (u *updater) matchAll(ctx context.Context, from *source, total int) error {
	if err := u.apply(ctx, from.entries(ctx, false), nil); err != nil {
		return err
	}
	return u.apply(ctx, surplus(from.entries(ctx, false), u.client.Scan(ctx, nil), total/batches.Size(ctx, surplusKeys)+1), nil)
}

// apply updates the keys that wanted accepts, or all of them if it is nil. It skips keyspaces.
func (u *updater) apply(ctx context.Context, entries iter.Seq2[backup.Entry, error], wanted func(*backup.Entry) bool) error {
	var batch []backup.Entry
	size := 0
	for e, err := range entries {
		if err != nil {
			return err
		}
		// As in a restore, the old cluster's locks and lease records are left out. Those of this
		// cluster are in use.
		if e.InKeyspace() || kvop.IsReserved(e.Key) || wanted != nil && !wanted(&e) {
			continue
		}
		// Without copies, each entry could keep a whole block of the file in memory.
		e.Key, e.Value = bytes.Clone(e.Key), bytes.Clone(e.Value)
		batch, size = append(batch, e), size+len(e.Key)+len(e.Value)
		if len(batch) == batches.Size(ctx, updateKeys) || size >= restoreBytes {
			if err := u.write(ctx, batch); err != nil {
				return err
			}
			batch, size = nil, 0
		}
	}
	return u.write(ctx, batch)
}

// write updates a batch of distinct keys.
func (u *updater) write(ctx context.Context, batch []backup.Entry) error {
	changes, err := u.changes(ctx, batch)
	changes = u.putLeased(ctx, changes)
	if err == nil && len(changes) > 0 {
		var results []client.ItemResult
		results, err = u.client.MultiPut(ctx, changes)
		for i, item := range changes {
			if item.Kind == client.KindPut || results[i].Found {
				u.count(item)
			}
		}
	}
	u.compared += len(batch)
	if time.Since(u.began) > time.Second {
		u.live.Show("", "compared "+style.CountOf(u.compared, "key")+", updated "+style.Count(int64(u.keys)))
	}
	return err
}

// putLeased executes the puts that have a lease, each together with the creation of that lease. It
// returns the other changes, including the puts that have to make do with a plain TTL.
func (u *updater) putLeased(ctx context.Context, changes []client.Item) (rest []client.Item) {
	done := make([]bool, len(changes))
	var putting sync.WaitGroup
	for i, put := range changes {
		if put.Lease != 0 {
			putting.Go(func() {
				res, err := u.client.Batch(ctx, []client.Item{
					{Kind: client.KindBeginLease, Key: put.Key, Lease: put.Lease, TTL: put.TTL},
					{Kind: client.KindPut, Key: put.Key, Value: put.Value, Lease: put.Lease},
				})
				done[i] = err == nil && !res.ConditionFailed
			})
		}
	}
	putting.Wait()
	for i, item := range changes {
		if done[i] {
			u.count(item)
		} else {
			item.Lease = 0
			rest = append(rest, item)
		}
	}
	return rest
}

// count adds a change to the totals.
func (u *updater) count(item client.Item) {
	u.keys++
	u.bytes += int64(len(item.Key) + len(item.Value))
}

// changes returns the writes that make the cluster agree with a batch.
func (u *updater) changes(ctx context.Context, batch []backup.Entry) (changes []client.Item, err error) {
	var gets, puts []client.Item
	for _, e := range batch {
		if e.Deleted() {
			changes = append(changes, client.Item{Kind: client.KindDelete, Key: e.Key})
			continue
		}
		if !u.ttls {
			e.TTL, e.Lease = 0, 0
		}
		gets = append(gets, client.Item{Kind: client.KindGet, Key: e.Key, ReadTTL: u.ttls})
		puts = append(puts, client.Item{Kind: client.KindPut, Key: e.Key, Value: e.Value, TTL: e.TTL, Lease: e.Lease})
	}
	if len(gets) == 0 {
		return changes, nil
	}
	current, err := u.client.Do(ctx, client.Op{Kind: client.KindMultiGet, Items: gets})
	if err != nil {
		return nil, err
	}
	age := max(time.Since(u.backupTime), 0)
	for i, put := range puts {
		if is := &current.Items[i]; !is.Found || !bytes.Equal(is.Value, put.Value) || !sameTTL(is.TTL, put.TTL, age) {
			changes = append(changes, put)
		}
	}
	return changes, nil
}

// sameTTL reports whether a key's current TTL agrees with the TTL in a backup of some age. It does
// if the key expires no earlier than in the old cluster, and no later than if it were written now.
func sameTTL(current, saved, age time.Duration) bool {
	if current == 0 || saved == 0 {
		return current == saved
	}
	return current >= saved-age && current <= saved+ttlTolerance
}
