package disk

import (
	"cmp"
	"errors"
	"io/fs"
	"maps"
	"os"
	"regexp"
	"slices"
	"strings"
	"time"
)

// maxPatterns bounds the names that a Disk tells apart, inside and outside its directory. The rest
// are counted as otherFiles.
const (
	maxPatterns = 200
	otherFiles  = "(other files)"
)

// Usage is what a Disk has seen and done since it was created.
type Usage struct {
	// Files are sorted by name, and Sites by their text.
	Files []FileUsage
	Sites []SiteUsage
	// ServingWrites counts the changes of files after Serving. A writable mapping counts as one.
	ServingWrites int64
	// FilesTorn counts the files that power losses left neither as they were synced nor as they
	// were written, and NamesUndone the changes of names that they undid.
	FilesTorn, NamesUndone int64
	// Unfollowed has the reason for each name that could not be followed (ROLLBACK-8).
	Unfollowed map[string]string
}

// FileUsage counts the calls on the files whose names differ only in their numbers.
type FileUsage struct {
	// Name is absolute if the files are outside the directory.
	Name          string
	Outside       bool
	Writes, Syncs int64
}

// SiteUsage counts the calls of a site, and the crashes at it.
type SiteUsage struct {
	Site
	Calls, Crashes int64
}

type usage struct {
	Usage
	inside, outside map[string]*FileUsage
	// lastLoss is the time of the last power loss.
	lastLoss time.Time
}

// Usage returns the counts so far.
func (d *Disk) Usage() Usage {
	d.mu.Lock()
	defer d.mu.Unlock()
	u := d.usage.Usage
	u.Unfollowed = maps.Clone(u.Unfollowed)
	for _, files := range []map[string]*FileUsage{d.usage.inside, d.usage.outside} {
		for _, name := range slices.Sorted(maps.Keys(files)) {
			u.Files = append(u.Files, *files[name])
		}
	}
	for _, s := range d.points.sites {
		u.Sites = append(u.Sites, SiteUsage{s.Site, s.calls, s.crashes})
	}
	slices.SortFunc(u.Sites, func(a, b SiteUsage) int { return cmp.Compare(a.String(), b.String()) })
	return u
}

// numbers matches a word of hexadecimal digits that has a decimal one, or else decimal digits.
var numbers = regexp.MustCompile(`\b[a-fA-F]*[0-9][0-9a-fA-F]*\b|[0-9]+`)

// pattern returns the name of a group of files.
func pattern(name string) string {
	return numbers.ReplaceAllLiteralString(strings.TrimSuffix(name, " (deleted)"), "#")
}

// of returns the counts of a file.
func (u *usage) of(name string, outside bool) *FileUsage {
	if u.inside == nil {
		u.inside, u.outside = map[string]*FileUsage{}, map[string]*FileUsage{}
	}
	files := u.inside
	if outside {
		files = u.outside
	} else {
		name = pattern(name)
	}
	if files[name] == nil && len(files) >= maxPatterns {
		name = otherFiles
	}
	if files[name] == nil {
		files[name] = &FileUsage{Name: name, Outside: outside}
	}
	return files[name]
}

// giveUp records that the file behind a link cannot be followed (ROLLBACK-8).
func (d *Disk) giveUp(link string, reason error) {
	if path, err := os.Readlink(link); err == nil {
		d.unfollowed(path, reason)
	}
}

func (d *Disk) unfollowed(path string, reason error) {
	if errors.Is(reason, fs.ErrNotExist) { // Then the call fails too.
		return
	}
	if d.usage.Unfollowed == nil {
		d.usage.Unfollowed = map[string]string{}
	}
	name, _ := d.relative(path)
	d.usage.Unfollowed[d.usage.of(name, false).Name] = reason.Error()
}
