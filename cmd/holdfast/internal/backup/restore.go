package backup

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/spf13/cobra"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/batches"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/config"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/connect"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/exit"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/outcome"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/style"
	"github.com/holdfastdb/holdfast/internal/plural"
	"github.com/holdfastdb/holdfast/kv/backup"
	"github.com/holdfastdb/holdfast/kv/client"
	"github.com/holdfastdb/holdfast/kv/feature"
	"github.com/holdfastdb/holdfast/kv/kvop"
)

const (
	// restoreKeys and restoreBytes bound one batch of keys, and sendAhead bounds the batches in
	// flight.
	restoreKeys, restoreBytes = 8192, 4 << 20
	sendAhead                 = 3
)

type restoreOptions struct {
	connection
	at, fromCluster             string
	update, skipUsers, skipTTLs bool
	// keyspace, if set, is the only thing to restore, and as is the name that it gets.
	keyspace, as string
	replace      bool
}

func (s *commands) restoreCommand(endpoints []string) *cobra.Command {
	var o restoreOptions
	c := &cobra.Command{
		Use:   "restore DIR|FILE|-",
		Short: "Restore a backup into a new cluster, or one keyspace into any cluster",
		Long: "Restore a backup into a new, empty cluster, which may have different nodes and a different number of partitions.\n" +
			"Keys get the TTLs that they had left, keyspaces their keys and leases, and users their permissions and credentials.\n" +
			"The whole backup is verified before anything is written. The cluster rejects other clients until the restore has\n" +
			"finished. Repeat the command to resume an interrupted restore.\n\n" +
			"With --update, the cluster may also be one that was restored from an earlier backup of the same cluster. It then\n" +
			"receives the writes and deletes since that backup, which overwrite its own changes to those keys. If some of the\n" +
			"backups in between are missing, the cluster is made equal to the backup, and keys that only the cluster has are\n" +
			"deleted. Each keyspace of the backup replaces the one with its name.\n\n" +
			"With --keyspace, only that keyspace is restored, into a cluster that keeps serving everything else.",
		Example: "  holdfast backup restore /var/backups/holdfast\n" +
			"  holdfast backup restore /var/backups/holdfast --at 2006-01-02T15:04:05Z     # the newest one at this time\n" +
			"  holdfast backup restore /var/backups/holdfast --keyspace k8s --replace\n" +
			"  zstd -dc all.backup.zst | holdfast backup restore -",
		Args: exit.Args(1, 1),
		RunE: func(c *cobra.Command, args []string) error {
			if err := o.checkKeyspaceFlags(c.Flags()); err != nil {
				return err
			}
			return s.restore(c.Context(), &o, args[0])
		},
	}
	o.AddFlags(c, endpoints, connect.StallTimeout, connect.StallTimeoutHelp)
	c.Flags().StringVar(&o.at, "at", "", "restore an earlier backup from the directory, selected by name or time")
	c.Flags().BoolVar(&o.update, "update", false, "update a cluster that was restored from an earlier backup")
	c.Flags().StringVar(&o.fromCluster, "from-cluster", "", "if the directory has backups of several clusters: the ID or name of the one to restore")
	c.Flags().BoolVar(&o.skipUsers, "skip-users", false, "do not restore users, grants and revocations")
	c.Flags().BoolVar(&o.skipTTLs, "skip-ttls", false, "restore expiring keys as permanent ones")
	c.Flags().StringVar(&o.keyspace, "keyspace", "", "restore only this keyspace of etcd's API")
	c.Flags().StringVar(&o.as, "as", "", "restore the keyspace under this name")
	c.Flags().BoolVar(&o.replace, "replace", false, "replace the keys and leases that the keyspace has now, once the new ones are complete")
	config.Argument(c.Flags(), "keyspace", "as", "replace", "at", "update", "from-cluster", "skip-users", "skip-ttls")
	return c
}

