package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/spf13/pflag"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/exit"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/keyspaces"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/style"
	"github.com/holdfastdb/holdfast/internal/plural"
	"github.com/holdfastdb/holdfast/kv/backup"
	"github.com/holdfastdb/holdfast/kv/etcdpb"
	"github.com/holdfastdb/holdfast/kv/keyspace"
)

// Keyspace is one keyspace of a backup.
type Keyspace struct {
	from *source
	name string
}

// OpenKeyspace opens the backup that `backup restore` would read with --at and --from-cluster.
func OpenKeyspace(ctx context.Context, streams *style.Streams, place, at, cluster, name string) (*Keyspace, error) {
	s := &commands{streams: streams}
	from, err := s.open(ctx, place, choice{at: at, cluster: cluster})
	if err != nil {
		return nil, err
	}
	return &Keyspace{from, name}, nil
}

// Close releases the backup.
func (k *Keyspace) Close() { k.from.close() }

// Header describes the backup.
func (k *Keyspace) Header() *backup.Header { return k.from.header() }

// Records passes the records of the keyspace to add. It reads the whole backup, which is only
// verified at its end.
func (k *Keyspace) Records(ctx context.Context, add func(*etcdpb.Record) error) error {
	var names []string
	for e, err := range k.from.entries(ctx, false) {
		if err != nil {
			return err
		}
		if !e.InKeyspace() {
			continue
		}
		name := keyspace.NameOf(e.Key)
		if len(names) == 0 || names[len(names)-1] != name {
			names = append(names, name)
		}
		if name != k.name {
			continue
		}
		record, err := decodeRecord(&e)
		if err != nil {
			return err
		}
		if err := add(record); err != nil {
			return err
		}
	}
	if slices.Contains(names, k.name) {
		return nil
	}
	next := "--at selects an earlier backup"
	if slices.Contains(k.Header().OmittedKeyspaces, k.name) {
		next = "the keyspace was being imported or restored at that time; " + next
	} else if len(names) > 0 {
		slices.Sort(names)
		next = "it has " + listNames(names) + "; " + next
	}
	return exit.With(exit.NotFound, fmt.Errorf("the backup of %s has no keyspace %s (nothing was written)", k.Header().Time.Format(time.RFC3339), k.name), next)
}

// checkKeyspaceFlags validates --keyspace, and the flags that depend on it or contradict it.
func (o *restoreOptions) checkKeyspaceFlags(set *pflag.FlagSet) error {
	const example = "example: --keyspace k8s --as k8s-copy"
	if !set.Changed("keyspace") {
		if set.Changed("as") || o.replace {
			return exit.Usagef(example, "--as and --replace require --keyspace")
		}
		return nil
	}
	if o.update || o.skipTTLs {
		return exit.Usagef("use --replace to overwrite a keyspace", "--update and --skip-ttls do not apply to --keyspace")
	}
	if !set.Changed("as") {
		o.as = o.keyspace
	}
	if err := cmp.Or(keyspace.CheckName(o.keyspace), keyspace.CheckName(o.as)); err != nil {
		return exit.Usagef(example, "%w", err)
	}
	return nil
}

// restoreKeyspace writes one keyspace into a cluster that is in use, and changes nothing else.
func (r *restoration) restoreKeyspace(ctx context.Context) error {
	from := &Keyspace{r.from, r.keyspace}
	r.streams.Talk("checking %s", plural.Of(len(r.from.chain), "file"))
	err := from.Records(ctx, func(record *etcdpb.Record) error {
		r.result.countRecord(r.as, record)
		return keyspace.CheckLoaded(record)
	})
	if exit.Code(err) == exit.NotFound {
		return err
	}
	if err != nil {
		return unusable{err}
	}
	if err := r.checkKeyspaceLevel(ctx); err != nil {
		return err
	}
	if err := r.checkKeyspaceRoom(ctx, r.replace); err != nil {
		return err
	}
	r.streams.Talk("restoring keyspace %s, of %s", r.keyspace, r.result.Time.Format(time.RFC3339))
	if from.Header().Users.List().Guards(r.keyspace) {
		r.warn("the backup has users and permissions for keyspace %s, which --keyspace does not restore: "+
			"whoever may now use keyspace %s gets its keys; see `holdfast access list`", r.keyspace, r.as)
	}
	r.result.Keyspace = r.as
	l := &keyspaces.Loader{Client: r.client, Name: r.as, Replace: r.replace, RaiseRevision: true}
	progress := r.newKeyspaceProgress()
	defer progress.End()
	err = from.Records(ctx, func(record *etcdpb.Record) error {
		progress.count(record)
		return l.Add(ctx, record)
	})
	if err == nil {
		r.result.Revision, err = l.Finish(ctx)
	}
	switch {
	case errors.Is(err, keyspaces.ErrNotEmpty):
		return rejection("keyspace "+r.as+" has keys or leases", "--replace deletes them, and --as NAME restores under another name")
	case err != nil && l.Begun():
		progress.End()
		r.streams.Talk("%s", l.Abandon(ctx))
	}
	return err
}
