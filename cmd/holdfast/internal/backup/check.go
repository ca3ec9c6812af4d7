package backup

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/holdfastdb/holdfast/checker/verdict"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/exit"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/style"
	"github.com/holdfastdb/holdfast/internal/plural"
	"github.com/holdfastdb/holdfast/kv/backup"
)

// CheckCommand is `holdfast check backup`.
func CheckCommand(streams *style.Streams, format *style.Format) *cobra.Command {
	s := &commands{streams, format}
	return &cobra.Command{
		Use:   "backup DIR|FILE|-",
		Short: "Check backups for damage",
		Long: "Read a whole backup, or all backups in a directory, without changing anything. The command reports the location of\n" +
			"any damage, and what can still be restored.\n\n" +
			"Exit codes: 0 intact, 10 damaged or incomplete, 11 no backup found, 1 unreadable or not a backup.",
		Example: "  holdfast check backup /var/backups/holdfast",
		Args:    exit.Args(1, 1),
		RunE:    func(c *cobra.Command, args []string) error { return s.check(c.Context(), args[0]) },
	}
}

// inspection is what a check found.
type inspection struct {
	dir *backup.Directory
	// damage maps the path of each damaged file to the reason why it cannot be restored.
	damage map[string]error
	keys   uint64
	bytes  int64
	// partial is set for an incremental backup that was checked without the backups before it.
	partial bool
}

func (s *commands) check(ctx context.Context, place string) error {
	began := time.Now()
	found, err := exit.Interruptible(ctx, func() (*inspection, error) { return s.inspect(ctx, place) })
	if err != nil {
		return fmt.Errorf("cannot check %s: %w", displayName(place), err)
	}
	v := found.verdict()
	if *s.format == style.JSON {
		if err := v.Encode(s.streams.Out); err != nil {
			return err
		}
	} else {
		outcome := s.streams.OutPaint().Judged(v.Outcome == verdict.Pass, exit.Outcome(v.Outcome))
		s.streams.Data("%s: %s", outcome, found.summary())
		for _, reason := range v.Reasons {
			s.streams.Data("  %s", reason)
		}
	}
	found.notes(s.streams)
	s.streams.Talk("checked in %s", style.Duration(time.Since(began)))
	return exit.Ended(v.Outcome)
}

func (s *commands) inspect(ctx context.Context, place string) (*inspection, error) {
	if isStream(place) {
		return s.inspectStream(ctx, place)
	}
	info, err := os.Stat(place)
	if err != nil {
		return nil, err
	}
	if info.IsDir() {
		return inspectDirectory(place)
	}
	return inspectFile(place)
}

// inspectStream checks the backup in a stream, but not the backups that it may be based on.
func (s *commands) inspectStream(ctx context.Context, place string) (*inspection, error) {
	d := &backup.Directory{Path: displayName(place)}
	f, err := s.scanStream(ctx, place, io.Discard)
	if _, damaged := errors.AsType[*backup.DamageError](err); damaged {
		return &inspection{dir: d, damage: map[string]error{d.Path: err}}, nil
	}
	if err != nil {
		return nil, err
	}
	d.Files = []*backup.File{f}
	return &inspection{dir: d, keys: f.Totals.Keys, bytes: f.Size, partial: !f.Header.Full()}, nil
}

// inspectFile checks one file and, if it is an incremental backup, the backups that it is based on.
func inspectFile(path string) (*inspection, error) {
	f, err := backup.Inspect(files, path)
	if _, damaged := errors.AsType[*backup.DamageError](err); damaged {
		if exact := backup.Verify(files, path); exact != nil {
			err = exact // it names the first damage
		}
		return &inspection{dir: &backup.Directory{Path: path}, damage: map[string]error{path: err}}, nil
	}
	if err != nil {
		return nil, err
	}
	d := &backup.Directory{Path: path, Files: []*backup.File{f}}
	if !f.Header.Full() {
		if d, err = backup.ReadDirectory(files, filepath.Dir(path)); err != nil {
			return nil, err
		}
		chain, err := d.Chain(f)
		if err != nil {
			return &inspection{dir: &backup.Directory{Path: path, Files: []*backup.File{f}}, damage: map[string]error{path: err}}, nil
		}
		d = &backup.Directory{Path: path, Files: chain}
	}
	return inspectAll(d)
}

