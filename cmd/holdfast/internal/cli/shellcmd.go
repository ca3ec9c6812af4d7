package cli

import (
	"github.com/spf13/cobra"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/connect"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/dev"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/exit"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/keyops"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/shell"
)

func (a *App) shellCommand() *cobra.Command {
	var timing bool
	c := &cobra.Command{
		Use:   "shell",
		Short: "Start an interactive shell: PUT, GET, DELETE (ERASE), CAS, SCAN, BEGIN, ...",
		Long: "Read and execute commands, one per line: PUT key value, GET key, DELETE key (or ERASE key), CAS, SCAN, BEGIN,\n" +
			"COMMIT, STATUS, HELP, EXIT. On a terminal the shell has editing, history and completion. If commands come from a pipe, the\n" +
			"first command that fails determines the exit code. PUT, CAS and INCR may end with their own --ttl TTL or --keep-ttl.",
		Example: "  holdfast shell\n" +
			"  echo 'GET user1' | holdfast shell",
		Args: exit.Args(0, 0),
	}
	conn := connect.Flags(c, dev.DefaultEndpoints())
	c.Flags().BoolVar(&timing, "timing", false, "show the duration of each command, and the node that answered (always on a terminal)")
	expiry := keyops.ExpiryFlags(c, "the keys of PUT, CAS and INCR")
	c.RunE = func(c *cobra.Command, _ []string) error {
		cl, err := conn.Dial(c.Context())
		if err != nil {
			return err
		}
		defer cl.Close()
		if a.Streams.Interactive {
			a.Streams.Talk("Holdfast shell. HELP lists the commands, EXIT exits.")
		}
		session := &shell.Session{Streams: a.Streams, Client: cl, Cluster: *conn, Format: a.format, Timing: timing, Expiry: *expiry}
		return session.Run(c.Context())
	}
	return c
}
