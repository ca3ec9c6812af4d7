package keyspaces

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/cluster"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/config"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/exit"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/style"
	"github.com/holdfastdb/holdfast/kv/client"
	"github.com/holdfastdb/holdfast/kv/client/core"
	"github.com/holdfastdb/holdfast/kv/etcd"
	"github.com/holdfastdb/holdfast/kv/etcdpb"
	"github.com/holdfastdb/holdfast/kv/feature"
	"github.com/holdfastdb/holdfast/kv/keyspace"
	"github.com/holdfastdb/holdfast/kv/kvpb"
)

const (
	off = "off"
	// minQuota catches a forgotten unit, which would stop all writes.
	minQuota = 1 << 10
)

func (s *commands) setCommand() *cobra.Command {
	var quota, history, auth string
	c := &cobra.Command{
		Use:   "set NAME",
		Short: "Set the quota of a keyspace, how long it keeps its history, or who may use it",
		Long: "Set the quota of a keyspace, or how long it keeps its history. Both are off by default, and a setting that is not\n" +
			"given stays as it is. The quota bounds SIZE and HISTORY of `holdfast keyspace list` together. Near its quota, a\n" +
			"keyspace compacts its history, whatever --history says. At the quota, it rejects puts and new leases until there is\n" +
			"room again. Unless both settings are on, it compacts a history of more than 1 GiB.\n\n" +
			"With --auth certificate, the default, every certificate of the CA in --etcd-tls-dir may use all keys. With --auth users,\n" +
			"its common name or a password names a user, who needs a grant from `holdfast access user --keyspace`.",
		Example: "  holdfast keyspace set pg --quota 8GiB --history 1h\n  holdfast keyspace set pg --quota off\n  holdfast keyspace set pg --auth users",
		Args:    exit.Args(1, 1),
		RunE: func(c *cobra.Command, args []string) error {
			if err := keyspace.CheckName(args[0]); err != nil {
				return exit.Usagef(listHint, "%w", err)
			}
			command := &etcdpb.Command{}
			if c.Flags().Changed("quota") {
				size, err := parseQuota(quota)
				if err != nil {
					return err
				}
				command.Quota = &size
			}
			if c.Flags().Changed("history") {
				ms, err := parseRetention(history)
				if err != nil {
					return err
				}
				command.RetentionMs = &ms
			}
			limits := command.Quota != nil || command.RetentionMs != nil
			switch setsAuth := c.Flags().Changed("auth"); {
			case setsAuth && limits: // They are stored apart, so only one of them might be changed.
				return exit.Usagef("use two commands", "--auth cannot be combined with --quota or --history")
			case setsAuth:
				return s.setAuth(c.Context(), args[0], auth)
			case !limits:
				return exit.Usagef("add --quota, --history or --auth", "there is nothing to set")
			}
			return s.set(c.Context(), args[0], command)
		},
	}
	c.Flags().StringVar(&quota, "quota", "", "the `size` of the keys, values and history at which puts are rejected, or off")
	c.Flags().StringVar(&history, "history", "", "the `duration` after which old revisions are compacted, or off")
	c.Flags().StringVar(&auth, "auth", "", "the `mode` in which clients are admitted: certificate or users")
	config.Argument(c.Flags(), "auth")
	config.Argument(c.Flags(), "quota")
	config.Argument(c.Flags(), "history")
	return c
}

func (s *commands) setAuth(ctx context.Context, name, mode string) error {
	required := mode == "users"
	if !required && mode != "certificate" {
		return exit.Usagef("use certificate or users", "invalid --auth %.40q", mode)
	}
	access, err := cluster.OpenKeyspaceAccess(ctx, s.streams, s.Options, name)
	if err != nil {
		return err
	}
	if err := access.RequireUsers(ctx, required); err != nil {
		return err
	}
	switch {
	case required && len(access.List.UsersOf(name)) == 0:
		s.streams.Talk("warning: keyspace %s has no users yet: check its name, and add them with `holdfast access user --keyspace`", name)
	case !required && !access.OwnCA:
		s.streams.Talk("warning: no node that responds has --etcd-tls-dir for keyspace %s, so the grants of the cluster still apply", name)
	}
	return s.streams.Result(*s.format, fmt.Sprintf("Keyspace %s: auth %s.", name, mode), name, map[string]any{"name": name, "auth": mode})
}

