package dump

import (
	"bufio"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/config"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/connect"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/exit"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/outcome"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/pairfile"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/style"
	"github.com/holdfastdb/holdfast/kv/client"
	"github.com/holdfastdb/holdfast/kv/client/core"
)

func (s *commands) exportCommand() *cobra.Command {
	var prefix string
	var one keyspaceExport
	c := &cobra.Command{
		Use:   "export",
		Short: "Write all keys as JSON Lines, or a keyspace as a snapshot of etcd",
		Long: "Write a consistent snapshot of all keys, in order, as JSON Lines with key, value and version. A key that expires\n" +
			"also has ttl_ms, and leased if it belongs to a lease. Data that is not UTF-8 is written as {\"base64\":\"...\"}. The keys\n" +
			"of lock holders and waiters are left out, and so are the keyspaces of etcd's API. `holdfast import` reads the output.\n\n" +
			"With --keyspace, write that keyspace as a file for `etcdutl snapshot restore`, with its revisions and leases. The file\n" +
			"is built in TMPDIR. See docs/etcd/go-back.md.",
		Example: "  holdfast export > all.jsonl\n" +
			"  holdfast export --prefix user | jq -r .key\n" +
			"  holdfast export --keyspace k8s --from-backup /var/backups/holdfast > k8s.db",
		Args: exit.Args(0, 0),
	}
	conn := s.addConnectionFlags(c)
	c.Flags().StringVar(&prefix, "prefix", "", "export only keys with this prefix")
	config.Argument(c.Flags(), "prefix")
	one.addFlags(c.Flags())
	c.RunE = func(c *cobra.Command, _ []string) error {
		if err := one.checkFlags(c.Flags()); err != nil {
			return err
		}
		if one.name != "" {
			return s.exportKeyspace(c.Context(), conn, &one)
		}
		return conn.WithClient(c.Context(), func(cl *client.Client) error { return s.export(c.Context(), cl, conn, prefix) })
	}
	return c
}

func (s *commands) export(ctx context.Context, cl *client.Client, conn *connect.Options, prefix string) error {
	snapshot, err := cl.Snapshot(ctx)
	if err != nil {
		return conn.Explain(err, "export the keys")
	}
	defer snapshot.Close()
	out := bufio.NewWriterSize(s.streams.Out, 64<<10)
	keys, locks, ttlUnknown := 0, 0, false
	progress := s.counted("exported")
	defer progress.End()
	for p, err := range snapshot.Scan(ctx, []byte(prefix), false) {
		if err != nil {
			what := "export the keys"
			if keys > 0 {
				what = fmt.Sprintf("continue the export after %d keys", keys)
			}
			return outcome.Explain(outcome.ClassifyRead(err, conn.Timeout), what)
		}
		if core.IsLeaseRecord(p.Key) {
			continue
		}
		if core.IsLockKey(p.Key) {
			locks++
			continue
		}
		ttlUnknown = ttlUnknown || !snapshot.HasTTLs()
		line, err := style.Marshal(pairfile.Exported{Key: p.Key, Value: p.Value, Version: p.Version, TTLMS: p.TTL.Milliseconds(), Leased: p.Leased})
		if err == nil {
			_, err = out.Write(append(line, '\n'))
		}
		if err != nil {
			return err
		}
		keys++
		if !s.streams.OutTerminal {
			progress.show(keys)
		}
	}
	progress.End()
	reportLockKeys(s.streams, locks)
	if slices.ContainsFunc(snapshot.Parts(), func(p client.SnapshotPart) bool { return p.HasKeyspaces }) {
		s.streams.Talk("warning: the export leaves out the cluster's keyspaces of etcd's API; `holdfast backup create` includes them, and --keyspace exports one")
	}
	if ttlUnknown {
		s.streams.Talk("warning: some nodes are too old to report TTLs, so keys that expire may be exported as permanent; update all nodes and export again")
	}
	return out.Flush()
}

// counter shows the progress of a command that handles many keys, once it has run for a second.
type counter struct {
	*style.Live
	what  string
	began time.Time
}

func (s *commands) counted(what string) *counter { return &counter{s.streams.Live(), what, time.Now()} }

func (c *counter) show(keys int) {
	if keys%4096 != 0 {
		return
	}
	if took := time.Since(c.began); took > time.Second {
		c.Show("", fmt.Sprintf("%s %s keys, %s/s", c.what, style.Count(int64(keys)), style.Count(int64(float64(keys)/took.Seconds()))))
	}
}
