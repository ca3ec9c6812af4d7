package keyspaces

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/config"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/connect"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/exit"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/style"
	"github.com/holdfastdb/holdfast/kv/client"
	"github.com/holdfastdb/holdfast/kv/client/core"
	"github.com/holdfastdb/holdfast/kv/etcdpb"
	"github.com/holdfastdb/holdfast/kv/keyspace"
	"github.com/holdfastdb/holdfast/kv/kvpb"
)

const listHint = "`holdfast keyspace list` shows the keyspaces"

// commands holds what the commands share.
type commands struct {
	connect.Options
	streams *style.Streams
	format  *style.Format
}

// Command returns `keyspace` with its subcommands. endpoints is the default of --endpoints.
func Command(streams *style.Streams, format *style.Format, endpoints []string) *cobra.Command {
	s := &commands{streams: streams, format: format}
	c := &cobra.Command{
		Use:   "keyspace",
		Short: "List, limit and drop the keyspaces of etcd's API",
		Long: "List, limit and drop keyspaces, each of which looks like one etcd cluster to its clients. In a secure cluster the\n" +
			"commands require the certificate of an operator.",
		RunE: func(c *cobra.Command, _ []string) error { return c.Help() },
	}
	for _, sub := range []*cobra.Command{s.listCommand(), s.setCommand(), s.dropCommand()} {
		s.AddFlags(sub, endpoints, 10*time.Second, connect.StallTimeoutHelp)
		c.AddCommand(sub)
	}
	return c
}

// listed is a keyspace in the output of `keyspace list -o json`.
type listed struct {
	Name         string `json:"name"`
	Partition    uint64 `json:"partition"`
	Revision     int64  `json:"revision"`
	Compacted    int64  `json:"compacted"`
	Keys         int64  `json:"keys"`
	Leases       int64  `json:"leases"`
	Bytes        int64  `json:"bytes"`
	HistoryBytes int64  `json:"history_bytes"`
	Loading      bool   `json:"loading"`
	Quota        int64  `json:"quota"`
	RetentionMs  int64  `json:"retention_ms"`
	Full         bool   `json:"full"`
	// Replacing is set while new contents are being loaded, which have ReplacementBytes so far.
	Replacing        bool  `json:"replacing,omitempty"`
	ReplacementBytes int64 `json:"replacement_bytes,omitempty"`
	// SharesWith names the other keyspaces of its partition, in a sharded cluster.
	SharesWith []string `json:"shares_partition_with,omitempty"`
}

// list returns the keyspace with a name, or all keyspaces in order if name is empty.
func (s *commands) list(ctx context.Context, name string) (all []listed, err error) {
	err = s.WithCluster(ctx, listing, func(c *connect.Cluster) error {
		all, err = listIn(ctx, c, name)
		return err
	})
	return all, err
}

const listing = "list keyspaces"

// listIn is list for a cluster that is connected.
func listIn(ctx context.Context, c *connect.Cluster, name string) ([]listed, error) {
	all := []listed{}
	for _, partition := range c.Partitions() {
		if name != "" && partition != partitionOf(c, name) {
			continue
		}
		resp, err := c.Do(ctx, listing, &kvpb.Request{Kind: kvpb.RequestKind_KEYSPACE_READ, Partition: partition})
		if err != nil {
			return nil, err
		}
		if len(resp.Results) != 1 {
			return nil, errors.New("a node has sent no list of keyspaces")
		}
		reply, err := decodeReply(resp.Results[0].GetValue())
		if err != nil {
			return nil, err
		}
		for _, k := range reply.Summaries {
			if name == "" || k.Name == name {
				all = append(all, listed{
					k.Name, partition, k.Revision, k.Compacted, k.Keys, k.Leases, k.Bytes, k.HistoryBytes, k.Loading, k.Quota, k.RetentionMs, k.Full,
					k.Replacing, k.ReplacementBytes, nil,
				})
			}
		}
	}
	slices.SortFunc(all, func(a, b listed) int { return cmp.Compare(a.Name, b.Name) })
	return all, nil
}

// partitionOf returns the partition of a keyspace, which is 0 in an unsharded cluster.
func partitionOf(c *connect.Cluster, name string) uint64 {
	if c.Table.GetPartitions() == 0 {
		return 0
	}
	return uint64(core.PartitionOf(c.Table, []byte(name)))
}

// find returns a keyspace that is in the list.
func (s *commands) find(ctx context.Context, name string) (listed, error) {
	found, err := s.list(ctx, name)
	if err != nil {
		return listed{}, err
	}
	if len(found) == 0 {
		return listed{}, exit.With(exit.NotFound, fmt.Errorf("there is no keyspace %s", name), listHint)
	}
	return found[0], nil
}

// CheckExists returns an error unless a keyspace has been served or written to.
func CheckExists(ctx context.Context, conn *connect.Options, name string) error {
	s := &commands{Options: *conn}
	_, err := s.find(ctx, name)
	return err
}