// restored is the output of `backup restore`.
type restored struct {
	ID      backup.ID `json:"id"`
	Time    time.Time `json:"time"`
	Cluster string    `json:"cluster_name,omitempty"`
	Keys    int       `json:"keys"`
	Bytes   int64     `json:"bytes"`
	// Before is set if the cluster already had this backup.
	Before bool `json:"restored_before,omitempty"`
	// Updated is set if the cluster had an earlier backup. Keys then counts only the keys that
	// changed.
	Updated bool `json:"updated,omitempty"`
	// Keyspaces counts the keyspaces that were restored or replaced, and KeyspaceKeys their keys,
	// which Keys and Bytes do not include.
	Keyspaces    int `json:"keyspaces,omitempty"`
	KeyspaceKeys int `json:"keyspace_keys,omitempty"`
	// Keyspace is the name under which a single keyspace was restored, and Revision its new revision.
	Keyspace string `json:"keyspace,omitempty"`
	Revision int64  `json:"revision,omitempty"`
	// Users counts the names in the cluster's list, if that was restored.
	Users    int      `json:"users,omitempty"`
	Warnings []string `json:"warnings,omitempty"`

	// hasKeyspaceSettings is set if a keyspace has a quota or a retention time.
	hasKeyspaceSettings bool
	// largestValue is the size of the largest value in a keyspace.
	largestValue int
	// storedSizes has the disk space that each keyspace needs.
	storedSizes map[string]int64
}

// restoration is one run of `backup restore`.
type restoration struct {
	*restoreOptions
	streams *style.Streams
	client  *client.Client
	from    *source
	// status is nil until target has been called.
	status *targetStatus
	result restored
}

func (s *commands) restore(ctx context.Context, o *restoreOptions, place string) error {
	ctx, err := connect.WithTLS(ctx, o.TLSDir, o.TokenFile, false)
	if err != nil {
		return err
	}
	r, c := &restoration{restoreOptions: o, streams: s.streams}, choice{at: o.at, cluster: o.fromCluster}
	run := r.write
	if o.keyspace != "" {
		run = r.restoreKeyspace
	}
	if o.update {
		t, err := r.target(ctx)
		if err != nil {
			return err
		}
		run, c.origin = r.update, t.origin
	}
	if r.from, err = s.open(ctx, place, c); err != nil {
		return err
	}
	defer r.from.close()
	if r.client, err = o.Dial(ctx); err != nil {
		return err
	}
	defer r.client.Close()
	h := r.from.header()
	r.result = restored{ID: h.ID, Time: h.Time, Cluster: h.ClusterName}
	if err := run(ctx); err != nil {
		return r.explainFailure(ctx, err, place)
	}
	switch {
	case *s.format == style.JSON:
		return style.PrintJSON(s.streams.Out, r.result)
	case r.result.Keyspace != "":
		s.streams.Data("restored %s into keyspace %s, at revision %d", style.CountOf(r.result.KeyspaceKeys, "key"), r.result.Keyspace, r.result.Revision)
	case r.result.Before:
		s.streams.Data("the cluster already has this backup: nothing was changed")
	case r.result.Updated:
		s.streams.Data("updated %s%s", style.CountOf(r.result.Keys, "key"), r.result.andKeyspaces())
	case r.result.Users > 0:
		s.streams.Data("restored %s and %s%s", style.CountOf(r.result.Keys, "key"), plural.Of(r.result.Users, "user"), r.result.andKeyspaces())
	default:
		s.streams.Data("restored %s%s", style.CountOf(r.result.Keys, "key"), r.result.andKeyspaces())
	}
	return nil
}

