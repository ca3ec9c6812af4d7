package keys

import (
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"iter"

	"github.com/spf13/cobra"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/config"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/connect"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/exit"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/outcome"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/render"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/style"
	"github.com/holdfastdb/holdfast/kv/client"
)

// scanPage bounds a page, so that a node can send it at once, within --timeout.
const scanPage = 1000

type scanOptions struct {
	prefix, cursor string
	limit          int
	stale          bool
	// sorted and reverse list all keys in order.
	sorted, reverse bool
}

func (s *commands) scanCommand() *cobra.Command {
	var o scanOptions
	c := &cobra.Command{
		Use:   "scan",
		Short: "List keys and values",
		Long: "List the keys that begin with --prefix and their values, separated by a tab. Results are not globally sorted and\n" +
			"are not a snapshot: each page is a consistent read of one partition. A key that exists during the whole scan is\n" +
			"listed exactly once. If there are more than --limit keys, a cursor is printed from which the scan can resume.\n\n" +
			"With --sorted or --reverse the keys are in order, and from a consistent snapshot. A user who may not read all keys\n" +
			"cannot take a snapshot, and gets the sorted result of a plain scan.",
		Example: "  holdfast scan --prefix user\n" +
			"  holdfast scan --limit 0 -o json > all.json",
		Args: exit.Args(0, 0),
	}
	conn := connect.Flags(c, s.endpoints)
	c.Flags().StringVar(&o.prefix, "prefix", "", "list only keys with this prefix")
	c.Flags().IntVar(&o.limit, "limit", 100, "maximum number of keys to return (0 = no limit)")
	c.Flags().StringVar(&o.cursor, "cursor", "", "continue a previous scan of the same prefix")
	c.Flags().BoolVar(&o.stale, "stale", false, "allow stale reads: any replica responds from its local state")
	c.Flags().BoolVar(&o.sorted, "sorted", false, "list the keys in ascending order, from a consistent snapshot")
	c.Flags().BoolVar(&o.reverse, "reverse", false, "like --sorted, in descending order")
	config.Argument(c.Flags(), "prefix", "limit", "cursor", "stale", "sorted", "reverse")
	c.RunE = func(c *cobra.Command, _ []string) error {
		cursor, err := base64.RawURLEncoding.DecodeString(o.cursor)
		switch {
		case err != nil:
			return exit.Usagef("use the cursor that the previous scan printed", "--cursor %q is not valid", o.cursor)
		case o.limit < 0:
			return exit.Usagef("use --limit 0 for all keys", "--limit must not be negative, got %d", o.limit)
		case (o.sorted || o.reverse) && (o.stale || o.cursor != ""):
			return exit.Usagef("leave out --stale and --cursor; --limit 0 lists all keys", "--sorted and --reverse read a consistent snapshot, so they cannot be combined with --stale or --cursor")
		case *s.format == style.Raw:
			return exit.Usagef("use -o json, or `holdfast get KEY -o raw`", "-o raw prints one value")
		}
		cl, err := conn.Dial()
		if err != nil {
			return err
		}
		defer cl.Close()
		if o.sorted || o.reverse {
			return s.scanSorted(c.Context(), cl, conn, o)
		}
		return s.scan(c.Context(), cl, conn, o, cursor)
	}
	return c
}

// scan lists the keys page by page. --timeout applies to each page.
func (s *commands) scan(ctx context.Context, cl *client.Client, conn *connect.Options, o scanOptions, cursor []byte) error {
	var opts []client.Option
	if o.stale {
		opts = append(opts, client.WithStale())
	}
	out := newPairList(s.streams, *s.format)
	if len(cursor) == 0 {
		cursor = nil
	}
	for {
		limit := scanPage
		if o.limit > 0 {
			limit = min(limit, o.limit-out.count)
		}
		page, err := cl.ScanPage(ctx, []byte(o.prefix), cursor, limit, opts...)
		for _, p := range page.Pairs {
			out.add(p)
		}
		switch cursor = page.Next; {
		case err != nil:
			out.end(nil)
			return conn.Explain(err, fmt.Sprintf("continue the scan after %d keys", out.count))
		case out.err != nil:
			return out.err
		case cursor == nil || o.limit > 0 && out.count >= o.limit:
			if cursor != nil {
				s.streams.Talk("more keys available; continue with --cursor %s", cursorText(cursor))
			}
			return out.end(cursor)
		}
	}
}

