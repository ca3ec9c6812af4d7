package keys

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/config"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/connect"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/exit"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/render"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/style"
	"github.com/holdfastdb/holdfast/kv/client"
)

func (s *commands) deleteCommand() *cobra.Command {
	var prefix string
	c := &cobra.Command{
		Use:     "delete KEY",
		Aliases: []string{"erase", "del"},
		Short:   "Delete a key, or all keys with a prefix (also: erase, del)",
		Long: "Delete a key; exits with 3 if the key does not exist.\n\n" +
			"With --prefix instead of a key, delete all keys that begin with the prefix, and print their number, which may be 0.\n" +
			"Up to 127 keys are deleted atomically, and more in steps. If the command is interrupted, run it again.",
		Example: "  holdfast delete user1\n" +
			"  holdfast delete --prefix session/",
		Args: func(c *cobra.Command, args []string) error {
			switch {
			case !c.Flags().Changed("prefix"):
				return exit.Args(1, 1)(c, args)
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
	config.Argument(c.Flags(), "prefix")
	c.RunE = func(c *cobra.Command, args []string) error {
		if len(args) == 0 {
			return conn.WithClient(func(cl *client.Client) error { return s.deletePrefix(c.Context(), cl, conn, []byte(prefix)) })
		}
		if err := checkKey(args[0]); err != nil {
			return err
		}
		return conn.WithClient(func(cl *client.Client) error {
			e, err := cl.Delete(c.Context(), []byte(args[0]))
			if err != nil {
				return conn.ExplainWrite(err, "delete "+style.Bytes([]byte(args[0])))
			}
			if e.Found || *s.format == style.JSON {
				err = s.streams.Result(*s.format, "Deleted", "erased", render.DeleteJSON{Key: style.Blob(args[0]), Found: e.Found})
			}
			if err == nil && !e.Found {
				err = s.notFound([]byte(args[0]))
			}
			return err
		})
	}
	return c
}

func (s *commands) deletePrefix(ctx context.Context, cl *client.Client, conn *connect.Options, prefix []byte) error {
	n, err := cl.DeleteRange(ctx, client.ListSpec{Prefix: prefix})
	text := fmt.Sprintf("Deleted %d keys", n)
	if n == 1 {
		text = "Deleted 1 key"
	}
	if err != nil {
		if n > 0 {
			s.streams.Talk("%s so far; run the command again to delete the rest", text)
		}
		return conn.ExplainWrite(err, "delete the keys that begin with "+style.Bytes(prefix))
	}
	return s.streams.Result(*s.format, text, n, render.DeletePrefixJSON{Prefix: prefix, Deleted: n})
}