func (r *restoration) explainFailure(ctx context.Context, err error, place string) error {
	what := fmt.Sprintf("the backup of %s of cluster %q", r.result.Time.Format(time.RFC3339), r.result.Cluster)
	if _, damaged := errors.AsType[unusable](err); damaged {
		next := "`holdfast check backup " + place + "` shows what can be restored"
		if ctx.Err() != nil {
			err, next = exit.ErrInterrupted, ""
		}
		return exit.With(exit.Failure, fmt.Errorf("cannot restore %s: %w (nothing was written)", what, err), next)
	}
	if ctx.Err() != nil {
		return exit.With(exit.Unknown, fmt.Errorf("the restore of %s was interrupted", what), "repeat the command to continue")
	}
	inUse := errors.Is(err, client.ErrInvalid) && !r.restoreOptions.update && r.keyspace == ""
	err = r.explain(err, "restore "+what)
	if e, is := errors.AsType[*exit.Error](err); is && inUse && r.result.Keyspaces > 0 {
		e.Next = "--keyspace NAME restores a single keyspace into a cluster that is in use"
	}
	if e, is := errors.AsType[*exit.Error](err); is && e.Code != exit.Denied && e.Code != exit.NotFound {
		return exit.With(e.Code, e.Err, "repeat the command to continue; "+outcome.ReachableHint)
	}
	return err
}

func (r *restoration) warn(format string, args ...any) {
	text := fmt.Sprintf(format, args...)
	r.result.Warnings = append(r.result.Warnings, text)
	r.streams.Talk("warning: %s", text)
}

// target returns the status of the cluster. It asks the nodes only once.
func (r *restoration) target(ctx context.Context) (t *targetStatus, err error) {
	if r.status == nil {
		r.status, err = r.survey(ctx)
	}
	return r.status, err
}

// unusable returns the error for a backup that cannot be restored. Nothing was written (BAK-4).
type unusable struct{ error }

func (e unusable) Unwrap() error { return e.error }

// write restores a backup into a new cluster.
func (r *restoration) write(ctx context.Context) error {
	found, err := r.measure(ctx)
	if err != nil {
		return err
	}
	r.result.Keys, r.result.Bytes = found.keys, found.bytes
	plan, err := r.prepare(ctx, found, nil)
	if err != nil {
		return err
	}
	h := r.from.header()
	r.streams.Talk("restoring %s, %s%s, of %s", style.CountOf(found.keys, "key"), style.Size(found.bytes), r.result.andKeyspaces(), h.Time.Format(time.RFC3339))
	if h.PredatesKeyspaces {
		r.streams.Talk("note: the format of this backup cannot have the keyspaces of etcd's API, so none are restored")
	}
	to, err := r.client.Restore(ctx, uint64(h.ID), max(h.Newest(), 1))
	if r.result.Before = errors.Is(err, client.ErrRestored); r.result.Before {
		return nil
	}
	if errors.Is(err, client.ErrInvalid) {
		return r.explainRejection(ctx, err)
	}
	// The users are restored once the cluster has proved to be new, and before it has any key.
	if err == nil {
		err = r.restoreUsers(ctx, plan)
	}
	if err == nil {
		err = r.fill(ctx, to, found.keys)
	}
	if err == nil {
		err = r.restoreKeyspaces(ctx, to)
	}
	if err == nil {
		err = to.Finish(ctx)
	}
	return err
}

// explainRejection adds advice if the cluster rejects the restore because of an earlier restore.
func (r *restoration) explainRejection(ctx context.Context, err error) error {
	t, _ := r.target(ctx)
	switch {
	case t == nil || t.origin == r.result.ID:
		return err
	case t.restoring:
		return t.unfinished(r.from.dir)
	case (backup.Series{r.from.last()}).Produced(t.origin):
		return exit.With(exit.Denied, fmt.Errorf("cannot restore the backup of %s: the cluster has keys from another backup of the same cluster (nothing was written)",
			r.result.Time.Format(time.RFC3339)), "restore into a new cluster, or bring this one up to date with --update")
	}
	return err
}

// contents counts what a backup has.
type contents struct {
	keys, expiring int
	bytes          int64
}

