package backup

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/exit"
	"github.com/holdfastdb/holdfast/kv/backup"
	"github.com/holdfastdb/holdfast/kv/env"
)

// source is the backup that a restore reads.
type source struct {
	fs env.FS
	// dir is the directory of the backup. chain is the backup together with the backups that it is
	// based on.
	dir   *backup.Directory
	chain []*backup.File
}

func (s *source) last() *backup.File { return s.chain[len(s.chain)-1] }

func (s *source) header() *backup.Header { return s.last().Header }

// close releases the copy of a stream.
func (s *source) close() {
	if copied, is := s.fs.(*spool); is {
		_ = copied.Close() // it was only read
	}
}

// entries returns all entries of the backup and, with deletions, those that its chain has deleted.
func (s *source) entries(ctx context.Context, deletions bool) iter.Seq2[backup.Entry, error] {
	return s.read(ctx, func(c *backup.Chain) iter.Seq2[backup.Entry, error] {
		c.Deletions = deletions
		return c.All()
	})
}

// removedSince returns the keys of an older chain that the backup's chain does not mention.
func (s *source) removedSince(ctx context.Context, older []*backup.File) iter.Seq2[backup.Entry, error] {
	return s.read(ctx, func(c *backup.Chain) iter.Seq2[backup.Entry, error] {
		return func(yield func(backup.Entry, error) bool) {
			was, err := backup.Open(cancelableFS{s.fs, ctx}, older)
			if err != nil {
				yield(backup.Entry{}, err)
				return
			}
			defer was.Close()
			backup.Removed(was, c)(yield)
		}
	})
}

// read keeps the chain open while the entries that from returns are iterated.
func (s *source) read(ctx context.Context, from func(*backup.Chain) iter.Seq2[backup.Entry, error]) iter.Seq2[backup.Entry, error] {
	return func(yield func(backup.Entry, error) bool) {
		c, err := backup.Open(cancelableFS{s.fs, ctx}, s.chain)
		if err != nil {
			yield(backup.Entry{}, err)
			return
		}
		defer c.Close()
		from(c)(yield)
	}
}

// choice selects one of the backups in a directory.
type choice struct {
	// at is a name or a time, and cluster an ID or a name. Either may be empty.
	at, cluster string
	// origin, if not 0, is the backup from which the cluster to be updated was restored.
	origin backup.ID
}

// open returns the backup at a path.
func (s *commands) open(ctx context.Context, place string, c choice) (*source, error) {
	if info, err := os.Stat(place); err == nil && info.IsDir() && place != "-" {
		return openDirectory(place, c)
	}
	if c.at != "" || c.cluster != "" {
		return nil, exit.Usagef("leave them out, or name the directory", "--at and --from-cluster choose a backup in a directory")
	}
	open := openFile
	if isStream(place) {
		open = func(place string) (*source, error) { return s.openStream(ctx, place) }
	}
	from, err := open(place)
	if err != nil {
		err = fmt.Errorf("cannot restore %s: %w (nothing was written)", displayName(place), err)
	}
	if errors.Is(err, backup.ErrNotBackup) {
		err = exit.With(exit.Code(err), err, "`holdfast import` reads exports and CSV, and `holdfast import --keyspace NAME` a snapshot of etcd")
	}
	return from, err
}

func (s *commands) openStream(ctx context.Context, place string) (*source, error) {
	copied, err := newSpool()
	if err != nil {
		return nil, err
	}
	f, err := s.scanStream(ctx, place, copied)
	if err == nil && !f.Header.Full() {
		err = exit.With(exit.Failure, errors.New("it is an incremental backup, which needs the backups before it"),
			"put them into one directory, and restore that")
	}
	if err != nil {
		_ = copied.Close()
		return nil, err
	}
	return single(copied, f), nil
}

func single(fs env.FS, f *backup.File) *source {
	chain := []*backup.File{f}
	return &source{fs: fs, dir: &backup.Directory{Path: f.Path, Files: chain}, chain: chain}
}