// scanSorted lists the keys in order.
func (s *commands) scanSorted(ctx context.Context, cl *client.Client, conn *connect.Options, o scanOptions) error {
	out := newPairList(s.streams, *s.format)
	for p, err := range s.sortedPairs(ctx, cl, conn, o) {
		if err != nil {
			out.end(nil)
			return conn.Explain(err, fmt.Sprintf("continue the scan after %d keys", out.count))
		}
		if o.limit > 0 && out.count == o.limit {
			s.streams.Talk("more keys available; use a higher --limit, or 0 for all of them")
			break
		}
		if out.add(p); out.err != nil {
			break
		}
	}
	return out.end(nil)
}

// sortMemory is the memory of a sortedScan.
const sortMemory = 64 << 20

// sortedPairs returns the pairs in order: from a snapshot or, if the user may not take one, from
// plain scans.
func (s *commands) sortedPairs(ctx context.Context, cl *client.Client, conn *connect.Options, o scanOptions) iter.Seq2[client.Pair, error] {
	return func(yield func(client.Pair, error) bool) {
		listed := false
		for p, err := range snapshotScan(ctx, cl, conn, []byte(o.prefix), o.reverse) {
			if !listed && errors.Is(err, client.ErrAccessDenied) {
				plain := sortedScan{prefix: []byte(o.prefix), backward: o.reverse, memory: sortMemory}
				plain.all(ctx, cl)(func(p client.Pair, err error) bool {
					if !listed && err == nil {
						s.streams.Talk("these keys are not a consistent snapshot: that needs permission to read all keys")
					}
					listed = true
					return yield(p, err)
				})
				return
			}
			if listed = true; !yield(p, err) {
				return
			}
		}
	}
}

// snapshotScan returns the pairs with a prefix in order, from a cluster snapshot. It stops after an
// error.
func snapshotScan(ctx context.Context, cl *client.Client, conn *connect.Options, prefix []byte, backward bool) iter.Seq2[client.Pair, error] {
	return func(yield func(client.Pair, error) bool) {
		snapshot, err := cl.Snapshot(ctx)
		if err != nil {
			yield(client.Pair{}, err)
			return
		}
		defer snapshot.Close()
		for p, err := range snapshot.Scan(ctx, prefix, backward) {
			if !yield(p, outcome.ClassifyRead(err, conn.Timeout)) {
				return
			}
		}
	}
}

func cursorText(cursor []byte) string { return base64.RawURLEncoding.EncodeToString(cursor) }

// pairList writes pairs one by one: as lines, or as one JSON object.
type pairList struct {
	w        io.Writer
	json     bool
	terminal bool
	count    int
	err      error
}

func newPairList(streams *style.Streams, format style.Format) *pairList {
	l := &pairList{w: streams.Out, terminal: streams.OutTerminal, json: format == style.JSON}
	if l.json {
		l.print("{\n  \"pairs\": [")
	}
	return l
}

// print keeps the first error, which end returns.
func (l *pairList) print(text string) {
	if l.err == nil {
		_, l.err = io.WriteString(l.w, text)
	}
}

func (l *pairList) add(p client.Pair) {
	l.count++
	if !l.json {
		l.print(render.Line(p.Key, p.Value, l.terminal) + "\n")
		return
	}
	data, err := style.Marshal(render.Pair(&p))
	if l.err == nil {
		l.err = err
	}
	if l.count > 1 {
		l.print(",")
	}
	l.print("\n    " + string(data))
}

// end closes the list. next is the cursor at which the scan can resume, or nil if it is complete.
func (l *pairList) end(next []byte) error {
	if !l.json {
		return l.err
	}
	l.print("\n  ]")
	if next != nil {
		l.print(fmt.Sprintf(",\n  \"next\": %q", cursorText(next)))
	}
	l.print("\n}\n")
	return l.err
}
