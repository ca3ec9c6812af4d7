package dump

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/spf13/pflag"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/backup"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/cluster"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/config"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/connect"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/exit"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/keyspaces"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/style"
	"github.com/holdfastdb/holdfast/kv/client"
	"github.com/holdfastdb/holdfast/kv/etcd"
	"github.com/holdfastdb/holdfast/kv/etcd/snapfile"
	"github.com/holdfastdb/holdfast/kv/etcdpb"
	"github.com/holdfastdb/holdfast/kv/keyspace"
)

// keyspaceExport has the flags of `export --keyspace`.
type keyspaceExport struct {
	name, backup, at, cluster string
}

func (x *keyspaceExport) addFlags(set *pflag.FlagSet) {
	set.StringVar(&x.name, "keyspace", "", "write this keyspace of etcd's API as a snapshot file of etcd")
	set.StringVar(&x.backup, "from-backup", "", "read the keyspace from this backup or directory of backups, without a cluster")
	set.StringVar(&x.at, "at", "", "read an earlier backup from the directory, selected by name or time")
	set.StringVar(&x.cluster, "from-cluster", "", "if the directory has backups of several clusters: the ID or name of the one to read")
	config.Argument(set, "keyspace", "from-backup", "at", "from-cluster")
}

func (x *keyspaceExport) checkFlags(set *pflag.FlagSet) error {
	const example = "example: holdfast export --keyspace k8s --from-backup /var/backups/holdfast > k8s.db"
	switch {
	case x.backup == "" && (set.Changed("from-backup") || x.at != "" || x.cluster != ""):
		return exit.Usagef(example, "--from-backup must name a backup")
	case !set.Changed("keyspace") && x.backup != "":
		return exit.Usagef(example, "--from-backup requires --keyspace")
	case !set.Changed("keyspace"):
		return nil
	case set.Changed("prefix"):
		return exit.Usagef("leave it out", "--prefix does not apply to --keyspace, since a snapshot has all keys")
	}
	if err := keyspace.CheckName(x.name); err != nil {
		return exit.Usagef("example: --keyspace k8s", "--keyspace: %w", err)
	}
	return nil
}

// exportKeyspace is `export --keyspace`. It writes nothing before it has read the whole keyspace.
func (s *commands) exportKeyspace(ctx context.Context, conn *connect.Options, x *keyspaceExport) error {
	if s.streams.OutTerminal {
		return exit.Usagef("redirect it: holdfast export --keyspace "+x.name+" > "+x.name+".db", "a snapshot cannot be shown on a terminal")
	}
	live := s.streams.Live()
	defer live.End()
	var file *snapfile.Snapshot
	var err error
	if x.backup != "" {
		file, err = s.snapshotOfBackup(ctx, x, showBytes(live))
	} else {
		file, err = s.snapshotOfCluster(ctx, conn, x.name, showBytes(live))
	}
	if err == nil {
		defer file.Close()
		err = file.Send(ctx, exit.InterruptibleWriter(ctx, s.streams.Out))
	}
	live.End()
	if err != nil {
		return explainExport(ctx, conn, err, "export keyspace "+x.name)
	}
	s.streams.Talk("exported %s and %s of keyspace %s, at revision %d",
		style.CountOf(file.Keys, "key"), style.CountOf(file.Leases, "lease"), x.name, file.Revision)
	return nil
}

func (s *commands) snapshotOfCluster(ctx context.Context, conn *connect.Options, name string, progress snapfile.Progress) (file *snapfile.Snapshot, err error) {
	// A mistyped name would otherwise give a valid snapshot without keys.
	if err := keyspaces.CheckExists(ctx, conn, name); err != nil {
		return nil, err
	}
	// The keys matter more than the warning, so the export continues without the list.
	list, err := cluster.ReadUsers(ctx, s.streams, *conn)
	if err != nil {
		s.streams.Talk("warning: if keyspace %s has users, the snapshot lacks them: %v", name, err)
	}
	s.warnOfRules(list, name)
	err = conn.WithClient(ctx, func(cl *client.Client) (err error) {
		file, err = etcd.Export(ctx, cl, name, keyspaces.Scratch(), progress)
		return err
	})
	return file, err
}

func (s *commands) snapshotOfBackup(ctx context.Context, x *keyspaceExport, progress snapfile.Progress) (*snapfile.Snapshot, error) {
	from, err := backup.OpenKeyspace(ctx, s.streams, x.backup, x.at, x.cluster, x.name)
	if err != nil {
		return nil, err
	}
	defer from.Close()
	s.streams.Talk("reading the backup of %s", from.Header().Time.Format(time.RFC3339))
	s.warnOfRules(from.Header().Users.List(), x.name)
	source := func(add func(*etcdpb.Record) error) error {
		return from.Records(ctx, func(r *etcdpb.Record) error {
			if r.Revision != 0 {
				r = afterUnknownDeletions(r.Revision)
			}
			return add(r)
		})
	}
	return snapfile.Build(ctx, keyspaces.Scratch(), source, progress)
}

func explainExport(ctx context.Context, conn *connect.Options, err error, what string) error {
	_, explained := errors.AsType[*exit.Error](err)
	_, fromCluster := errors.AsType[*client.Error](err)
	failure := fmt.Errorf("cannot %s: %w", what, err)
	switch {
	case ctx.Err() != nil:
		return exit.With(exit.NotApplied, fmt.Errorf("cannot %s: %w", what, exit.ErrInterrupted), "discard the output, and repeat the export")
	case explained:
		return err
	case fromCluster:
		return conn.Explain(err, what)
	case errors.Is(err, snapfile.ErrNoSpace):
		return exit.With(exit.Failure, failure, scratchHint)
	case errors.Is(err, etcd.ErrLoading):
		return exit.With(exit.NotApplied, failure, "wait for that command, or repeat it if it was interrupted")
	case errors.Is(err, client.ErrSnapshotGone):
		return exit.With(exit.NotApplied, failure, "repeat the export")
	}
	return failure
}
