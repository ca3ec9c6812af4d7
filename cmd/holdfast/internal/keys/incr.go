package keys

import (
	"strconv"

	"github.com/spf13/cobra"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/connect"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/exit"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/render"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/shell"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/style"
	"github.com/holdfastdb/holdfast/kv/client"
)

func (s *commands) incrCommand() *cobra.Command {
	c := &cobra.Command{
		Use:   "incr KEY [DELTA]",
		Short: "Increment an integer",
		Long: "Add DELTA (default 1) to the integer stored under a key, and print the new value. A missing key counts as 0. If\n" +
			"the value is not an integer, nothing changes, and the command exits with 6.",
		Example: "  holdfast incr visits\n" +
			"  holdfast incr -- stock -3",
		Args: exit.Args(1, 2),
	}
	conn := connect.Flags(c, s.endpoints)
	c.RunE = func(c *cobra.Command, args []string) error {
		if err := checkKey(args[0]); err != nil {
			return err
		}
		delta, err := shell.ParseDelta(args[1:])
		if err != nil {
			return err
		}
		return conn.WithClient(func(cl *client.Client) error {
			sum, version, err := cl.Increment(c.Context(), []byte(args[0]), delta)
			if err != nil {
				return conn.ExplainWrite(err, "increment "+style.Bytes([]byte(args[0])))
			}
			return s.streams.Result(*s.format, strconv.FormatInt(sum, 10), sum, render.IncrementJSON{Key: style.Blob(args[0]), Value: sum, Version: version})
		})
	}
	return c
}