func openFile(path string) (*source, error) {
	f, err := backup.Inspect(files, path)
	if err != nil {
		return nil, err
	}
	d, err := backup.ReadDirectory(files, filepath.Dir(path))
	if err != nil && f.Header.Full() {
		return single(files, f), nil // the other backups only make an update faster
	}
	if err != nil {
		return nil, err
	}
	chain, err := d.Chain(f)
	return &source{fs: files, dir: d, chain: chain}, err
}

func openDirectory(dir string, c choice) (*source, error) {
	d, err := backup.ReadDirectory(files, dir)
	if err != nil {
		return nil, err
	}
	f, err := c.pick(d)
	if err != nil {
		return nil, err
	}
	if c.at == "" && len(d.Bad) > 0 { // it may be the newest one
		bad := slices.Sorted(maps.Keys(d.Bad))[0]
		return nil, exit.With(exit.Failure, fmt.Errorf("%s: %w (nothing was written)", bad, d.Bad[bad]),
			"move it out of the directory, or choose another backup, such as the newest complete one: --at "+f.Name())
	}
	chain, err := d.Chain(f)
	return &source{fs: files, dir: d, chain: chain}, err
}

// pick returns the backup with a name, or else the newest one at a time. It does not guess between
// clusters: the newest backup may be of a new cluster that has no keys yet (BAK-7).
func (c choice) pick(d *backup.Directory) (*backup.File, error) {
	if len(d.Files) == 0 {
		for path, err := range d.Bad {
			return nil, fmt.Errorf("%s has no complete backup (%s: %w)", d.Path, path, err)
		}
		return nil, fmt.Errorf("%s has no backup", d.Path)
	}
	next := "`holdfast backup list " + d.Path + "` shows them"
	all := slices.DeleteFunc(d.Series(), func(s backup.Series) bool { return !c.allows(s.Newest().Header) })
	if len(all) == 0 {
		return nil, exit.Usagef(next, "%s has no backup of cluster %s", d.Path, c.cluster)
	}
	for _, f := range slices.Concat(all...) {
		if f.Name() == c.at || f.Name() == c.at+backup.Suffix {
			return f, nil
		}
	}
	if i := slices.IndexFunc(all, func(s backup.Series) bool { return s.Produced(c.origin) }); i >= 0 {
		all = all[i : i+1]
	}
	if c.at != "" {
		until, err := time.Parse(time.RFC3339, c.at)
		if err != nil {
			return nil, exit.Usagef(next, "%s has no backup %s, and that is not a time like 2006-01-02T15:04:05Z", d.Path, c.at)
		}
		if all = seriesUntil(all, until); len(all) == 0 {
			return nil, exit.Usagef(next, "%s has no backup from before %s", d.Path, c.at)
		}
	}
	if len(all) > 1 {
		return nil, severalClusters(d.Path, all)
	}
	return all[0].Newest(), nil
}

func (c choice) allows(h *backup.Header) bool {
	return c.cluster == "" || c.cluster == h.ClusterID().String() || c.cluster == h.ClusterName
}

// seriesUntil leaves out the backups after a time. A time without a fraction includes its whole
// second, since that is how `backup list` shows it.
func seriesUntil(all []backup.Series, until time.Time) (out []backup.Series) {
	if until.Nanosecond() == 0 {
		until = until.Add(time.Second - 1)
	}
	for _, s := range all {
		if s = slices.DeleteFunc(s, func(f *backup.File) bool { return f.Header.Time.After(until) }); len(s) > 0 {
			out = append(out, s)
		}
	}
	return out
}

func severalClusters(dir string, all []backup.Series) error {
	var text strings.Builder
	for _, s := range all {
		fmt.Fprintf(&text, "\n  %s", describeSeries(s))
	}
	return exit.Usagef("choose a cluster with --from-cluster ID, or a backup with --at NAME",
		"%s has backups of %d different clusters (nothing was written):%s", dir, len(all), text.String())
}
