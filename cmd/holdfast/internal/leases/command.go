package leases

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/config"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/connect"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/exit"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/keyops"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/style"
	"github.com/holdfastdb/holdfast/internal/plural"
	"github.com/holdfastdb/holdfast/kv/kvop"
	"github.com/holdfastdb/holdfast/kv/kvpb"
)

// commands holds what the commands share.
type commands struct {
	connect.Options
	streams *style.Streams
	format  *style.Format
	filter  filter
}

// filter selects the leases that meet all of its conditions.
type filter struct {
	ids      map[uint64]bool
	user     string
	ttlAbove time.Duration
}

func (f *filter) selectsAll() bool { return len(f.ids) == 0 && f.user == "" && f.ttlAbove == 0 }

func (f *filter) excludes(l *kvpb.LeaseInfo) bool {
	return len(f.ids) > 0 && !f.ids[l.Id] || f.user != "" && l.User != f.user || milliseconds(l.TtlMs) <= f.ttlAbove
}

func milliseconds(n uint64) time.Duration { return time.Duration(n) * time.Millisecond }

// Command returns `lease` with its subcommands. endpoints is the default of --endpoints.
func Command(streams *style.Streams, format *style.Format, endpoints []string) *cobra.Command {
	s := &commands{streams: streams, format: format}
	c := &cobra.Command{
		Use:   "lease",
		Short: "List and revoke leases",
		Long: "List and revoke the leases that keep keys and locks alive. In a secure cluster the commands require the\n" +
			"certificate of an operator." + keyops.WithoutKeyspaces,
		RunE: func(c *cobra.Command, _ []string) error { return c.Help() },
	}
	for _, sub := range []*cobra.Command{s.list(), s.revoke()} {
		sub.Flags().StringVar(&s.filter.user, "user", "", "only the leases of this user")
		sub.Flags().DurationVar(&s.filter.ttlAbove, "ttl-above", 0, "only leases whose TTL is longer than this")
		config.Argument(sub.Flags(), "user", "ttl-above")
		s.AddFlags(sub, endpoints, 10*time.Second, connect.StallTimeoutHelp)
		c.AddCommand(sub)
	}
	return c
}

// each calls page with the selected leases of all partitions.
func (s *commands) each(ctx context.Context, page func(c *cluster, partition uint64, leases []*kvpb.LeaseInfo) error) error {
	if s.filter.ttlAbove < 0 {
		return exit.Usagef("example: --ttl-above 24h", "--ttl-above must not be negative")
	}
	return s.WithCluster(ctx, listing, func(connected *connect.Cluster) error {
		c := &cluster{connected}
		for _, partition := range c.Partitions() {
			err := c.list(ctx, partition, func(leases []*kvpb.LeaseInfo) error {
				return page(c, partition, slices.DeleteFunc(leases, s.filter.excludes))
			})
			if err != nil {
				return err
			}
		}
		return nil
	})
}

// leaseJSON is a lease in the output of `lease list -o json`.
type leaseJSON struct {
	ID          string     `json:"id"`
	Partition   uint64     `json:"partition"`
	TTLMs       uint64     `json:"ttl_ms"`
	RemainingMs uint64     `json:"remaining_ms"`
	User        string     `json:"user,omitempty"`
	Key         style.Blob `json:"key,omitempty"`
}

func formatID(id uint64) string { return fmt.Sprintf("%016x", id) }

func (s *commands) list() *cobra.Command {
	return &cobra.Command{
		Use:   "list",
		Short: "List leases",
		Long: "List leases with their TTL, their user and their first key. A lease has one line for each partition in which it is\n" +
			"used. With -o raw only the ids are printed." + keyops.WithoutKeyspaces,
		Example: "  holdfast lease list\n  holdfast lease list --user app1 --ttl-above 24h",
		Args:    exit.Args(0, 0),
		RunE: func(c *cobra.Command, _ []string) error {
			all := []leaseJSON{}
			err := s.each(c.Context(), func(_ *cluster, partition uint64, leases []*kvpb.LeaseInfo) error {
				for _, l := range leases {
					all = append(all, leaseJSON{formatID(l.Id), partition, l.TtlMs, l.RemainingMs, l.User, l.Key})
				}
				return nil
			})
			if err != nil {
				return err
			}
			return s.print(all)
		},
	}
}

