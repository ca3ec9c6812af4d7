package keys

import (
	"bytes"
	"context"
	"encoding/base64"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/config"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/connect"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/exit"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/keyops"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/style"
	"github.com/holdfastdb/holdfast/kv/client"
)

// scanPage bounds a page, so that a node can send it at once, within --timeout.
const scanPage = 1000

type scanOptions struct {
	prefix, cursor string
	limit          int
	stale          bool
	// Each of the following options selects a sorted list.
	sorted, reverse, keysOnly, count bool
	from, to                         string
}

func (o *scanOptions) isSorted() bool {
	return o.sorted || o.reverse || o.keysOnly || o.count || o.from != "" || o.to != ""
}

func (s *commands) scanCommand() *cobra.Command {
	var o scanOptions
	c := &cobra.Command{
		Use:   "scan",
		Short: "List keys and values",
		Long: "List the keys that begin with --prefix and their values, separated by a tab. The result is in order if it is\n" +
			"complete and has at most 1,000 keys. It is not a snapshot: each page is a consistent read of one partition. A key that\n" +
			"exists during the whole scan is listed exactly once. If there are more than --limit keys, a cursor is printed from\n" +
			"which the scan can resume.\n\n" +
			"With --sorted the keys are in order, and show one point in time. --reverse, --from, --to, --keys-only and --count\n" +
			"imply --sorted." + keyops.WithoutKeyspaces,
		Example: "  holdfast scan --prefix user\n" +
			"  holdfast scan --prefix order/ --reverse --limit 10\n" +
			"  holdfast scan --from log/2026-01 --to log/2026-02 --count\n" +
			"  holdfast scan --limit 0 -o json > all.json",
		Args: exit.Args(0, 0),
	}
	conn := connect.Flags(c, s.endpoints)
	c.Flags().StringVar(&o.prefix, "prefix", "", "list only keys with this prefix")
	c.Flags().IntVar(&o.limit, "limit", 100, "maximum number of keys to return (0 = no limit)")
	c.Flags().StringVar(&o.cursor, "cursor", "", "continue a previous scan of the same prefix")
	c.Flags().BoolVar(&o.stale, "stale", false, "allow stale reads: any replica responds from its local state")
	c.Flags().BoolVar(&o.sorted, "sorted", false, "list the keys in ascending order, as of one point in time")
	c.Flags().BoolVar(&o.reverse, "reverse", false, "like --sorted, in descending order")
	c.Flags().StringVar(&o.from, "from", "", "list only this key and the keys after it")
	c.Flags().StringVar(&o.to, "to", "", "list only the keys before this key")
	c.Flags().BoolVar(&o.keysOnly, "keys-only", false, "leave out the values")
	c.Flags().BoolVar(&o.count, "count", false, "print only the number of keys, regardless of --limit")
	config.Argument(c.Flags(), "prefix", "limit", "cursor", "stale", "sorted", "reverse", "from", "to", "keys-only", "count")
	c.RunE = func(c *cobra.Command, _ []string) error {
		cursor, err := base64.RawURLEncoding.DecodeString(o.cursor)
		switch {
		case err != nil:
			return exit.Usagef("use the cursor that the previous scan printed", "--cursor %q is not valid", o.cursor)
		case o.limit < 0:
			return exit.Usagef("use --limit 0 for all keys", "--limit must not be negative, got %d", o.limit)
		case o.isSorted() && (o.stale || o.cursor != ""):
			return exit.Usagef("leave out --stale and --cursor; --limit 0 lists all keys", "a sorted scan shows one point in time, so it cannot be combined with --stale or --cursor")
		case o.to != "" && o.from > o.to:
			return exit.Usagef("give the lower key as --from, also with --reverse", "--from %q is after --to %q", o.from, o.to)
		case *s.format == style.Raw && !o.count:
			return exit.Usagef("use -o json, or `holdfast get KEY -o raw`", "-o raw prints one value")
		}
		cl, err := conn.Dial(c.Context())
		if err != nil {
			return err
		}
		defer cl.Close()
		switch {
		case o.count:
			return s.countKeys(c.Context(), cl, conn, o)
		case o.isSorted():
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
	short := shortResult{out: out}
	for {
		limit := scanPage
		if o.limit > 0 {
			limit = min(limit, o.limit-short.count)
		}
		page, err := cl.ScanPage(ctx, []byte(o.prefix), cursor, limit, opts...)
		cursor = page.Next
		done := cursor == nil || o.limit > 0 && short.count+len(page.Pairs) >= o.limit
		short.add(page.Pairs, done || err != nil)
		switch {
		case err != nil:
			out.end(nil)
			return conn.Explain(err, fmt.Sprintf("continue the scan after %d keys", out.count))
		case out.err != nil:
			return out.err
		case done:
			if cursor != nil {
				s.streams.Talk("more keys available; continue with --cursor %s", cursorText(cursor))
			}
			if s.streams.OutTerminal && (cursor != nil || short.streaming) {
				s.streams.Talk("use --sorted to list all keys in order")
			}
			if s.streams.OutTerminal && short.count == 0 {
				s.streams.Talk("no keys found; the keyspaces of etcd's API are separate: see `holdfast keyspace list`")
			}
			return out.end(cursor)
		}
	}
}

// shortResult holds back the beginning of a scan, so that a short result can be printed in order.
type shortResult struct {
	out          *pairList
	held         []client.Pair
	count, bytes int
	// streaming is set once the result is too long for that.
	streaming bool
}

func (r *shortResult) add(page []client.Pair, last bool) {
	for i := range page {
		r.bytes += pairMemory(&page[i])
	}
	r.held, r.count = append(r.held, page...), r.count+len(page)
	r.streaming = r.count > scanPage || r.bytes > listBytes
	if !r.streaming && !last {
		return
	}
	slices.SortFunc(r.held, func(a, b client.Pair) int { return bytes.Compare(a.Key, b.Key) })
	for _, p := range r.held {
		r.out.add(p)
	}
	r.held = nil
}

func cursorText(cursor []byte) string { return base64.RawURLEncoding.EncodeToString(cursor) }

// pairList writes pairs one by one: as lines, or as one JSON object.
type pairList struct {
	w        io.Writer
	json     bool
	terminal bool
	keysOnly bool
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
	var object any = keyops.NewPairJSON(&p)
	switch {
	case l.json && l.keysOnly:
		object = keyops.KeyJSON{Key: p.Key, Version: p.Version}
	case l.keysOnly:
		l.print(strings.TrimSuffix(keyops.Line(p.Key, nil, l.terminal), "\t") + "\n")
		return
	case !l.json:
		l.print(keyops.Line(p.Key, p.Value, l.terminal) + "\n")
		return
	}
	data, err := style.Marshal(object)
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
