package disk

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/holdfastdb/holdfast/internal/crash"
)

// Filesystem is a model of what a power loss may leave. In all models, a sync of a directory makes
// the changes in it durable.
type Filesystem string

const (
	// Ext4 keeps all changes in order, as a journal does, and a sync of a file or directory also
	// makes its own name durable.
	Ext4 Filesystem = "ext4"
	// POSIX only keeps the changes of each name in order.
	POSIX Filesystem = "posix"
	// Untorn treats names as Ext4 does, but keeps all unsynced changes of the files or none. That
	// is kinder than Linux, and serves to look past a known problem with torn writes.
	Untorn Filesystem = "untorn"
)

// The beginnings of the texts of changes.
const (
	creation = "the creation of "
	removal  = "the removal of "
)

// isUndone ends the sentence about a change that has not survived.
const isUndone = " is undone"

// maxChanges is the length of a journal at which its older changes become durable.
const maxChanges = 2048

// journal has the changes of names that are not durable.
//
// A change is recorded before the kernel executes it, so it may fail, or the program may be killed
// first. Undoing a change therefore looks at the names, and does nothing if it has not happened.
type journal struct {
	posix   bool
	changes []*nameChange
	// dirs has the directories to which the changes refer.
	dirs map[fileID]*directory
	// scratch has a link to each file that has lost a name. links is the number of the last one.
	scratch string
	links   int
}

// directory is held open, so that it can be found after it was renamed.
type directory struct{ *os.File }

// entry is a name in a directory.
type entry struct {
	dir  *directory
	base string
}

func (e entry) path() string { return link(e.dir.File) + "/" + e.base }

func (e entry) lstat() fs.FileInfo {
	info, _ := os.Lstat(e.path())
	return info
}

// nameChange creates the name to, removes the name from, or does both.
type nameChange struct {
	from, to entry
	// needs has the names of the directories between which a rename moves a file.
	needs []entry
	// exchanged is the file that an exchange moves to the name to.
	exchanged *fileID
	// oldFile is a link to the file that has lost its name. For a directory, oldDir is set instead.
	oldFile string
	oldDir  *directory
	oldMode fs.FileMode
	// text describes the change, as in "the rename of a to b".
	text string
	at   time.Time
}

// directory returns the directory at a path.
func (j *journal) directory(path string) (*directory, error) {
	info, err := os.Stat(path)
	if err != nil {
		return nil, err
	}
	if j.dirs[idOf(info)] == nil {
		file, err := os.OpenFile(path, os.O_RDONLY|syscall.O_NONBLOCK, 0)
		if err != nil {
			return nil, err
		}
		j.dirs[idOf(info)] = &directory{file}
	}
	return j.dirs[idOf(info)], nil
}

func (j *journal) entry(path string) (entry, error) {
	dir, err := j.directory(filepath.Dir(path))
	return entry{dir, filepath.Base(path)}, err
}

// add records a change, and keeps whatever has the name loser, if that is set.
func (j *journal) add(c *nameChange, loser entry) (err error) {
	var info fs.FileInfo
	if loser.dir != nil {
		info = loser.lstat()
	}
	switch {
	case info == nil:
	case info.IsDir():
		c.oldMode = info.Mode()
		c.oldDir, err = j.directory(loser.path())
	default:
		j.links++
		c.oldFile = filepath.Join(j.scratch, strconv.Itoa(j.links))
		err = cmp.Or(os.MkdirAll(j.scratch, 0o700), os.Link(loser.path(), c.oldFile))
	}
	if err != nil {
		return err
	}
	c.at = time.Now()
	if j.changes = append(j.changes, c); len(j.changes) >= maxChanges {
		j.retire(func(i int) bool { return i < maxChanges/2 })
	}
	return nil
}

// touched returns the names on which each change depends. With Ext4 that is one name for all.
func (j *journal) touched() [][]entry {
	all := make([][]entry, len(j.changes))
	for i, c := range j.changes {
		all[i] = []entry{{}}
		if j.posix {
			all[i] = slices.DeleteFunc(append([]entry{c.from, c.to}, c.needs...), func(e entry) bool { return e.dir == nil })
		}
	}
	return all
}

