package dump

import (
	"context"
	"errors"
	"fmt"
	"io"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/connect"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/exit"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/keyspaces"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/outcome"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/pairfile"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/style"
	"github.com/holdfastdb/holdfast/kv/client"
	"github.com/holdfastdb/holdfast/kv/etcdpb"
)

// importKeyspace is `import --keyspace`. It checks a regular file completely before it writes.
func (s *commands) importKeyspace(ctx context.Context, conn *connect.Options, source importSource, in io.Reader, dryRun bool) error {
	ahead := readAhead(in)
	if ahead == nil {
		in = interruptible(ctx, in)
	}
	if dryRun {
		ahead = in
	}
	if ahead != nil {
		checked := &keyspaceSource{importSource: source}
		if err := checked.read(ctx, ahead, func(*etcdpb.Record) error { return nil }); err != nil {
			return checked.rejection(err)
		}
		if dryRun {
			return s.reportKeyspace(checked, true)
		}
	}
	return conn.WithClient(func(cl *client.Client) error {
		return s.loadKeyspace(ctx, cl, conn, &keyspaceSource{importSource: source}, in)
	})
}

// rejection explains why the input could not be read, before anything was written.
func (s *keyspaceSource) rejection(err error) error {
	if errors.Is(err, pairfile.ErrNotEtcd) {
		return exit.Usagef("--keyspace reads only that; other files can be imported without it, as ordinary keys",
			"cannot import %s: %w (nothing was written)", s.name, err)
	}
	return s.failure(err, 0)
}

func (s *commands) loadKeyspace(ctx context.Context, cl *client.Client, conn *connect.Options, source *keyspaceSource, in io.Reader) error {
	l := &keyspaces.Loader{Client: cl, Name: source.keyspace}
	progress := s.counted("imported")
	defer progress.End()
	var unwritten error
	err := source.read(ctx, in, func(r *etcdpb.Record) error {
		if r.Kv != nil {
			progress.show(source.keys)
		}
		unwritten = l.Add(ctx, r)
		return unwritten
	})
	dumped := source.revision
	if err == nil {
		source.revision, unwritten = l.Finish(ctx)
	}
	progress.End()
	what := "import " + source.name + " into keyspace " + l.Name
	const closed = "until then the keyspace may serve no clients"
	switch {
	case errors.Is(unwritten, keyspaces.ErrNotEmpty):
		return exit.With(exit.Denied, fmt.Errorf("cannot %s: %w (nothing was written)", what, unwritten),
			"import under another name, and serve that one with --etcd-listen; `holdfast keyspace list` shows the names in use")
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
		return exit.With(exit.Unknown, fmt.Errorf("cannot completely %s: %w", what, err), "repeat the import; "+closed)
	case source.revision > dumped:
		s.streams.Talk("note: the dump has revision %d, but the revision of a keyspace never goes back; the keys have kept theirs", dumped)
	}
	return s.reportKeyspace(source, false)
}

func (s *commands) reportKeyspace(source *keyspaceSource, dryRun bool) error {
	source.report(s.streams)
	text := fmt.Sprintf("%s and %s into keyspace %s, at revision %d",
		style.CountOf(source.keys, "key"), style.CountOf(source.leases, "lease"), source.keyspace, source.revision)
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
	}{dryRun, source.keyspace, source.keys, source.leases, source.revision, source.leftOut()})
}
