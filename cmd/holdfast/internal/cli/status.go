package cli

import (
	"context"
	"errors"
	"slices"

	"github.com/spf13/cobra"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/config"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/connect"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/dev"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/exit"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/nodestatus"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/style"
)

func (a *App) statusCommand() *cobra.Command {
	c := &cobra.Command{
		Use:   "status",
		Short: "Show which nodes are reachable and what each one leads",
		Long: "Show the status of the endpoints and of the nodes that they know. In a sharded cluster each node is one line;\n" +
			"-o json lists every Raft group. A node is \"unreachable\" if leaders do not hear from it, and \"behind\" while it\n" +
			"catches up. Exits with 4 if no node responds, and, with --exit-code, with 8 if a node is not \"up\"." + nodestatus.WhichCommand,
		Example: "  holdfast status\n  holdfast status -o json --endpoints 10.0.0.1:7001",
		Args:    exit.Args(0, 0),
	}
	conn := connect.Flags(c, dev.DefaultEndpoints())
	exitCode := c.Flags().Bool("exit-code", false, "exit with 8 if a node is not up")
	config.Argument(c.Flags(), "exit-code")
	c.RunE = func(c *cobra.Command, _ []string) error {
		ctx, cancel := context.WithTimeout(c.Context(), conn.Timeout)
		defer cancel()
		nodes := nodestatus.Collect(ctx, conn.Endpoints)
		var err error
		if a.format == style.JSON {
			err = style.PrintJSON(a.Streams.Out, nodes)
		} else {
			err = nodestatus.PrintTable(a.Streams.Out, nodes)
		}
		switch {
		case err != nil:
			return err
		case !slices.ContainsFunc(nodes, func(n nodestatus.Node) bool { return n.Alive }):
			return exit.With(exit.NotApplied, errors.New("no node answered"), "start a cluster with `holdfast dev`, or set --endpoints")
		case *exitCode && slices.ContainsFunc(nodes, func(n nodestatus.Node) bool { return !n.Healthy() }):
			return exit.Quietly(exit.Unhealthy)
		}
		return nil
	}
	return c
}