func (s *commands) listCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "list",
		Short: "List keyspaces",
		Long: "List the keyspaces that have been served or written to. SIZE counts the current keys and values, and HISTORY what\n" +
			"a compaction can free. A keyspace is FULL while the two reach its QUOTA, and RETENTION is how long it keeps its\n" +
			"history. A keyspace that is LOADING serves no clients until its import or restore has finished, unless that is a\n" +
			"replacement. SHARES WITH names the other keyspaces of its partition, with which it competes for one log and one\n" +
			"leader. With -o raw only the names are printed.",
		Example: "  holdfast keyspace list",
		Args:    exit.Args(0, 0),
		RunE: func(c *cobra.Command, _ []string) error {
			all, err := s.list(c.Context(), "")
			if err != nil {
				return err
			}
			noteSharing(all)
			return s.print(all)
		},
	}
}

// noteSharing tells each keyspace which others are in its partition. They share its log and its
// leader, so a busy one slows down the others.
func noteSharing(all []listed) {
	names := map[uint64][]string{}
	for _, k := range all {
		names[k.Partition] = append(names[k.Partition], k.Name)
	}
	for i := range all {
		if k := &all[i]; k.Partition != 0 {
			k.SharesWith = slices.DeleteFunc(slices.Clone(names[k.Partition]), func(name string) bool { return name == k.Name })
		}
	}
}

func (k *listed) loading() string {
	switch {
	case k.Loading:
		return "yes"
	case k.Replacing:
		return "replacement, " + style.Size(k.ReplacementBytes)
	}
	return ""
}

// sharing names the first few keyspaces of SharesWith.
func (k *listed) sharing() string {
	const most = 3
	if n := len(k.SharesWith); n > most {
		return fmt.Sprintf("%s and %d more", strings.Join(k.SharesWith[:most], ", "), n-most)
	}
	return strings.Join(k.SharesWith, ", ")
}

func (s *commands) print(all []listed) error {
	switch {
	case *s.format == style.JSON:
		return style.PrintJSON(s.streams.Out, map[string]any{"keyspaces": all})
	case *s.format == style.Raw:
		for _, k := range all {
			s.streams.Data("%s", k.Name)
		}
	case len(all) == 0:
		s.streams.Talk("No keyspaces found.")
	default:
		const header = "NAME\tPARTITION\tREVISION\tCOMPACTED\tKEYS\tLEASES\tSIZE\tHISTORY\tQUOTA\tRETENTION\tFULL\tLOADING\tSHARES WITH"
		yes := map[bool]string{true: "yes"}
		return style.Table(s.streams.Out, header, func(row func(cells ...any)) {
			for _, k := range all {
				row(k.Name, style.NonZero(k.Partition), k.Revision, style.NonZero(uint64(k.Compacted)), style.Count(k.Keys), style.Count(k.Leases),
					style.Size(k.Bytes), style.Size(k.HistoryBytes), formatQuota(k.Quota), formatRetention(k.RetentionMs), yes[k.Full], k.loading(), k.sharing())
			}
		})
	}
	return nil
}

func (s *commands) dropCommand() *cobra.Command {
	var accepted bool
	c := &cobra.Command{
		Use:   "drop NAME",
		Short: "Delete all keys and leases of a keyspace",
		Long: "Delete all keys and leases of a keyspace, and its history. The streams of its clients end. The empty keyspace stays in\n" +
			"the list, with its revision and its settings. Without --accept-data-loss, the command only says what would be\n" +
			"lost. It exits with 3 if there is no such keyspace.",
		Example: "  holdfast keyspace drop staging --accept-data-loss",
		Args:    exit.Args(1, 1),
		RunE:    func(c *cobra.Command, args []string) error { return s.drop(c.Context(), args[0], accepted) },
	}
	c.Flags().BoolVar(&accepted, "accept-data-loss", false, "confirm that the keys and leases are to be deleted")
	config.Argument(c.Flags(), "accept-data-loss")
	return c
}

func (s *commands) drop(ctx context.Context, name string, accepted bool) error {
	if err := keyspace.CheckName(name); err != nil {
		return exit.Usagef(listHint, "%w", err)
	}
	k, err := s.find(ctx, name)
	if err != nil {
		return err
	}
	contents := style.CountOf(int(k.Keys), "key") + " and " + style.CountOf(int(k.Leases), "lease")
	if !accepted {
		return exit.Usagef("to delete them, repeat the command with --accept-data-loss", "keyspace %s has %s (nothing was changed)", name, contents)
	}
	err = s.WithClient(ctx, func(cl *client.Client) error {
		_, err := execute(ctx, cl, name, &etcdpb.Command{Drop: true})
		err = s.ExplainWrite(err, "drop keyspace "+name)
		if e, is := errors.AsType[*exit.Error](err); is && e.Code == exit.Unknown {
			e.Next = "`holdfast keyspace list` shows whether it still has keys"
		}
		return err
	})
	if err != nil {
		return err
	}
	return s.streams.Result(*s.format, "Dropped keyspace "+name+" with "+contents+".", k.Keys, map[string]any{"dropped": name, "keys": k.Keys, "leases": k.Leases})
}