// retire makes changes durable, together with those on which they depend.
func (j *journal) retire(covers func(i int) bool) {
	var rest []*nameChange
	for i, durable := range crash.Synced(j.touched(), covers) {
		if c := j.changes[i]; !durable {
			rest = append(rest, c)
		} else if c.oldFile != "" {
			_ = os.Remove(c.oldFile) // close removes what is left.
		}
	}
	j.changes = rest
	used := map[*directory]bool{}
	for _, c := range rest {
		used[c.from.dir], used[c.to.dir], used[c.oldDir] = true, true, true
		for _, e := range c.needs {
			used[e.dir] = true
		}
	}
	maps.DeleteFunc(j.dirs, func(_ fileID, d *directory) bool {
		if !used[d] {
			_ = d.Close()
		}
		return !used[d]
	})
}

// retireNames makes the changes of some names durable.
func (j *journal) retireNames(names ...entry) {
	j.retire(func(i int) bool {
		return slices.ContainsFunc(names, func(e entry) bool { return e.dir != nil && (j.changes[i].from == e || j.changes[i].to == e) })
	})
}

// synced takes note of the sync of a file or directory.
func (j *journal) synced(path string, id fileID) {
	if len(j.changes) == 0 {
		return
	}
	var own entry
	if parent, err := os.Stat(filepath.Dir(path)); err == nil && !j.posix {
		own = entry{j.dirs[idOf(parent)], filepath.Base(path)}
	}
	dir := j.dirs[id]
	covers := func(c *nameChange) bool {
		return own.dir != nil && c.to == own || dir != nil && (c.from.dir == dir || c.to.dir == dir)
	}
	if slices.ContainsFunc(j.changes, covers) {
		j.retire(func(i int) bool { return covers(j.changes[i]) })
	}
}

func (j *journal) close() {
	j.retire(func(int) bool { return true })
	_ = os.RemoveAll(j.scratch)
}

// lose undoes the changes that do not survive, newest first, and describes them. It also reports
// whether one of them was old.
func (j *journal) lose(style crash.Style, random crash.Random) (undone []string, old bool, err error) {
	style.Prefix = style.Partial && !j.posix
	for i, kept := range slices.Backward(crash.Names(style, random, j.touched())) {
		if kept {
			continue
		}
		c := j.changes[i]
		// With POSIX, the removal of the directory may have survived.
		happened, err := j.undo(c)
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return undone, old, fmt.Errorf("undoing %s: %w", c.text, err)
		}
		if happened && err == nil {
			undone = append(undone, c.text+isUndone)
			old = old || isOld(c.at)
		}
	}
	slices.Reverse(undone)
	return withoutTemporaryFiles(undone), old, nil
}

// withoutTemporaryFiles drops each creation that is directly followed by the removal of its name.
func withoutTemporaryFiles(undone []string) (rest []string) {
	for _, text := range undone {
		if last := len(rest) - 1; last >= 0 && strings.HasPrefix(text, removal) && rest[last] == creation+text[len(removal):] {
			rest = rest[:last]
		} else {
			rest = append(rest, text)
		}
	}
	return rest
}

// exchange swaps two names.
func (j *journal) exchange(a, b string) error {
	if err := os.MkdirAll(j.scratch, 0o700); err != nil {
		return err
	}
	aside := filepath.Join(j.scratch, "exchange")
	if err := os.Rename(b, aside); err != nil {
		return err
	}
	if err := os.Rename(a, b); err != nil {
		return err
	}
	return os.Rename(aside, a)
}

func (j *journal) undo(c *nameChange) (happened bool, err error) {
	switch {
	case c.from.dir == nil:
		return c.to.lstat() != nil, os.RemoveAll(c.to.path())
	case c.exchanged != nil:
		if info := c.to.lstat(); info == nil || idOf(info) != *c.exchanged {
			return false, nil
		}
		return true, j.exchange(c.from.path(), c.to.path())
	case c.from.lstat() != nil:
		return false, nil
	case c.to.dir == nil:
		return true, c.restore(c.from)
	}
	if err := os.Rename(c.to.path(), c.from.path()); err != nil {
		return true, err
	}
	return true, c.restore(c.to)
}

// restore gives a name back to the file or directory that has lost it.
func (c *nameChange) restore(name entry) error {
	if c.oldFile != "" {
		return os.Rename(c.oldFile, name.path())
	}
	if c.oldDir == nil {
		return nil
	}
	if err := os.Mkdir(name.path(), c.oldMode.Perm()); err != nil {
		return err
	}
	// The earlier changes in the directory are undone in the new one.
	file, err := os.Open(name.path())
	if err == nil {
		_ = c.oldDir.Close()
		c.oldDir.File = file
	}
	return err
}
