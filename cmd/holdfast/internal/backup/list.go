package backup

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"maps"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/exit"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/style"
	"github.com/holdfastdb/holdfast/internal/plural"
	"github.com/holdfastdb/holdfast/kv/backup"
)

func (s *commands) listCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "list DIR|FILE|-",
		Short: "List the backups in a directory",
		Long: "List the backups in a directory, grouped by cluster, oldest first. KEYS counts the keys in a backup; in an\n" +
			"incremental backup these are the keys written since the previous backup. `holdfast check backup` also verifies the\n" +
			"contents.",
		Example: "  holdfast backup list /var/backups/holdfast",
		Args:    exit.Args(1, 1),
		RunE:    func(c *cobra.Command, args []string) error { return s.list(c.Context(), args[0]) },
	}
}

// listed is a backup in the output of `backup list`.
type listed struct {
	written
	// Error is why it cannot be restored.
	Error string `json:"error,omitempty"`
}

// backupsAt returns the backups in a directory, a file or a stream. whole is set for a directory.
func (s *commands) backupsAt(ctx context.Context, place string) (d *backup.Directory, whole bool, err error) {
	var f *backup.File
	if isStream(place) {
		f, err = s.scanStream(ctx, place, io.Discard)
	} else if info, failed := os.Stat(place); failed == nil && !info.IsDir() {
		f, err = backup.Inspect(files, place)
	} else {
		d, err = backup.ReadDirectory(files, place)
		return d, true, err
	}
	if err != nil {
		return nil, false, fmt.Errorf("cannot list %s: %w", displayName(place), err)
	}
	return &backup.Directory{Path: f.Path, Files: []*backup.File{f}}, false, nil
}

func (s *commands) list(ctx context.Context, dir string) error {
	d, whole, err := s.backupsAt(ctx, dir)
	if err != nil {
		return err
	}
	all, series := []listed{}, d.Series()
	for _, f := range slices.Concat(series...) {
		x := listed{written: writtenAs(&result{f.Header, f.Totals}, f.Name())}
		if _, err := d.Chain(f); err != nil && whole {
			x.Error = err.Error()
		}
		all = append(all, x)
	}
	for _, path := range slices.Sorted(maps.Keys(d.Bad)) {
		all = append(all, listed{written: written{File: path}, Error: d.Bad[path].Error()})
	}
	if *s.format == style.JSON {
		return style.PrintJSON(s.streams.Out, all)
	}
	if len(all) == 0 {
		s.streams.Talk("%s has no backups", dir)
		return nil
	}
	if len(series) > 1 {
		s.streams.Talk("%s has backups of %d different clusters: a restore needs --from-cluster or --at", dir, len(series))
	}
	return style.Table(s.streams.Out, "NAME\tTIME\tKIND\tKEYS\tDELETED\tSIZE\tCLUSTER\tID\tNOTE", func(row func(cells ...any)) {
		for _, x := range all {
			if x.ID == 0 {
				row(x.File, "", "", "", "", "", "", "", x.Error)
				continue
			}
			row(x.File, x.Time.Format(time.RFC3339), x.kind(), style.Count(int64(x.Keys)), style.Count(int64(x.Deleted)), style.Size(x.Bytes),
				x.Cluster, x.ClusterID, cmp.Or(x.Error, x.lacking()))
		}
	})
}

func (w *written) kind() string {
	if w.Full {
		return "full"
	}
	return "incremental"
}

// lacking describes what the backup does not record. It returns "" if nothing is missing.
func (w *written) lacking() string {
	if len(w.Lacks) == 0 {
		return ""
	}
	return "without " + strings.Join(w.Lacks, " and ")
}

// describeSeries names a cluster and sums up its backups.
func describeSeries(s backup.Series) string {
	f, full := s.Newest(), ""
	for _, x := range s {
		if x.Header.Full() {
			full = "; the last full backup has " + style.CountOf(x.Totals.Keys, "key")
		}
	}
	return fmt.Sprintf("%s: %s, the newest is %s%s", clusterLabel(f.Header), plural.Of(len(s), "backup"), f.Name(), full)
}

func clusterLabel(h *backup.Header) string {
	return fmt.Sprintf("cluster %q with ID %s", h.ClusterName, h.ClusterID())
}

// text summarizes a backup.
func (w *written) text() string {
	at, size := w.Time.Format(time.RFC3339), style.Size(w.Bytes)
	if w.Full {
		return fmt.Sprintf("full backup of %s: %s, %s", at, style.CountOf(w.Keys, "key"), size)
	}
	return fmt.Sprintf("incremental backup of %s: %s written, %s deleted, %s", at, style.CountOf(w.Keys, "key"), style.Count(int64(w.Deleted)), size)
}
