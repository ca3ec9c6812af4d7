package cluster

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/config"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/exit"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/nodestatus"
	"github.com/holdfastdb/holdfast/kv/kvpb"
)

func (s nodeCommands) upgrade() *cobra.Command {
	var level uint32
	c := &cobra.Command{
		Use:   "upgrade",
		Short: "Enable the features of a new version after a rolling upgrade",
		Long: "Raise the feature level of the cluster. After a rolling upgrade the cluster keeps its old level, so that nodes can\n" +
			"still be downgraded. This command waits until every node supports the new level, and enables it. From then on, older\n" +
			"versions reject the nodes' data. It exits with 0 only when all partitions have the new level.",
		Example: "  holdfast cluster upgrade",
		Args:    exit.Args(0, 0),
	}
	c.Flags().Uint32Var(&level, "level", 0, "target feature level (default: the highest level that any node supports)")
	config.Argument(c.Flags(), "level")
	c.RunE = func(c *cobra.Command, _ []string) error {
		reached := uint32(0)
		_, err := s.execute(c.Context(), "upgrade the cluster", func(ctx context.Context, node kvpb.ClusterClient) (reply, error) {
			resp, err := node.Upgrade(ctx, &kvpb.UpgradeRequest{Level: level})
			reached = resp.GetTarget()
			a := replyOf(resp, resp.GetDone())
			if a.done && level == 0 {
				// The timeout of one call would be too short to open more connections.
				a.message = aboveLevel(nodestatus.QueryAll(c.Context(), s.Endpoints), reached)
				a.done = a.message == ""
			}
			return a, err
		})
		if err != nil {
			return err
		}
		return s.print(map[string]any{"done": true, "level": reached}, "The cluster has feature level %d.", reached)
	}
	return c
}

// aboveLevel returns why an upgrade that reached a level is not complete, or "" if it is. A leader
// that runs an older version considers its own level the highest, so the nodes are asked directly.
func aboveLevel(reports []nodestatus.Report, reached uint32) string {
	why := "waiting for a node to report the feature level that it supports"
	for _, r := range reports {
		switch st := r.Status; {
		case st == nil || st.Refused != "":
		case st.MaxLevel > reached:
			return fmt.Sprintf("waiting for all nodes to support feature level %d, as node %d does: restart the others with the new version",
				st.MaxLevel, st.Node)
		default:
			why = ""
		}
	}
	return why
}
