package disk

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/holdfastdb/holdfast/internal/crash"
)

// Loss describes a power loss, and the time since the previous one.
type Loss struct {
	// Writes and Syncs count the calls that changed and synced files of the directory. If Writes is
	// 0, the power loss tested nothing: the program may keep its data elsewhere.
	Writes, Syncs int64
	// Bytes is the number of bytes that the rollback changed, removed or put back.
	Bytes int64
	// Files are the files with such bytes, relative to the directory.
	Files []string
	// Undone has a sentence for each change of a name that was undone, and for each of Files.
	Undone []string
	// TookOld is set if Linux would usually have written back one of those changes by itself.
	TookOld bool
}

// FilesOf returns the paths that a sentence of Loss.Undone is about. A path with a space is split.
func FilesOf(undone string) []string {
	change, ofNames := strings.CutSuffix(undone, isUndone)
	if !ofNames {
		return strings.Fields(undone)[:1]
	}
	_, paths, _ := strings.Cut(change, " of ")
	return strings.Fields(paths)
}

// Emptied reports whether a sentence of Loss.Undone is about a file that has lost all its data.
func Emptied(undone string) bool { return strings.Contains(undone, "has 0 bytes instead") }

// The styles of power losses, for the contents of files and for their names.
var (
	dataStyles = []crash.Style{
		{},
		{Truncation: 1},
		{Truncation: 1, Growth: 1},
		{Prefix: true, Partial: true, Truncation: 1},
		// A torn record of the full length is the state that programs most often forget.
		{Prefix: true, Partial: true, Truncation: 1, Growth: 1},
		{Prefix: true, Partial: true, Growth: 1},
		{Keep: 0.5, Partial: true, Truncation: 0.5, Growth: 1},
		{Keep: 0.5, Partial: true, Sector: blockSize, Truncation: 0.5, Growth: 0.5},
		{Keep: 0.5, Sector: toEnd}, // Each file survives whole or not at all.
	}
	untornStyles = []crash.Style{{}, {}, {Keep: 1, Truncation: 1, Growth: 1}}
	nameStyles   = []crash.Style{{}, {Keep: 1}, {Keep: 0.5, Partial: true}}
)

// deck has the styles that are to come before any is repeated. A run has too few power losses at
// each site to leave it to chance whether it tries all of them.
type deck []crash.Style

func (d *deck) draw(styles []crash.Style, random *rand.Rand) crash.Style {
	if len(*d) == 0 {
		*d = slices.Clone(styles)
	}
	i := random.IntN(len(*d))
	style := (*d)[i]
	*d = slices.Delete(*d, i, i+1)
	return style
}

// styles chooses the styles of a power loss. The first one takes everything, since a run may have
// few, and that exposes a missing sync.
func (d *Disk) styles() (data, names crash.Style) {
	last := d.points.last
	inFirstStart := last.trigger != nil && last.trigger.aim == FirstStart
	first := d.usage.lastLoss.IsZero() && !inFirstStart
	if !inFirstStart {
		d.usage.lastLoss = time.Now()
	}
	if first || last.trigger != nil && last.trigger.aim == PowerLossAtFirstSync {
		return data, names
	}
	s := cmp.Or(last.site, &d.points.unseen)
	switch {
	case len(d.files.records) == 0:
	case d.options.Filesystem == Untorn:
		data = s.data.draw(untornStyles, d.random)
	default:
		data = s.data.draw(dataStyles, d.random)
	}
	if len(d.names.changes) > 0 {
		names = s.names.draw(nameStyles, d.random)
	}
	return data, names
}

// PowerLoss turns the directory into a state that a power loss may leave, which is durable from
// then on. No program may be running on the Disk.
func (d *Disk) PowerLoss() (Loss, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.writeBack(time.Now())
	return d.lose(d.styles())
}

func (d *Disk) lose(data, names crash.Style) (loss Loss, err error) {
	loss = d.seen
	defer d.reset()
	if d.options.PointsOnly {
		return loss, errors.New("disk: the syncs are not tracked")
	}
	if d.blind != nil {
		return loss, fmt.Errorf("disk: cannot tell what was synced in %s: %w", d.dir, d.blind)
	}
	if loss.Undone, loss.TookOld, err = d.names.lose(names, d.random); err != nil {
		return loss, fmt.Errorf("disk: %w", err)
	}
	d.usage.NamesUndone += int64(len(loss.Undone))
	err = filepath.WalkDir(d.dir, func(path string, entry fs.DirEntry, err error) error {
		switch {
		case len(d.files.records) == 0:
			return fs.SkipAll
		case errors.Is(err, fs.ErrNotExist):
			return nil
		case err != nil || !entry.Type().IsRegular():
			return err
		}
		done, old, err := d.rollBack(path, data)
		if name, _ := d.relative(path); done.bytes > 0 {
			loss.Bytes += done.bytes
			loss.TookOld = loss.TookOld || old
			loss.Files, loss.Undone = append(loss.Files, name), append(loss.Undone, name+" "+done.String())
			if done.torn {
				d.usage.FilesTorn++
			}
		}
		return err
	})
	if err != nil {
		return loss, fmt.Errorf("disk: rolling back: %w", err)
	}
	return loss, nil
}

// rollBack tears a file. It also reports whether the first unsynced change of that file was old.
func (d *Disk) rollBack(path string, style crash.Style) (done damage, old bool, err error) {
	info, err := os.Lstat(path)
	if err != nil {
		return done, false, err
	}
	rec := d.files.records[idOf(info)]
	if rec == nil {
		return done, false, nil
	}
	defer d.files.forget(idOf(info))
	if mode := info.Mode(); mode&0o600 != 0o600 {
		// The program may have made the file read-only after writing it.
		if err := rec.file.Chmod(mode | 0o600); err != nil {
			return done, false, err
		}
		defer func() { err = errors.Join(err, rec.file.Chmod(mode)) }()
	}
	file, err := os.OpenFile(path, os.O_RDWR, 0)
	if err != nil {
		return done, false, err
	}
	d.files.update(idOf(info), func(rec *record, _ int64) error {
		done, err = rec.undo.tear(sparseFile{file}, info.Size(), style, d.random)
		return nil
	})
	return done, isOld(rec.dirtied), errors.Join(err, file.Close())
}
