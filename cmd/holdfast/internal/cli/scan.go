package cli

import (
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"iter"

	"github.com/spf13/cobra"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/config"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/exit"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/store"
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

func (a *App) scanCommand() *cobra.Command {
	var o scanOptions
	c := &cobra.Command{
		Use:   "scan",
		Short: "List keys and values",
		Long: "List the keys that begin with --prefix as lines of key, tab and value. Results are not globally sorted and are not\n" +
			"a snapshot: each page is a consistent read of one partition. A key that exists during the whole scan is listed\n" +
			"exactly once. If there are more than --limit keys, the cursor to continue with is printed.\n\n" +
			"With --sorted or --reverse the keys are in order, and from a consistent snapshot. A user who may not read all keys\n" +
			"cannot take a snapshot, and gets the sorted result of a plain scan.",
		Example: "  holdfast scan --prefix user\n" +
			"  holdfast scan --limit 0 -o json > all.json",
		Args: exit.Args(0, 0),
	}
	f := addClientFlags(c)
	c.Flags().StringVar(&o.prefix, "prefix", "", "only keys that begin with this")
	c.Flags().IntVar(&o.limit, "limit", 100, "maximum number of keys to return (0 = no limit)")
	c.Flags().StringVar(&o.cursor, "cursor", "", "continue a previous scan of the same prefix")
	c.Flags().BoolVar(&o.stale, "stale", false, "allow stale reads: any replica answers from its local state")
	c.Flags().BoolVar(&o.sorted, "sorted", false, "list the keys in order, as they are at one moment")
	c.Flags().BoolVar(&o.reverse, "reverse", false, "the same, in descending order")
	config.Argument(c.Flags(), "prefix", "limit", "cursor", "stale", "sorted", "reverse")
	c.RunE = func(c *cobra.Command, _ []string) error {
		cursor, err := base64.RawURLEncoding.DecodeString(o.cursor)
		switch {
		case err != nil:
			return exit.Usagef("use the cursor that the previous scan printed", "--cursor %q is not valid", o.cursor)
		case o.limit < 0:
			return exit.Usagef("use --limit 0 for all keys", "--limit must not be negative, got %d", o.limit)
		case (o.sorted || o.reverse) && (o.stale || o.cursor != ""):
			return exit.Usagef("leave out --stale and --cursor; --limit 0 lists all keys", "--sorted and --reverse show one moment, which cannot be continued")
		case a.format == style.Raw:
			return exit.Usagef("use -o json, or `holdfast get KEY -o raw`", "-o raw prints one value")
		}
		s, err := a.open(f)
		if err != nil {
			return err
		}
		defer s.Close()
		if o.sorted || o.reverse {
			return a.scanSorted(c.Context(), s, f, o)
		}
		return a.scan(c.Context(), s, f, o, cursor)
	}
	return c
}

// scan lists page by page; each page has the time of --timeout.
func (a *App) scan(ctx context.Context, s store.Store, f *store.Options, o scanOptions, cursor []byte) error {
	mode := store.Fresh
	if o.stale {
		mode = store.Stale
	}
	out := newPairList(a.Streams, a.format)
	if len(cursor) == 0 {
		cursor = nil
	}
	for {
		limit := scanPage
		if o.limit > 0 {
			limit = min(limit, o.limit-out.count)
		}
		page, err := within(ctx, f, func(ctx context.Context) (store.Page, error) {
			return s.Scan(ctx, []byte(o.prefix), cursor, limit, mode)
		})
		for _, p := range page.Pairs {
			out.add(p)
		}
		switch cursor = page.Next; {
		case err != nil:
			out.end(nil)
			return store.Explain(err, fmt.Sprintf("continue the scan after %d keys", out.count))
		case out.err != nil:
			return out.err
		case cursor == nil || o.limit > 0 && out.count >= o.limit:
			if cursor != nil {
				a.Streams.Talk("more keys available; continue with --cursor %s", cursorText(cursor))
			}
			return out.end(cursor)
		}
	}
}

// scanSorted lists the keys in order.
func (a *App) scanSorted(ctx context.Context, s store.Store, f *store.Options, o scanOptions) error {
	out := newPairList(a.Streams, a.format)
	for p, err := range a.sortedPairs(ctx, s, f, o) {
		if err != nil {
			out.end(nil)
			return store.Explain(err, fmt.Sprintf("continue the scan after %d keys", out.count))
		}
		if o.limit > 0 && out.count == o.limit {
			a.Streams.Talk("more keys available; use a higher --limit, or 0 for all of them")
			break
		}
		if out.add(p); out.err != nil {
			break
		}
	}
	return out.end(nil)
}

// sortMemory is SortedScan.Memory.
const sortMemory = 64 << 20

// sortedPairs returns the pairs in order: from a snapshot or, if the user may not take one, from
// plain scans.
func (a *App) sortedPairs(ctx context.Context, s store.Store, f *store.Options, o scanOptions) iter.Seq2[store.Pair, error] {
	return func(yield func(store.Pair, error) bool) {
		listed := false
		for p, err := range s.Sorted(ctx, []byte(o.prefix), o.reverse) {
			if !listed && errors.Is(err, client.ErrAccessDenied) {
				plain := store.SortedScan{Prefix: []byte(o.prefix), Backward: o.reverse, Timeout: f.Timeout, Memory: sortMemory}
				plain.All(ctx, s)(func(p store.Pair, err error) bool {
					if !listed && err == nil {
						a.Streams.Talk("these keys are not a consistent snapshot: that needs permission to read all keys")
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

func within[A any](ctx context.Context, f *store.Options, call func(context.Context) (A, error)) (A, error) {
	ctx, cancel := context.WithTimeout(ctx, f.Timeout)
	defer cancel()
	return call(ctx)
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

func (l *pairList) add(p store.Pair) {
	l.count++
	if !l.json {
		l.print(p.Line(l.terminal) + "\n")
		return
	}
	data, err := style.Marshal(p.JSON())
	if l.err == nil {
		l.err = err
	}
	if l.count > 1 {
		l.print(",")
	}
	l.print("\n    " + string(data))
}

// end ends the list; next is the cursor of the next one, nil for none.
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
