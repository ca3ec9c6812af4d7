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
		Short: "Make a new cluster of the nodes that are left after a majority was lost",
		Long: "Make a new cluster of the nodes that are left, if so many nodes are lost for good that partitions have no majority.\n" +
			"Acknowledged writes may be lost: first try to bring back one of the other nodes, or its disk.\n\n" +
			"All nodes must be stopped. Inspect each one that is left, make a plan, and apply it to each of them. The old data\n" +
			"directories stay as they are.",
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
		Short: "Say what the data directory of a stopped node holds, as JSON",
		Long:  "Check the data directory of a stopped node, and say what it holds, as JSON for `holdfast recover plan`. Nothing is changed.",
		Args:  exit.Args(1, 1),
		RunE: func(_ *cobra.Command, args []string) error {
			x, err := inspect(args[0])
			if err != nil {
				return err
			}
			streams.Talk("node %d of cluster %q has data of %s", x.Node, x.Cluster, style.Plural(len(x.Replicas), "group", "groups"))
			return style.PrintJSON(streams.Out, x)
		},
	}
}

// newName are the flags of commands that make a plan.
type newName struct {
	cluster     string
	acceptEmpty bool
}

func (n *newName) define(c *cobra.Command) {
	c.Flags().StringVar(&n.cluster, "cluster", "", "name of the new cluster, which it never had before")
	c.Flags().BoolVar(&n.acceptEmpty, "accept-empty-partitions", false, "let partitions begin empty whose data is lost completely")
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
		Short: "Choose what the new cluster continues with, and say what is lost",
		Long: "Choose the replica with the newest log for each partition, from the inspections of all nodes that are left. The plan is\n" +
			"written as JSON; what it costs is printed as text.",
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
		Short: "Make a node's data directory for the new cluster",
		Long: "Make the data directory NEWDIR for the new cluster from DIR, that of a stopped node, which stays as it is. Both share files\n" +
			"if they are in the same file system. NEWDIR must be missing or empty, and outside of DIR.\n\n" +
			"Without --plan this node must have data of all partitions, and the new cluster begins with it alone. Without\n" +
			"--accept-data-loss the command only says what it would do.",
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
			err = recovery.Apply(c.Context(), p, recovery.Paths{FS: osio.RealFS(), From: old, To: made, ClusterID: server.ClusterID(p.Cluster), Now: time.Now()})
			if err != nil && !errors.Is(err, recovery.ErrDone) {
				return explain(err)
			}
			closed, err := datadir.WasClosed(osio.ReadFS(), made)
			if err != nil {
				return explain(err)
			}
			printStart(streams, p, old, made, closed)
			return nil
		},
	}
	c.Flags().StringVar(&planFile, "plan", "", "file with the output of `holdfast recover plan`")
	c.Flags().BoolVar(&accept, "accept-data-loss", false, "do it, though acknowledged writes may be lost")
	config.Argument(c.Flags(), "plan", "accept-data-loss")
	name.define(c)
	return c
}

// planFor reads a plan, or makes that of a single node.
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
	runs, _, err := datadir.ReadRuns(files, dir)
	if err != nil && !errors.Is(err, datadir.ErrDamaged) {
		return nil, err
	}
	has.Address = runs.Address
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