func parseQuota(text string) (int64, error) {
	if text == off {
		return 0, nil
	}
	size, err := style.ParseSize(text)
	if err != nil || size != 0 && size < minQuota {
		return 0, exit.Usagef("use a size such as 8GiB, or off", "--quota %.40q is not a size of at least 1KiB", text)
	}
	return size, nil
}

func parseRetention(text string) (ms int64, err error) {
	if text == off {
		return 0, nil
	}
	d, err := time.ParseDuration(text)
	if err != nil || d != 0 && (d < time.Second || d > keyspace.MaxRetention) {
		return 0, exit.Usagef("use a duration such as 30m or 72h, or off", "--history %.40q is not a duration between a second and 10 years", text)
	}
	return d.Milliseconds(), nil
}

// formatQuota and formatRetention return "" for a setting that is off.
func formatQuota(quota int64) string {
	if quota == 0 {
		return ""
	}
	return style.Size(quota)
}

func formatRetention(ms int64) string {
	if ms == 0 {
		return ""
	}
	return (time.Duration(ms) * time.Millisecond).String()
}

func (s *commands) set(ctx context.Context, name string, command *etcdpb.Command) error {
	before, err := s.list(ctx, name)
	if err != nil {
		return err
	}
	var k *etcdpb.Summary
	err = s.WithClient(ctx, func(cl *client.Client) error {
		if err := s.sendSettings(ctx, cl, name, command); err != nil {
			return err
		}
		reply, err := etcd.Send(ctx, cl, name, &etcdpb.Query{Summary: true})
		if err != nil || len(reply.Summaries) != 1 {
			return exit.With(exit.Unknown, errors.New("the settings were changed, but could not be read back"), listHint)
		}
		k = reply.Summaries[0]
		return nil
	})
	if err != nil {
		return err
	}
	if len(before) == 0 {
		s.streams.Talk("Keyspace %s has not been served or written to yet. Check its name with `holdfast keyspace list`.", name)
	}
	if k.Full && k.Bytes >= k.Quota {
		s.streams.Talk("Keyspace %s already has %s of keys and values, so it now rejects puts and new leases.", name, style.Size(k.Bytes))
	}
	text := fmt.Sprintf("Keyspace %s: quota %s, history %s.", name, cmp.Or(formatQuota(k.Quota), off), cmp.Or(formatRetention(k.RetentionMs), off))
	return s.streams.Result(*s.format, text, name, map[string]any{"name": name, "quota": k.Quota, "retention_ms": k.RetentionMs, "full": k.Full})
}

func (s *commands) sendSettings(ctx context.Context, cl *client.Client, name string, command *etcdpb.Command) error {
	reply, err := etcd.Send(ctx, cl, name, command)
	rejected, is := errors.AsType[*core.Error](err)
	tooLow := is && rejected.Rejection == kvpb.Reason_FEATURE_LEVEL_TOO_LOW && !errors.Is(err, client.ErrOutcomeUnknown)
	// A leader that runs an older program takes the command for an empty one.
	if tooLow || reply.GetFailure() == etcdpb.Failure_MALFORMED || reply.GetFailure() == etcdpb.Failure_LOADING {
		return exit.With(exit.Denied, fmt.Errorf("a quota or a retention time needs feature level %d (nothing was changed)", feature.LevelQuotas),
			"upgrade all nodes, and run `holdfast cluster upgrade`")
	}
	if err != nil {
		err = s.ExplainWrite(err, "set keyspace "+name)
		if e, is := errors.AsType[*exit.Error](err); is && e.Code == exit.Unknown {
			e.Next = "repeat the command"
		}
		return err
	}
	_, err = checkReply(reply)
	return err
}