// measure reads and verifies the whole chain. It counts the keyspaces in the result.
func (r *restoration) measure(ctx context.Context) (found contents, err error) {
	r.streams.Talk("checking %s", plural.Of(len(r.from.chain), "file"))
	for e, err := range r.from.entries(ctx, false) {
		if err != nil {
			return found, unusable{err}
		}
		if e.InKeyspace() {
			if err := r.result.count(&e); err != nil {
				return found, unusable{err}
			}
			continue
		}
		if kvop.IsReserved(e.Key) { // it is not restored
			continue
		}
		found.keys++
		found.bytes += int64(len(e.Key) + len(e.Value))
		if e.TTL != 0 {
			found.expiring++
		}
	}
	return found, nil
}

const upgradeHint = "upgrade its nodes, and run `holdfast cluster upgrade`"

// prepare checks that the cluster can take the TTLs, keyspaces and users of the backup, before
// anything is written. changed is as in userMerge.
func (r *restoration) prepare(ctx context.Context, found contents, changed func(role, name string) bool) (*userPlan, error) {
	if err := r.checkKeyspaceLevel(ctx); err != nil {
		return nil, err
	}
	if r.restoreOptions.update {
		if err := r.checkKeyspaceRoom(ctx, true); err != nil {
			return nil, err
		}
	}
	for _, name := range r.from.header().OmittedKeyspaces {
		r.warn("the backup lacks keyspace %s, which was being imported or restored: --keyspace with --at restores it from another backup", name)
	}
	switch expiring := style.CountOf(found.expiring, "key"); {
	case !r.from.header().TTLs:
		r.warn("this backup is from an older version and has no TTLs: keys that were to expire become permanent")
	case found.expiring == 0:
	case r.skipTTLs:
		r.warn("--skip-ttls makes %s with a TTL permanent", expiring)
	default:
		t, err := r.target(ctx)
		if err != nil {
			return nil, err
		}
		if t.level < feature.LevelBounds {
			return nil, rejection(fmt.Sprintf("the backup has %s with a TTL, which requires feature level %d, and the cluster has level %d",
				expiring, feature.LevelBounds, max(t.level, feature.LevelFirst)), upgradeHint+"; --skip-ttls restores these keys as permanent ones")
		}
	}
	return r.planUsers(ctx, changed)
}

// fill writes all keys. total is their number, for the progress display.
func (r *restoration) fill(ctx context.Context, to *client.Restore, total int) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	queue := make(chan []client.RestoredPair)
	live := r.streams.Live()
	defer live.End()
	var mu sync.Mutex
	done, began := 0, time.Now()
	var sending sync.WaitGroup
	for range sendAhead {
		sending.Go(func() {
			for batch := range queue {
				if err := to.Put(ctx, batch); err != nil {
					cancel(err)
					continue
				}
				mu.Lock()
				done += len(batch)
				if time.Since(began) > time.Second {
					live.Show("", fmt.Sprintf("restored %s of %s", style.Count(int64(done)), style.CountOf(total, "key")))
				}
				mu.Unlock()
			}
		})
	}
	err := r.sendBatches(ctx, queue)
	close(queue)
	sending.Wait()
	if failed := context.Cause(ctx); failed != nil {
		return failed
	}
	return err
}

// sendBatches sends all keys of the backup. The receivers take every batch, also after an error.
func (r *restoration) sendBatches(ctx context.Context, to chan<- []client.RestoredPair) error {
	var batch []client.RestoredPair
	size := 0
	for e, err := range r.from.entries(ctx, false) {
		if err != nil {
			return err
		}
		if e.InKeyspace() {
			break // they follow all keys
		}
		pair := client.RestoredPair{Key: e.Key, Value: e.Value, Version: e.Version}
		if !r.skipTTLs {
			pair.TTL, pair.Leased, pair.Lease = e.TTL, e.Leased, e.Lease
		}
		batch, size = append(batch, pair), size+len(e.Key)+len(e.Value)
		if len(batch) == batches.Size(ctx, restoreKeys) || size >= restoreBytes {
			to <- batch
			batch, size = make([]client.RestoredPair, 0, len(batch)), 0
		}
	}
	if len(batch) > 0 {
		to <- batch
	}
	return nil
}
