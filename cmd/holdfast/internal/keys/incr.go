package keys

import (
	"strconv"

	"github.com/spf13/cobra"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/connect"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/exit"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/keyops"
	"github.com/holdfastdb/holdfast/kv/client"
)

func (s *commands) incrCommand() *cobra.Command {
	c := &cobra.Command{
		Use:   "incr KEY [DELTA]",
		Short: "Increment an integer",
		Long: "Add DELTA (default 1) to the integer stored under a key, and print the new value. A missing key counts as 0. If\n" +
			"the value is not an integer, nothing changes, and the command exits with 6. Like any write, an increment\n" +
			"removes the key's TTL, unless --keep-ttl or --ttl is given.",
		Example: "  holdfast incr visits\n" +
			"  holdfast incr --keep-ttl attempts\n" +
			"  holdfast incr -- stock -3",
		Args: exit.Args(1, 2),
	}
	conn := connect.Flags(c, s.endpoints)
	expiry := keyops.ExpiryFlags(c, "the key")
	c.RunE = func(c *cobra.Command, args []string) error {
		if err := checkKey(args[0]); err != nil {
			return err
		}
		delta, err := keyops.ParseDelta(args[1:])
		if err != nil {
			return err
		}
		return conn.WithClient(c.Context(), func(cl *client.Client) error {
			sum, err := keyops.Increment(c.Context(), cl, conn, []byte(args[0]), delta, *expiry)
			if err != nil {
				return err
			}
			return s.streams.Result(*s.format, strconv.FormatInt(sum.Value, 10), sum.Value, sum)
		})
	}
	return c
}
