package dump

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"os"

	"github.com/spf13/cobra"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/connect"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/exit"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/keyops"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/pairfile"
	"github.com/holdfastdb/holdfast/internal/plural"
	"github.com/holdfastdb/holdfast/kv/client"
)

// importLookahead is how much of a pipe is checked for ambiguities before anything is written.
const importLookahead = 16 << 20

func (s *commands) importCommand() *cobra.Command {
	c := &cobra.Command{
		Use:   "import FILE|-",
		Short: "Load keys and values from a file",
		Long: "Write the keys in a file to the cluster, replacing existing values. It reads the output of `holdfast export` and\n" +
			"`etcdctl get --prefix \"\" -w json`, and CSV with a key and a value in each row, as spreadsheets save it. The separator\n" +
			"and the header are detected; if they are ambiguous, the error names the flag to use. A file is checked completely\n" +
			"before anything is written, a pipe is not. TTLs are applied, and the keys of locks are left out. An import can be\n" +
			"repeated.\n\n" +
			"With --keyspace, a snapshot or a dump of etcd fills a keyspace of etcd's API, and keeps its revisions, versions and\n" +
			"leases. See docs/reference/import-formats.md.",
		Example: "  holdfast import all.jsonl\n" +
			"  etcdctl get --prefix \"\" -w json | holdfast import -\n" +
			"  holdfast import --keyspace k8s etcd.db\n" +
			"  holdfast import users.csv --dry-run\n" +
			"  holdfast import prices.csv --separator ';' --encoding windows-1252 --columns sku,price",
		Args: exit.Args(1, 1),
	}
	conn := s.addConnectionFlags(c)
	flags := addImportFlags(c)
	expiry := keyops.ExpiryFlags(c, "keys without a TTL in the file")
	c.RunE = func(c *cobra.Command, args []string) error {
		ctx, cancel := context.WithCancel(c.Context())
		defer cancel()
		source, err := flags.source(args[0])
		if err != nil {
			return err
		}
		source.expiry = *expiry
		in := s.streams.In
		if args[0] != "-" {
			f, err := os.Open(args[0])
			if err != nil {
				return err
			}
			defer f.Close()
			in = f
		}
		if source.keyspace != "" {
			return s.importKeyspace(ctx, conn, source, in, flags.dryRun)
		}
		if flags.dryRun {
			return s.previewImport(ctx, source, interruptible(ctx, in))
		}
		return conn.WithClient(ctx, func(cl *client.Client) error { return s.importFrom(ctx, cl, conn, source, in) })
	}
	return c
}

func (s *commands) importFrom(ctx context.Context, cl *client.Client, conn *connect.Options, source importSource, in io.Reader) error {
	w := &importWriter{client: cl, conn: conn, streams: s.streams, progress: s.counted("imported"), name: source.name, keepTTL: source.expiry.Keep}
	defer w.progress.End()
	in, checked, err := checkImport(ctx, source, in)
	if err != nil {
		return source.failure(err, 0)
	}
	w.newest = checked.newest
	if checked.layout.Format == pairfile.FormatEmpty {
		w.newest = 1 // A cluster that is used only for locks has an empty export, but has issued tokens.
	}
	var summary importSummary
	for p, err := range source.pairs(ctx, in, &summary) {
		if err != nil {
			if ctx.Err() == nil { // The pairs before a mistake are written.
				if err := w.flush(ctx); err != nil {
					return err
				}
			}
			return source.failure(err, w.keys)
		}
		if err := w.add(ctx, p); err != nil {
			return err
		}
	}
	if err := w.flush(ctx); err != nil {
		return err
	}
	w.progress.End()
	summary.report(s.streams)
	if w.existing > 0 {
		s.streams.Talk("note: left out %s that already existed, because replacing a key detaches it from its lease",
			plural.Of(w.existing, "leased key"))
	}
	return s.streams.Result(*s.format, "imported "+plural.Of(w.keys, "key"), w.keys, struct {
		Keys    int `json:"keys"`
		LeftOut int `json:"left_out,omitempty"`
	}{w.keys, summary.leftOut() + w.existing})
}

// checkImport looks for mistakes before anything is written, and returns the input from its start.
// A regular file is checked completely. Other input can be read only once, so its beginning is kept
// in memory and checked for ambiguities.
func checkImport(ctx context.Context, source importSource, in io.Reader) (io.Reader, importSummary, error) {
	if ahead := readAhead(in); ahead != nil {
		summary, err := source.check(ctx, ahead)
		return in, summary, err
	}
	in = interruptible(ctx, in)
	head, err := io.ReadAll(io.LimitReader(in, importLookahead))
	if err != nil {
		return nil, importSummary{}, err
	}
	var start io.Reader = bytes.NewReader(head)
	if len(head) == importLookahead {
		start = io.MultiReader(start, truncatedInput{})
	}
	summary, err := source.check(ctx, start)
	if isAmbiguity(err) {
		return nil, summary, err
	}
	return io.MultiReader(bytes.NewReader(head), in), summary, nil
}

// readAhead returns a second reader for the rest of a regular file, and nil for any other input.
func readAhead(in io.Reader) io.Reader {
	f, ok := in.(*os.File)
	if !ok {
		return nil
	}
	if info, err := f.Stat(); err != nil || !info.Mode().IsRegular() {
		return nil
	}
	start, err := f.Seek(0, io.SeekCurrent)
	if err != nil {
		return nil
	}
	return io.NewSectionReader(f, start, math.MaxInt64-start)
}

// truncatedInput ends the lookahead with an error, so that half a row is not taken for a whole one.
type truncatedInput struct{}

// Read implements io.Reader.
func (truncatedInput) Read([]byte) (int, error) { return 0, errors.New("end of the lookahead") }

// interruptible returns a reader that fails when ctx ends, even while it is waiting for input.
func interruptible(ctx context.Context, in io.Reader) io.Reader {
	r, w := io.Pipe()
	go func() {
		stop := context.AfterFunc(ctx, func() { w.CloseWithError(ctx.Err()) })
		defer stop()
		_, err := io.Copy(w, in)
		w.CloseWithError(err)
	}()
	return r
}

func isAmbiguity(err error) bool {
	_, is := errors.AsType[*pairfile.AmbiguityError](err)
	return is
}

// failure explains why the input could not be read, after some keys were written.
func (s importSource) failure(err error, written int) error {
	code, next := exit.Denied, "correct the file, and repeat the import"
	if ambiguity, is := errors.AsType[*pairfile.AmbiguityError](err); is {
		next = ambiguity.Fix
	}
	if errors.Is(err, context.Canceled) {
		code, err, next = exit.NotApplied, errors.New("interrupted"), "repeat the import"
	}
	if written == 0 {
		return exit.With(code, fmt.Errorf("cannot import %s: %w (nothing was written)", s.name, err), next)
	}
	return exit.With(exit.Unknown, fmt.Errorf("cannot import all of %s: %w (the %d keys before it were written)", s.name, err, written), next)
}
