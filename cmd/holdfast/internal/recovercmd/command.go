package recovercmd

import (
	"errors"
	"math/rand/v2"
	"time"

	"github.com/spf13/cobra"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/check"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/config"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/exit"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/style"
	"github.com/holdfastdb/holdfast/internal/plural"
	"github.com/holdfastdb/holdfast/kv/datadir"
	"github.com/holdfastdb/holdfast/kv/osio"
	"github.com/holdfastdb/holdfast/kv/recovery"
	"github.com/holdfastdb/holdfast/kv/server"
	"github.com/holdfastdb/holdfast/kv/wal"
)

// Command is `recover`.
func Command(streams *style.Streams) *cobra.Command {
	c := &cobra.Command{
		Use:   "recover",
		Short: "Build a new cluster from the surviving nodes after a majority was lost",
		Long: "Build a new cluster from the surviving nodes, when so many nodes are permanently lost that partitions have no\n" +
			"majority. Acknowledged writes may be lost, so first try to bring back one of the other nodes, or its disk.\n\n" +
			"All nodes must be stopped. Inspect each surviving node, make a plan, and apply the plan to each of them. The old\n" +
			"data directories are not changed.",
		Example: "  holdfast recover inspect /var/lib/holdfast > node1.json          # on each node that is left\n" +
			"  holdfast recover plan --cluster mine-2 node1.json node4.json > plan.json\n" +
			"  holdfast recover apply --plan plan.json --accept-data-loss /var/lib/holdfast /var/lib/holdfast-2\n\n" +
			"  # If one node has everything:\n" +
			"  holdfast recover apply --cluster mine-2 --accept-data-loss /var/lib/holdfast /var/lib/holdfast-2",
		RunE: func(c *cobra.Command, _ []string) error { return c.Help() },
	}
	c.AddCommand(inspectCommand(streams), planCommand(streams), applyCommand(streams))
	return c
}

func inspectCommand(streams *style.Streams) *cobra.Command {
	return &cobra.Command{
		Use:   "inspect DIR",
		Short: "Describe the data directory of a stopped node, as JSON",
		Long:  "Check the data directory of a stopped node, and describe its contents as JSON for `holdfast recover plan`. Nothing is changed.",
		Args:  exit.Args(1, 1),
		RunE: func(_ *cobra.Command, args []string) error {
			x, err := inspect(args[0])
			if err != nil {
				return err
			}
			streams.Talk("node %d of cluster %q has data of %s", x.Node, x.Cluster, plural.Of(len(x.Replicas), "group"))
			return style.PrintJSON(streams.Out, x)
		},
	}
}

// newName holds the flags of the commands that make a plan.
type newName struct {
	cluster     string
	acceptEmpty bool
}

func (n *newName) define(c *cobra.Command) {
	c.Flags().StringVar(&n.cluster, "cluster", "", "name of the new cluster, which must differ from all its earlier names")
	c.Flags().BoolVar(&n.acceptEmpty, "accept-empty-partitions", false, "start partitions empty if all their replicas are lost")
	config.Argument(c.Flags(), "cluster", "accept-empty-partitions")
}

func (n *newName) decide(nodes []recovery.Inspection) (*recovery.Plan, error) {
	p, err := recovery.Decide(nodes, recovery.Options{
		Cluster: n.cluster, AcceptEmpty: n.acceptEmpty, Draw: func() uint64 { return rand.Uint64() | 1 },
	})
	return p, explain(err)
}

func planCommand(streams *style.Streams) *cobra.Command {
	var name newName
	c := &cobra.Command{
		Use:   "plan --cluster NAME FILE...",
		Short: "Choose the replicas for the new cluster, and report what is lost",
		Long: "Choose the replica with the newest log for each partition, from the inspections of all surviving nodes. The plan is\n" +
			"written as JSON, and the data that it may lose is described as text.",
		Args: exit.Args(1, -1),
		RunE: func(_ *cobra.Command, args []string) error {
			nodes := make([]recovery.Inspection, len(args))
			for i, file := range args {
				if err := read(file, &nodes[i], "inspect"); err != nil {
					return err
				}
			}
			p, err := name.decide(nodes)
			if err != nil {
				return err
			}
			printCost(streams, p)
			printNext(streams, p)
			return style.PrintJSON(streams.Out, p)
		},
	}
	name.define(c)
	return c
}