func (s *commands) print(all []leaseJSON) error {
	switch {
	case *s.format == style.JSON:
		return style.PrintJSON(s.streams.Out, map[string]any{"leases": all})
	case *s.format == style.Raw:
		for _, l := range all {
			s.streams.Data("%s", l.ID)
		}
	case len(all) == 0:
		s.streams.Talk("No leases found. Those of keyspaces are separate: see `holdfast keyspace list`.")
	default:
		return style.Table(s.streams.Out, "ID\tPARTITION\tTTL\tREMAINING\tUSER\tFIRST KEY", func(row func(cells ...any)) {
			for _, l := range all {
				row(l.ID, style.NonZero(l.Partition), milliseconds(l.TTLMs), milliseconds(l.RemainingMs).Round(time.Second),
					style.Line([]byte(l.User)), style.Line(l.Key))
			}
		})
	}
	return nil
}

func (s *commands) revoke() *cobra.Command {
	var all bool
	c := &cobra.Command{
		Use:   "revoke [ID...]",
		Short: "Revoke leases, and delete their keys",
		Long: "Revoke leases by their ids, their user or their TTL. Their keys are deleted, and the locks that they hold pass to the\n" +
			"next waiters at once, possibly before the holders have noticed. `lease list` with the same flags shows what is revoked.\n" +
			"The command exits with 3 if an id names no lease, after revoking the others." + keyops.WithoutKeyspaces,
		Example: "  holdfast lease revoke 9f3c51d2a07be864\n  holdfast lease revoke --user app1",
	}
	c.Flags().BoolVar(&all, "all", false, "revoke all leases")
	config.Argument(c.Flags(), "all")
	c.RunE = func(c *cobra.Command, args []string) (err error) {
		if s.filter.ids, err = parseIDs(args); err != nil {
			return err
		}
		if all != s.filter.selectsAll() {
			return exit.Usagef("example: holdfast lease revoke --user app1", "select the leases by ids, --user or --ttl-above, or else use --all")
		}
		revoked := map[uint64]bool{}
		err = s.each(c.Context(), func(cl *cluster, partition uint64, leases []*kvpb.LeaseInfo) error {
			for _, l := range leases {
				revoked[l.Id] = true
			}
			return cl.revoke(c.Context(), partition, leases)
		})
		if err != nil {
			if len(revoked) > 0 && exit.Code(err) == exit.NotApplied {
				return exit.With(exit.Unknown, fmt.Errorf("only some of the leases were revoked: %w", errors.Unwrap(err)), "repeat the command, which is safe")
			}
			return err
		}
		return s.report(revoked)
	}
	return c
}

// report prints the number of revoked leases, and fails if an id was not found.
func (s *commands) report(revoked map[uint64]bool) error {
	n := len(revoked)
	if err := s.streams.Result(*s.format, "Revoked "+plural.Of(n, "lease")+".", n, map[string]int{"revoked": n}); err != nil {
		return err
	}
	var missing []string
	for _, id := range slices.Sorted(maps.Keys(s.filter.ids)) {
		if !revoked[id] {
			missing = append(missing, formatID(id))
		}
	}
	if len(missing) > 0 {
		return exit.With(exit.NotFound, fmt.Errorf("no lease found for %s", strings.Join(missing, ", ")), "`holdfast lease list` shows the leases")
	}
	return nil
}

func parseIDs(args []string) (map[uint64]bool, error) {
	ids := map[uint64]bool{}
	for _, arg := range args {
		id, err := strconv.ParseUint(strings.TrimPrefix(arg, "0x"), 16, 64)
		if err != nil || id < kvop.LeaseBit {
			return nil, exit.Usagef("`holdfast lease list` shows the ids", "%.40q is not the id of a lease, which has 16 hexadecimal digits", arg)
		}
		ids[id] = true
	}
	return ids, nil
}
