package keys

import (
	"context"
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/config"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/connect"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/exit"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/keyops"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/style"
	"github.com/holdfastdb/holdfast/internal/plural"
	"github.com/holdfastdb/holdfast/kv/client"
)

func (s *commands) deleteCommand() *cobra.Command {
	var prefix string
	var inSteps bool
	c := &cobra.Command{
		Use:     "delete KEY [KEY ...]",
		Aliases: []string{"erase", "del"},
		Short:   "Delete one or more keys, or all keys with a prefix (also: erase, del)",
		Long: "Delete a key; exits with 3 if the key does not exist. Several keys are not deleted atomically. If some of\n" +
			"them do not exist, the others are still deleted, and the command exits with 3.\n\n" +
			"With --prefix instead of a key, delete all keys that begin with the prefix, and print their number, which may be 0.\n" +
			"That is atomic, and fails without deleting anything if there are more than 200,000 keys. With --in-steps, any number\n" +
			"of keys is deleted, but not atomically; if the command is interrupted, run it again. Below feature level 8, more\n" +
			"than 127 keys are always deleted in steps. The records of leases and locks are never deleted." + keyops.WithoutKeyspaces,
		Example: "  holdfast delete user1\n" +
			"  holdfast delete user1 user2 user3\n" +
			"  holdfast delete --prefix session/",
		Args: func(c *cobra.Command, args []string) error {
			switch {
			case inSteps && !c.Flags().Changed("prefix"):
				return exit.Usagef("add --prefix, or leave out --in-steps", "--in-steps applies only to --prefix")
			case !c.Flags().Changed("prefix"):
				return exit.Args(1, -1)(c, args)
			case len(args) > 0:
				return exit.Usagef("leave out one of them", "delete takes either a key or --prefix")
			case prefix == "":
				return exit.Usagef("name the prefix; if it comes from a variable, check that the variable is set", "an empty --prefix would delete all keys")
			}
			return nil
		},
	}
	conn := connect.Flags(c, s.endpoints)
	c.Flags().StringVar(&prefix, "prefix", "", "delete all keys with this prefix")
	c.Flags().BoolVar(&inSteps, "in-steps", false, "with --prefix, delete any number of keys, but not atomically")
	config.Argument(c.Flags(), "prefix", "in-steps")
	c.RunE = func(c *cobra.Command, args []string) error {
		if len(args) == 0 {
			return conn.WithClient(c.Context(), func(cl *client.Client) error { return s.deletePrefix(c.Context(), cl, conn, []byte(prefix), inSteps) })
		}
		for _, key := range args {
			if err := checkKey(key); err != nil {
				return err
			}
		}
		return conn.WithClient(c.Context(), func(cl *client.Client) error {
			if len(args) > 1 {
				return s.printDeletes(keyops.Delete(c.Context(), cl, conn, args))
			}
			key := []byte(args[0])
			e, err := cl.Delete(c.Context(), key)
			if err != nil {
				return conn.ExplainWrite(err, "delete "+style.Bytes(key))
			}
			return s.printIfFound(key, e.Found, "Deleted", "erased", keyops.DeleteJSON{Key: key, Found: e.Found})
		})
	}
	return c
}

// printDeletes prints the keys that were deleted. It returns failure if that is set, and otherwise
// an error that names the keys that did not exist (CLI-4).
func (s *commands) printDeletes(done []keyops.DeleteJSON, failure error) error {
	var missing [][]byte
	for _, d := range done {
		switch {
		case !d.Found:
			missing = append(missing, d.Key)
		case *s.format == style.Text:
			s.streams.Data("Deleted %s", style.Line(d.Key))
		case *s.format == style.Raw:
			s.streams.Data("%s", style.Line(d.Key))
		}
	}
	if *s.format == style.JSON {
		if err := style.PrintJSON(s.streams.Out, done); err != nil {
			return err
		}
	}
	if failure == nil && len(missing) > 0 {
		return s.notFound(missing...)
	}
	return failure
}

func (s *commands) deletePrefix(ctx context.Context, cl *client.Client, conn *connect.Options, prefix []byte, inSteps bool) error {
	deleteRange := cl.DeleteRange
	if inSteps {
		deleteRange = cl.DeleteRangeInSteps
	}
	n, err := deleteRange(ctx, client.ListSpec{Prefix: prefix})
	if errors.Is(err, client.ErrRangeTooLarge) {
		why := fmt.Errorf("cannot delete the keys that begin with %s: %w (nothing was deleted)", style.Bytes(prefix), errors.Unwrap(err))
		return exit.With(exit.Denied, why, "delete longer prefixes, or add --in-steps if other clients may see a part of the keys deleted")
	}
	text := "Deleted " + plural.Of(n, "key")
	if err != nil {
		if n > 0 {
			s.streams.Talk("%s so far; run the command again to delete the rest", text)
		}
		return conn.ExplainWrite(err, "delete the keys that begin with "+style.Bytes(prefix))
	}
	return s.streams.Result(*s.format, text, n, keyops.DeletePrefixJSON{Prefix: prefix, Deleted: n})
}
