package cli

import (
	"bufio"
	"context"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/config"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/exit"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/pairfile"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/store"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/style"
	"github.com/holdfastdb/holdfast/kv/client/core"
)

func (a *App) exportCommand() *cobra.Command {
	var prefix string
	c := &cobra.Command{
		Use:   "export",
		Short: "Write all keys as lines of JSON",
		Long: "Write a consistent snapshot of all keys, in order, as lines of JSON with key, value and version. A key that expires\n" +
			"also has ttl_ms, and leased if it belongs to a lease. Data that is not UTF-8 is written as {\"base64\":\"...\"}. The keys\n" +
			"of lock holders and waiters are left out. `holdfast import` reads the output.",
		Example: "  holdfast export > all.jsonl\n" +
			"  holdfast export --prefix user | jq -r .key",
		Args: exit.Args(0, 0),
	}
	f := addPatientFlags(c)
	c.Flags().StringVar(&prefix, "prefix", "", "only keys that begin with this")
	config.Argument(c.Flags(), "prefix")
	c.RunE = func(c *cobra.Command, _ []string) error {
		s, err := a.open(f)
		if err != nil {
			return err
		}
		defer s.Close()
		return a.export(c.Context(), s, prefix)
	}
	return c
}

func (a *App) export(ctx context.Context, s store.Store, prefix string) error {
	out := bufio.NewWriterSize(a.Streams.Out, 64<<10)
	keys, locks, ttlUnknown := 0, 0, false
	progress := a.counted("exported")
	defer progress.End()
	for p, err := range s.Sorted(ctx, []byte(prefix), false) {
		if err != nil {
			what := "export the keys"
			if keys > 0 {
				what = fmt.Sprintf("continue the export after %d keys", keys)
			}
			return store.Explain(err, what)
		}
		if core.IsLockKey(p.Key) {
			locks++
			continue
		}
		ttlUnknown = ttlUnknown || p.TTLUnknown
		line, err := style.Marshal(pairfile.Exported{Key: p.Key, Value: p.Value, Version: p.Version, TTLMS: p.TTL.Milliseconds(), Leased: p.Leased})
		if err == nil {
			_, err = out.Write(append(line, '\n'))
		}
		if err != nil {
			return err
		}
		keys++
		if !a.Streams.OutTerminal {
			progress.show(keys)
		}
	}
	progress.End()
	reportLockKeys(a.Streams, locks)
	if ttlUnknown {
		a.Streams.Talk("warning: some nodes are too old to report TTLs, so keys that expire may be exported as permanent; update all nodes and export again")
	}
	return out.Flush()
}

// counter shows the progress of a command that handles many keys, unless it ends soon.
type counter struct {
	*style.Live
	what  string
	began time.Time
}

func (a *App) counted(what string) *counter { return &counter{a.Streams.Live(), what, time.Now()} }

func (c *counter) show(keys int) {
	if keys%4096 != 0 {
		return
	}
	if took := time.Since(c.began); took > time.Second {
		c.Show("", fmt.Sprintf("%s %s keys, %s/s", c.what, style.Count(int64(keys)), style.Count(int64(float64(keys)/took.Seconds()))))
	}
}
