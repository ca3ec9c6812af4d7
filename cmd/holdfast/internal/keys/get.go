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
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/outcome"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/style"
	"github.com/holdfastdb/holdfast/kv/client"
)

func (s *commands) getCommand() *cobra.Command {
	var stale, anyNode bool
	c := &cobra.Command{
		Use:   "get KEY [KEY ...]",
		Short: "Read one or more values",
		Long: "Print the value of a key; exits with 3 if the key does not exist. Reads are linearizable: they see every\n" +
			"write that completed earlier. Several keys are not read atomically, and are printed one per line, with a tab\n" +
			"between key and value.\n\n" +
			"With -o raw the value is written byte for byte, without a newline; on a terminal, text output quotes bytes\n" +
			"that are not printable.",
		Example: "  holdfast get user1\n" +
			"  holdfast get logo -o raw > logo.png\n" +
			"  holdfast get user1 -o json      # with its version\n" +
			"  holdfast get user1 user2 user3",
		Args: exit.Args(1, -1),
	}
	conn := connect.Flags(c, s.endpoints)
	c.Flags().BoolVar(&stale, "stale", false, "allow stale reads: any replica responds from its local state")
	c.Flags().BoolVar(&anyNode, "any", false, "read from any replica; still linearizable (follower read)")
	config.Argument(c.Flags(), "stale", "any")
	c.RunE = func(c *cobra.Command, args []string) error {
		opts, err := readOptions(stale, anyNode)
		for _, key := range args {
			err = errors.Join(err, checkKey(key))
		}
		switch {
		case err != nil:
			return err
		case len(args) > 1 && *s.format == style.Raw:
			return exit.Usagef("use -o json, or get the keys one by one", "-o raw prints one value, got %d keys", len(args))
		}
		return conn.WithClient(c.Context(), func(cl *client.Client) error {
			ctx := c.Context()
			keys := make([][]byte, len(args))
			for i, key := range args {
				keys[i] = []byte(key)
			}
			if len(keys) > 1 {
				results, err := cl.MultiGet(ctx, keys, opts...)
				return s.printGets(conn, keys, results, err)
			}
			res, err := cl.Get(ctx, keys[0], opts...)
			if err != nil {
				return conn.Explain(err, "get "+style.Bytes(keys[0]))
			}
			return s.printGet(keys[0], &res)
		})
	}
	return c
}

func readOptions(stale, anyNode bool) ([]client.Option, error) {
	switch {
	case stale && anyNode:
		return nil, exit.Usagef("--any never returns a stale value, but --stale may", "use only one of --any and --stale")
	case stale:
		return []client.Option{client.WithStale()}, nil
	case anyNode:
		return []client.Option{client.WithFollower()}, nil
	}
	return nil, nil
}

func (s *commands) printGet(key []byte, r *client.Result) (err error) {
	if *s.format == style.JSON {
		out := keyops.NewGetJSON(key, &r.ItemResult)
		out.LagMS = uint64(r.Lag.Milliseconds())
		if err := style.PrintJSON(s.streams.Out, out); err != nil {
			return err
		}
	}
	switch {
	case !r.Found:
		return s.notFound(key)
	case *s.format == style.Raw:
		_, err = s.streams.Out.Write(r.Value)
	case *s.format == style.Text && s.streams.OutTerminal:
		_, err = fmt.Fprintln(s.streams.Out, style.Bytes(r.Value))
	case *s.format == style.Text:
		_, err = fmt.Fprintf(s.streams.Out, "%s\n", r.Value)
	}
	return err
}

// notFound returns the error for keys that do not exist. It has no message in JSON, where the
// output already says so.
func (s *commands) notFound(keys ...[]byte) error {
	if *s.format == style.JSON {
		return exit.Quietly(exit.NotFound)
	}
	return exit.With(exit.NotFound, errors.New("value not found: "+shownKeys(keys)), "")
}

// printGets prints the values that a MultiGet found. Its error names the keys that are missing or
// could not be read (CLI-4).
func (s *commands) printGets(conn *connect.Options, keys [][]byte, results []client.ItemResult, err error) error {
	output := []keyops.GetJSON{}
	var missing, failed [][]byte
	var why error
	for i, r := range results {
		switch {
		case r.Err != nil:
			failed, why = append(failed, keys[i]), worse(why, conn.Classify(r.Err))
			continue
		case !r.Found:
			missing = append(missing, keys[i])
		case *s.format == style.Text:
			s.streams.Data("%s", keyops.Line(keys[i], r.Value, s.streams.OutTerminal))
		}
		output = append(output, keyops.NewGetJSON(keys[i], &r))
	}
	if *s.format == style.JSON {
		if err := style.PrintJSON(s.streams.Out, output); err != nil {
			return err
		}
	}
	switch {
	case why != nil:
		return conn.Explain(why, "get "+shownKeys(failed))
	case err != nil:
		return conn.Explain(err, "get "+shownKeys(keys))
	case len(missing) > 0:
		return s.notFound(missing...)
	}
	return nil
}

// worse returns the first error, unless the outcome of the second is unknown.
func worse(a, b error) error {
	if a == nil || outcome.KindOf(b) == outcome.Unknown {
		return b
	}
	return a
}

func shownKeys(keys [][]byte) string {
	shown := make([]string, len(keys))
	for i, key := range keys {
		shown[i] = style.Line(key)
	}
	return strings.Join(shown, ", ")
}
