package check

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"

	"github.com/holdfastdb/holdfast/checker/history"
	"github.com/holdfastdb/holdfast/checker/jepsen"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/exit"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/style"
	"github.com/holdfastdb/holdfast/kv/osio"
)

type exportOptions struct {
	to, key, dir string
}

// ExportCommand returns `check export FILE`.
func ExportCommand(streams *style.Streams) *cobra.Command {
	var o exportOptions
	c := &cobra.Command{
		Use:   "export FILE",
		Short: "Write a history as Jepsen's EDN, for Knossos or Elle",
		Long: "Write a history as EDN for other checkers: for Knossos as registers, for Elle as transactions of rw-register or\n" +
			"list-append. What EDN cannot express is omitted, never strengthened.\n\n" +
			"Knossos checks one register at a time: --dir writes a file for each key, --key a single key. Otherwise a history of\n" +
			"several keys has values [key value], for jepsen.independent.",
		Example: "  holdfast check export h.jsonl --to knossos --dir ./keys\n" +
			"  holdfast check export h.jsonl --to elle > history.edn",
		Args: exit.Args(1, 1),
		RunE: func(c *cobra.Command, args []string) error { return runExport(c.Context(), streams, args[0], o) },
	}
	c.Flags().StringVar(&o.to, "to", "knossos", "target checker: knossos or elle")
	c.Flags().StringVar(&o.key, "key", "", "write only this key")
	c.Flags().StringVar(&o.dir, "dir", "", "write a file for each key to this directory")
	return c
}

func runExport(ctx context.Context, streams *style.Streams, path string, o exportOptions) error {
	form, known := map[string]jepsen.Form{"knossos": jepsen.Knossos, "elle": jepsen.Elle}[o.to]
	if !known {
		return exit.Usagef("use --to knossos or --to elle", "invalid --to %q", o.to)
	}
	h, err := readHistory(ctx, streams, path)
	if err != nil {
		return err
	}
	if len(h.Transactions) > 0 && (form == jepsen.Knossos || o.key != "" || o.dir != "") {
		return exit.With(exit.Failure, fmt.Errorf("%s has transactions, which can only be written for Elle, and all together", path), "use --to elle without --key and --dir")
	}
	keys, parts := byKey(h)
	if o.key != "" {
		if parts[o.key] == nil {
			return exit.With(exit.Failure, fmt.Errorf("%s has no key %q", path, o.key), "--dir writes all keys")
		}
		h, keys = parts[o.key], []string{o.key}
	}
	var dropped jepsen.Dropped
	if o.dir == "" {
		dropped, err = jepsen.Write(streams.Out, h, form)
	} else {
		dropped, err = writeKeys(o.dir, keys, parts, form)
	}
	if err != nil {
		return exit.With(exit.Failure, fmt.Errorf("cannot export %s: %w", path, err), "check the output path")
	}
	streams.Talk("omitted: %d stale reads, the conditions of %d writes, %d keys, %d scans", dropped.Stale, dropped.Conditions, dropped.Keys, dropped.Scans)
	if o.dir == "" && len(keys) > 1 && form == jepsen.Knossos {
		streams.Talk("note: Knossos checks one key at a time: --dir DIR writes a file for each of the %d keys", len(keys))
	}
	return nil
}

// byKey splits a history by key. The keys are in the order of their first operation.
func byKey(h *history.History) (keys []string, parts map[string]*history.History) {
	parts = make(map[string]*history.History)
	for i := range h.Operations {
		key := h.Operations[i].Key
		if parts[key] == nil {
			keys = append(keys, key)
			parts[key] = &history.History{Header: h.Header}
		}
		parts[key].Operations = append(parts[key].Operations, h.Operations[i])
	}
	return keys, parts
}

func writeKeys(dir string, keys []string, parts map[string]*history.History, form jepsen.Form) (sum jepsen.Dropped, err error) {
	if err := osio.MkdirAll(dir, 0o755); err != nil {
		return sum, err
	}
	for i, key := range keys {
		dropped, err := writeKey(filepath.Join(dir, fmt.Sprintf("key-%04d-%s.edn", i+1, plain(key))), parts[key], form)
		if err != nil {
			return sum, err
		}
		sum.Stale, sum.Conditions, sum.Keys = sum.Stale+dropped.Stale, sum.Conditions+dropped.Conditions, sum.Keys+dropped.Keys
	}
	return sum, nil
}

func writeKey(path string, h *history.History, form jepsen.Form) (dropped jepsen.Dropped, err error) {
	f, err := osio.Create(path)
	if err != nil {
		return dropped, err
	}
	defer func() { err = errors.Join(err, f.Close()) }()
	return jepsen.Write(f, h, form)
}

// plain converts a key for use in a file name.
func plain(key string) string {
	const most = 40
	return strings.Map(func(c rune) rune {
		if c >= 'a' && c <= 'z' || c >= 'A' && c <= 'Z' || c >= '0' && c <= '9' || c == '-' {
			return c
		}
		return '_'
	}, key[:min(len(key), most)])
}
