package keys

import (
	"github.com/spf13/cobra"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/connect"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/exit"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/render"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/style"
	"github.com/holdfastdb/holdfast/kv/client"
)

func (s *commands) deleteCommand() *cobra.Command {
	c := &cobra.Command{
		Use:     "delete KEY",
		Aliases: []string{"erase", "del"},
		Short:   "Delete a key (also: erase, del)",
		Long:    "Delete a key; exits with 3 if the key does not exist.",
		Example: "  holdfast delete user1",
		Args:    exit.Args(1, 1),
	}
	conn := connect.Flags(c, s.endpoints)
	c.RunE = func(c *cobra.Command, args []string) error {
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
