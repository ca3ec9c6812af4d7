package keys

import (
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/config"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/connect"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/exit"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/keyops"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/style"
	"github.com/holdfastdb/holdfast/kv/client"
)

func (s *commands) putCommand() *cobra.Command {
	var literal bool
	c := &cobra.Command{
		Use:   "put KEY VALUE [KEY VALUE ...]",
		Short: "Store one or more values",
		Long: "Store a value under a key and print its version. Several values are not stored atomically: if only some are\n" +
			"stored, the command names the keys that were not.\n\n" + valueHelp,
		Example: "  holdfast put user1 john\n" +
			"  holdfast put logo @logo.png\n" +
			"  date | holdfast put now -\n" +
			"  holdfast put user1 john user2 jane\n" +
			"  holdfast put --ttl 30s session7 john\n" +
			"  holdfast put --keep-ttl session7 jane",
		Args: func(c *cobra.Command, args []string) error {
			if len(args) > 2 && len(args)%2 != 0 {
				return exit.Usagef("usage: "+c.UseLine(), "odd number of arguments: key %q is missing its value", args[len(args)-1])
			}
			return exit.Args(2, -1)(c, args)
		},
	}
	conn := connect.Flags(c, s.endpoints)
	c.Flags().BoolVar(&literal, "literal", false, "use VALUE as given, even - and @FILE")
	config.Argument(c.Flags(), "literal")
	expiry := keyops.ExpiryFlags(c, "the keys")
	c.RunE = func(c *cobra.Command, args []string) error {
		pairs, err := s.pairs(args, literal, *expiry)
		if err != nil {
			return err
		}
		return conn.WithClient(c.Context(), func(cl *client.Client) error {
			ctx := c.Context()
			if len(pairs) > 1 {
				results, err := cl.MultiPut(ctx, pairs)
				return s.printPuts(conn, pairs, results, err)
			}
			p := pairs[0]
			w, err := cl.Do(ctx, client.Op{Kind: client.KindPut, Key: p.Key, Value: p.Value, TTL: p.TTL, KeepTTL: p.KeepTTL})
			if err != nil {
				return conn.ExplainWrite(err, "put "+style.Bytes(p.Key))
			}
			return s.streams.Result(*s.format, fmt.Sprintf("OK (version %d)", w.Version), w.Version, keyops.PutJSON{Key: p.Key, Version: w.Version})
		})
	}
	return c
}

// pairs parses the arguments KEY VALUE KEY VALUE ... into puts.
func (s *commands) pairs(args []string, literal bool, expiry keyops.Expiry) ([]client.Item, error) {
	var pairs []client.Item
	seen := map[string]bool{}
	piped := false
	for i := 0; i < len(args); i += 2 {
		key, arg := args[i], args[i+1]
		if err := checkKey(key); err != nil {
			return nil, err
		}
		fromInput := arg == "-" && !literal
		switch {
		case seen[key]:
			return nil, exit.Usagef("the puts are not ordered, so name each key only once", "duplicate key %q", key)
		case fromInput && piped:
			return nil, exit.Usagef("use @FILE for the others, or --literal for the value -", "only one value can be read from standard input")
		}
		seen[key], piped = true, piped || fromInput
		value, err := s.value(arg, literal)
		if err != nil {
			return nil, err
		}
		pairs = expiry.Append(pairs, client.Item{Kind: client.KindPut, Key: []byte(key), Value: value})
	}
	return pairs, nil
}

// printPuts prints the keys that a MultiPut stored. Its error names the other keys, each with its
// outcome (CLI-4).
func (s *commands) printPuts(conn *connect.Options, pairs []client.Item, results []client.ItemResult, err error) error {
	stored := []keyops.PutJSON{}
	var keys [][]byte
	var failed []string
	for i, r := range results {
		key := pairs[i].Key
		keys = append(keys, key)
		if r.Err != nil {
			failed = append(failed, keyops.Failure(conn, key, r.Err))
			continue
		}
		stored = append(stored, keyops.PutJSON{Key: style.Blob(key), Version: r.Version})
		if *s.format != style.JSON {
			if err := s.streams.Result(*s.format, fmt.Sprintf("OK %s (version %d)", style.Line(key), r.Version), r.Version, nil); err != nil {
				return err
			}
		}
	}
	if *s.format == style.JSON {
		if err := style.PrintJSON(s.streams.Out, stored); err != nil {
			return err
		}
	}
	switch {
	case err == nil:
		return nil
	case len(stored) == 0:
		return conn.ExplainWrite(err, "put "+shownKeys(keys))
	}
	return exit.With(exit.Unknown, errors.New(fmt.Sprintf("only %d of %d values were stored:\n  ", len(stored), len(pairs))+strings.Join(failed, "\n  ")),
		"retrying the others is safe unless another client writes the same keys")
}
