package dump

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/connect"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/exit"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/keyspaces"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/nodestatus"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/outcome"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/pairfile"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/style"
	"github.com/holdfastdb/holdfast/kv/client"
	"github.com/holdfastdb/holdfast/kv/etcd/snapfile"
	"github.com/holdfastdb/holdfast/kv/etcdpb"
)

// importKeyspace is `import --keyspace`. It checks the input completely before it writes, except
// for a dump in a pipe that replaces nothing.
func (s *commands) importKeyspace(ctx context.Context, conn *connect.Options, flags importSource, in io.Reader, dryRun bool) error {
	progress := s.counted("imported")
	defer progress.End()
	steps := showBytes(progress.Live)
	source := &keyspaceSource{importSource: flags}
	in, isSnapshot, err := openKeyspaceInput(ctx, in, flags.replace, steps)
	if err != nil {
		return source.rejection(err)
	}
	source.dump = in
	file, isFile := in.(*os.File)
	if isFile {
		defer file.Close()
	}
	if isSnapshot {
		source.snapshot, err = snapfile.Open(ctx, file, steps)
		if err != nil {
			return source.rejection(err)
		}
		defer source.snapshot.Close()
	}
	if source.users, err = s.readUsers(source); err != nil {
		return err
	}
	checked := *source
	if isFile || dryRun {
		if isFile {
			checked.dump = readAhead(file)
		}
		if err := checked.read(ctx, "checking", func(*etcdpb.Record) error { return nil }); err != nil {
			return checked.rejection(err)
		}
		progress.End()
		if dryRun {
			return s.reportKeyspace(&checked, true)
		}
	}
	if err := s.checkCluster(ctx, conn, source, &checked); err != nil {
		return err
	}
	return conn.WithClient(ctx, func(cl *client.Client) error { return s.loadKeyspace(ctx, cl, conn, source, progress) })
}

// checkCluster returns an error if the cluster cannot take the import. checked has the sizes of the
// input, if that has been read ahead.
func (s *commands) checkCluster(ctx context.Context, conn *connect.Options, source, checked *keyspaceSource) error {
	withTLS, err := connect.WithTLS(ctx, conn.TLSDir, conn.TokenFile, false)
	if err != nil {
		return err
	}
	reports := nodestatus.QueryAll(withTLS, conn.Endpoints)
	if err := keyspaces.CheckValueSize(checked.largestValue, nodestatus.Level(reports)); err != nil {
		return err
	}
	sizes := map[string]int64{source.keyspace: checked.storedSize}
	if err := keyspaces.CheckRoom(ctx, s.streams, conn, reports, sizes, source.replace); err != nil {
		return err
	}
	if err := source.users.check(ctx, s.streams, conn, source.replace); err != nil {
		return err
	}
	// etcd may have required certificates, which its snapshot does not record.
	for _, warning := range nodestatus.OpenPortWarnings(reports, source.keyspace) {
		s.streams.Talk("warning: %s", warning)
	}
	return nil
}

// rejection explains why the input could not be read, before anything was written.
func (s *keyspaceSource) rejection(err error) error {
	failure := fmt.Errorf("cannot import %s: %w (nothing was written)", s.name, err)
	switch {
	case errors.Is(err, pairfile.ErrNotEtcd):
		return exit.Usagef("--keyspace reads only those; other files can be imported without it, as ordinary keys", "%w", failure)
	case errors.Is(err, snapfile.ErrNoSpace):
		return exit.With(exit.Failure, failure, scratchHint+", or import an uncompressed file")
	case errors.Is(err, snapfile.ErrDamaged), errors.Is(err, snapfile.ErrForeign), errors.Is(err, snapfile.ErrInUse):
		return exit.With(exit.Denied, failure, "`etcdctl snapshot save FILE` makes a new snapshot")
	case s.snapshot != nil && !errors.Is(err, context.Canceled):
		return exit.With(exit.Denied, failure, "correct that in etcd, and save a new snapshot")
	}
	return s.failure(err, 0)
}

func (s *commands) loadKeyspace(ctx context.Context, cl *client.Client, conn *connect.Options, source *keyspaceSource, progress *counter) error {
	l := &keyspaces.Loader{Client: cl, Name: source.keyspace, Replace: source.replace, RaiseRevision: source.replace}
	var unwritten error
	err := source.read(ctx, "importing", func(r *etcdpb.Record) error {
		if r.Kv != nil && source.snapshot == nil {
			progress.show(source.keys)
		}
		unwritten = l.Add(ctx, r)
		return unwritten
	})
	loaded := source.revision
	if err == nil {
		unwritten = source.users.apply(ctx, l)
	}
	if err == nil && unwritten == nil {
		source.revision, unwritten = l.Finish(ctx)
	}
	progress.End()
	what := "import " + source.name + " into keyspace " + l.Name
	switch {
	case errors.Is(unwritten, keyspaces.ErrNotEmpty):
		return exit.With(exit.Denied, fmt.Errorf("cannot %s: %w (nothing was written)", what, unwritten),
			"import under another name, or delete them with --replace; `holdfast keyspace list` shows the names in use")
	case unwritten != nil && !l.Begun() && outcome.KindOf(conn.Classify(unwritten)) != outcome.Unknown:
		return conn.ExplainWrite(unwritten, what)
	case err != nil && unwritten == nil && !l.Begun():
		return source.rejection(err)
	case err != nil || unwritten != nil:
		if ctx.Err() != nil {
			err = exit.ErrInterrupted
		} else if unwritten != nil {
			err = conn.Classify(unwritten)
		}
		return exit.With(exit.Unknown, fmt.Errorf("cannot completely %s: %w", what, err), "repeat the import; "+l.Abandon(ctx))
	case source.replace:
		s.streams.Talk("note: the file has revision %d, which was raised so that clients discard their caches; the keys have kept theirs", source.fileRevision)
	case source.revision > loaded:
		s.streams.Talk("note: the file has revision %d, but the revision of a keyspace never goes back; the keys have kept theirs", source.fileRevision)
	}
	return s.reportKeyspace(source, false)
}

func (s *commands) reportKeyspace(source *keyspaceSource, dryRun bool) error {
	source.report(s.streams)
	if source.snapshot != nil && !source.snapshot.HasChecksum {
		s.streams.Talk("warning: the file has no checksum, so damaged values would go unnoticed; " +
			"a copy from etcd's data directory may also lack the last writes, unless etcd had stopped cleanly")
	}
	text := fmt.Sprintf("%s and %s into keyspace %s, at revision %d",
		style.CountOf(source.keys, "key"), style.CountOf(source.leases, "lease"), source.keyspace, source.revision)
	if source.users != nil {
		text += ", with " + style.CountOf(source.users.count(), "user")
	}
	if dryRun {
		text = "would import " + text + "; nothing was written"
	} else {
		text = "imported " + text
	}
	return s.streams.Result(*s.format, text, source.keys, struct {
		DryRun   bool   `json:"dry_run,omitempty"`
		Keyspace string `json:"keyspace"`
		Keys     int    `json:"keys"`
		Leases   int    `json:"leases"`
		Revision int64  `json:"revision"`
		LeftOut  int    `json:"left_out,omitempty"`
		Users    int    `json:"users,omitempty"`
	}{dryRun, source.keyspace, source.keys, source.leases, source.revision, source.leftOut(), source.users.count()})
}