func applyCommand(streams *style.Streams) *cobra.Command {
	var name newName
	var planFile string
	var accept bool
	c := &cobra.Command{
		Use:   "apply [--plan FILE | --cluster NAME] DIR NEWDIR",
		Short: "Create a node's data directory for the new cluster",
		Long: "Create the data directory NEWDIR for the new cluster from DIR, the data directory of a stopped node, which is not\n" +
			"changed. The two share files if they are on the same file system. NEWDIR must be missing or empty, and outside DIR.\n\n" +
			"Without --plan, this node must have data for all partitions, and the new cluster starts with this node alone.\n" +
			"Without --accept-data-loss, the command only prints what it would do.",
		Args: exit.Args(2, 2),
		RunE: func(c *cobra.Command, args []string) error {
			old, made, err := directories(args[0], args[1])
			if err != nil {
				return err
			}
			p, err := planFor(planFile, &name, old)
			if err != nil {
				return err
			}
			printCost(streams, p)
			if !accept {
				streams.Talk("\nNothing was changed. To continue, repeat the command with --accept-data-loss.")
				return nil
			}
			osio.MkdirLike(made, 0o700, old)
			err = recovery.Apply(c.Context(), p, recovery.Paths{FS: osio.RealFS(), From: old, To: made, ClusterID: server.ClusterID(p.Cluster), Now: time.Now()})
			if err != nil && !errors.Is(err, recovery.ErrDone) {
				return explain(err)
			}
			secureCluster, err := datadir.WasSecure(osio.ReadFS(), made)
			if err != nil {
				return explain(err)
			}
			printStart(streams, p, old, made, secureCluster)
			return nil
		},
	}
	c.Flags().StringVar(&planFile, "plan", "", "file with the output of recover plan")
	c.Flags().BoolVar(&accept, "accept-data-loss", false, "apply the plan, even though acknowledged writes may be lost")
	config.Argument(c.Flags(), "plan", "accept-data-loss")
	name.define(c)
	return c
}

// planFor reads a plan from a file, or makes the plan for a single node.
func planFor(file string, name *newName, dir string) (*recovery.Plan, error) {
	if file == "" {
		x, err := inspect(dir)
		if err != nil {
			return nil, err
		}
		return name.decide([]recovery.Inspection{*x})
	}
	if name.cluster != "" || name.acceptEmpty {
		return nil, exit.Usagef("set them for `holdfast recover plan`", "--cluster and --accept-empty-partitions cannot be combined with --plan")
	}
	var p recovery.Plan
	if err := read(file, &p, "plan"); err != nil {
		return nil, err
	}
	return &p, explain(p.Check())
}

// inspect checks and describes the directory of a stopped node.
func inspect(dir string) (*recovery.Inspection, error) {
	files := osio.ReadFS()
	has, err := check.Read(files, dir)
	if err != nil {
		return nil, err
	}
	log, _, err := wal.OpenReader(files, files.PathJoin(dir, datadir.WALDir))
	if err != nil {
		return nil, err
	}
	if err := has.ReadRuns(files, dir); err != nil {
		return nil, err
	}
	return recovery.Inspect(has, log)
}

// explain adds the exit code and the next step.
func explain(err error) error {
	var refused *recovery.Error
	var dir *datadir.Error
	switch {
	case err == nil:
		return nil
	case errors.As(err, &refused):
		return exit.With(exit.Failure, err, refused.Next)
	case errors.As(err, &dir):
		return exit.With(exit.Failure, err, "")
	}
	return exit.With(exit.Failure, err, datadir.Advice(err))
}