func inspectDirectory(path string) (*inspection, error) {
	d, err := backup.ReadDirectory(files, path)
	if err != nil {
		return nil, err
	}
	return inspectAll(d)
}

// inspectAll reads all files.
func inspectAll(d *backup.Directory) (*inspection, error) {
	found := &inspection{dir: d, damage: map[string]error{}}
	for path := range d.Bad {
		found.damage[path] = backup.Verify(files, path)
		if found.damage[path] == nil { // it was completed meanwhile
			delete(found.damage, path)
		}
	}
	for _, f := range d.Files {
		found.keys += f.Totals.Keys
		found.bytes += f.Size
		err := backup.Verify(files, f.Path)
		if _, damaged := errors.AsType[*backup.DamageError](err); err != nil && !damaged {
			return nil, err
		}
		if err == nil {
			_, err = found.restorable(f)
		}
		if err != nil {
			found.damage[f.Path] = err
		}
	}
	return found, nil
}

// restorable returns the chain of a backup, or why it cannot be restored. The files before it have
// been read.
func (x *inspection) restorable(f *backup.File) ([]*backup.File, error) {
	chain, err := x.dir.Chain(f)
	if err != nil {
		return nil, err
	}
	for _, c := range chain {
		if err := x.damage[c.Path]; err != nil {
			return nil, fmt.Errorf("it is based on %s, which is damaged", c.Name())
		}
	}
	return chain, nil
}

func (x *inspection) summary() string {
	return fmt.Sprintf("%s: %s, %s, %s", x.dir.Path, plural.Of(len(x.dir.Files), "backup"),
		style.CountOf(x.keys, "key"), style.Size(x.bytes))
}

// notes lists findings that are not damage, but that matter for a restore.
func (x *inspection) notes(streams *style.Streams) {
	if x.partial {
		streams.Talk("this is an incremental backup: a restore also needs the backups before it, which were not checked")
	}
	all := x.dir.Series()
	for _, s := range all {
		if len(all) > 1 {
			streams.Talk("%s", describeSeries(s))
		}
		f := s.Newest()
		if w := (written{Lacks: f.Header.Lacks()}); len(w.Lacks) > 0 {
			streams.Talk("warning: %s is a backup %s", f.Name(), w.lacking())
		}
		if f.Header.PredatesKeyspaces {
			streams.Talk("its format cannot have the keyspaces of etcd's API: if the cluster has any, make a new backup with this program")
		}
	}
}

// verdict reports the damaged backups, oldest first, and what can still be restored.
func (x *inspection) verdict() verdict.Verdict {
	v := verdict.Verdict{Outcome: verdict.Pass}
	v.Evidence.Add("backups", int64(len(x.dir.Files)))
	v.Evidence.Add("keys", int64(x.keys))
	for _, f := range x.dir.Files {
		if f.Header.PredatesKeyspaces {
			v.Evidence.Add("backups-predating-keyspaces", 1)
		}
	}
	if len(x.damage) == 0 {
		if len(x.dir.Files) == 0 {
			v.Outcome, v.Reasons = verdict.Vacuous, []string{"there is no backup"}
		}
		return v
	}
	v.Outcome = verdict.Violated
	for _, path := range slices.Sorted(maps.Keys(x.damage)) {
		v.Violations = append(v.Violations, *verdict.Violationf("backup-intact", "file", "%s: %v", path, x.damage[path]))
	}
	for i := range v.Violations {
		v.Reasons = append(v.Reasons, v.Violations[i].String())
	}
	all := x.dir.Series()
	if len(all) <= 1 {
		v.Reasons = append(v.Reasons, x.usable(x.dir.Files))
		return v
	}
	for _, s := range all {
		v.Reasons = append(v.Reasons, clusterLabel(s.Newest().Header)+": "+x.usable(s))
	}
	return v
}

// usable says which backups of one cluster can still be restored.
func (x *inspection) usable(backups []*backup.File) string {
	var good []string
	for _, f := range backups {
		if x.damage[f.Path] == nil {
			good = append(good, f.Name())
		}
	}
	switch len(good) {
	case 0:
		return "nothing can be restored"
	case 1:
		return "can be restored: " + good[0]
	}
	return fmt.Sprintf("can be restored: %d backups, the newest is %s", len(good), good[len(good)-1])
}
