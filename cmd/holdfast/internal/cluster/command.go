package cluster

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/spf13/cobra"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/config"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/connect"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/exit"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/style"
	"github.com/holdfastdb/holdfast/kv/kvpb"
)

// The groups of commands in the help.
const (
	groupShow    = "show"
	groupPlaced  = "placed"
	groupMembers = "members"
)

// commands holds the flags and the output that all commands of this package share.
type commands struct {
	connect.Options
	streams *style.Streams
	format  *style.Format
	wait    time.Duration
	// exitCode makes a command exit with exit.Unhealthy if the cluster has problems.
	exitCode bool
	// pause is the interval between polls while waiting. 0 means pollInterval.
	pause time.Duration
}

// The groups of commands. Each group has its own helpers, and shares only commands with the others.
type (
	// showCommands read the state of a cluster.
	showCommands struct{ *commands }
	// nodeCommands change the nodes of a sharded cluster. remove and upgrade work in any cluster.
	nodeCommands struct{ *commands }
	// memberCommands change the members of an unsharded cluster.
	memberCommands struct{ *commands }
	// accessCommands manage users and their permissions.
	accessCommands struct{ *commands }
)

// Command returns `cluster` with its subcommands. endpoints is the default of --endpoints.
func Command(streams *style.Streams, format *style.Format, endpoints []string) *cobra.Command {
	s := &commands{streams: streams, format: format}
	return s.command(endpoints)
}

func (s *commands) command(endpoints []string) *cobra.Command {
	c := &cobra.Command{
		Use:   "cluster",
		Short: "Show and change the nodes of a running cluster",
		Long: "Show and change the nodes of a running cluster. The commands are declarative and idempotent: safe to interrupt and\n" +
			"re-run. They wait until the change is complete.\n\n" +
			"In a sharded cluster nodes join (`holdfast server --join`) and partitions move automatically. add, promote, demote,\n" +
			"priority and transfer-leader are for unsharded clusters (--partitions 0).",
		Args: exit.Args(0, 0),
		RunE: func(c *cobra.Command, _ []string) error { return c.Help() },
	}
	c.AddGroup(&cobra.Group{ID: groupShow, Title: "Show the cluster:"}, &cobra.Group{ID: groupPlaced, Title: "Change the nodes:"},
		&cobra.Group{ID: groupMembers, Title: "Change the members of an unsharded cluster:"})
	add := func(group string, subs ...*cobra.Command) {
		for _, sub := range subs {
			sub.GroupID = group
			sub.PreRunE = func(*cobra.Command, []string) error {
				return cmp.Or(s.Check(), connect.CheckTimeout("--wait", s.wait))
			}
			config.ListVar(sub.Flags(), &s.Endpoints, "endpoints", endpoints, connect.EndpointsHelp)
			s.AddTLSFlags(sub.Flags())
			c.AddCommand(sub)
		}
	}
	show, node, member := showCommands{s}, nodeCommands{s}, memberCommands{s}
	shows, rebalance := []*cobra.Command{show.status(), show.nodes(), show.partitions(), show.balance()}, show.rebalance()
	for _, sub := range shows {
		sub.Flags().BoolVar(&s.exitCode, "exit-code", false, "exit with 8 if the status reports problems")
		config.Argument(sub.Flags(), "exit-code")
	}
	shows = append(shows, rebalance)
	for _, sub := range shows {
		sub.Flags().DurationVar(&s.Timeout, "timeout", connect.RequestTimeout, connect.RequestTimeoutHelp)
	}
	moves, changes := []*cobra.Command{node.remove(), node.drain(), node.replicas()}, []*cobra.Command{node.undrain(), node.weight(), node.zone(), node.upgrade()}
	members := []*cobra.Command{member.add(), member.promote(), member.demote(), member.priority(), member.transfer()}
	for help, subs := range map[string][]*cobra.Command{
		"with --watch: stop after this time without progress":               {rebalance},
		"stop waiting after this time without progress; the move continues": moves,
		"how long to wait for completion; the change continues in any case": slices.Concat(changes, members),
	} {
		for _, sub := range subs {
			sub.Flags().DurationVar(&s.wait, "wait", time.Minute, help)
		}
	}
	add(groupShow, shows...)
	add(groupPlaced, append(moves, changes...)...)
	add(groupMembers, members...)
	return c
}

// onNode sets up a command whose arguments are a node id followed by `more` other arguments.
func onNode(c *cobra.Command, more int, run func(ctx context.Context, node uint64, args []string) error) *cobra.Command {
	c.Args = exit.Args(1+more, 1+more)
	c.RunE = func(c *cobra.Command, args []string) error {
		id, err := nodeID(args[0])
		if err != nil {
			return err
		}
		return run(c.Context(), id, args[1:])
	}
	return c
}

func nodeID(text string) (uint64, error) {
	id, err := strconv.ParseUint(text, 10, 32)
	if err != nil || id == 0 {
		return 0, exit.Usagef("`holdfast cluster status` shows the nodes", "invalid node ID %q", text)
	}
	return id, nil
}

// execute retries a request until it is done or --wait has passed, and reports the progress.
func (s *commands) execute(ctx context.Context, what string, ask call) (reply, error) {
	ctx, cancel := context.WithTimeout(ctx, s.wait)
	defer cancel()
	said := ""
	o := newOperator(s.Endpoints)
	o.progress = func(a reply) {
		text := a.message
		if text == "" && a.code == kvpb.Code_OK {
			text = "in progress"
		}
		// A redirect to the leader does not count as progress.
		if text != "" && text != said && a.code != kvpb.Code_NOT_LEADER {
			s.streams.Talk("%s: %s", what, text)
			said = text
		}
	}
	return o.run(ctx, what, ask)
}

// print prints the result of a command: the object with -o json, and otherwise the text.
func (s *commands) print(object any, format string, args ...any) error {
	text := fmt.Sprintf(format, args...)
	return s.streams.Result(*s.format, text, text, object)
}

// done is the JSON output of a change.
type done struct {
	Done bool `json:"done"`
}

// sharded reports whether the cluster is sharded, according to the first node that responds.
func (s *commands) sharded(ctx context.Context, what string) (is bool, err error) {
	patient := *s
	patient.wait = max(s.wait, callTimeout)
	_, err = patient.execute(ctx, what, func(ctx context.Context, c kvpb.ClusterClient) (reply, error) {
		st, err := c.Status(ctx, &kvpb.StatusRequest{})
		is = st.GetSharded()
		return reply{done: err == nil}, err
	})
	return is, err
}

const forMembers = "`holdfast cluster status` shows its members; `add`, `remove`, `promote`, `demote`, `priority` and `transfer-leader` change them"

// requireSharded returns an error unless the cluster is sharded (CLUS-7).
func (s *commands) requireSharded(ctx context.Context, what string) error {
	is, err := s.sharded(ctx, what)
	if err != nil || is {
		return err
	}
	return exit.With(exit.Denied, fmt.Errorf("cannot %s: this cluster is unsharded (nothing was changed)", what), forMembers)
}

// requireUnsharded returns an error that says what to do instead, unless the cluster is unsharded
// (CLUS-7).
func (s *commands) requireUnsharded(ctx context.Context, what, instead string) error {
	is, err := s.sharded(ctx, what)
	if err != nil || !is {
		return err
	}
	return exit.With(exit.Denied, fmt.Errorf("cannot %s: this cluster is sharded and places replicas automatically (nothing was changed)", what), instead)
}
