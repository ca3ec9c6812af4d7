//go:build amd64 || arm64

package disk

import (
	"cmp"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/holdfastdb/holdfast/attack/sandbox"
)

// place is a name that a call mentions.
type place struct {
	// path has no symbolic links before its last element, and name is the path below the directory.
	path, name string
	inside     bool
	// info is nil if the name does not exist.
	info fs.FileInfo
}

// locate looks up a name. If its directory does not exist, the call fails, and it is not inside.
func (r *request) locate(name pathArgument) (p place, err error) {
	path, err := r.path(name)
	if err != nil {
		return p, err
	}
	dir, base := filepath.Split(strings.TrimRight(path, "/"))
	fd, err := unix.Open(dir, unix.O_PATH|unix.O_CLOEXEC, 0)
	if err != nil {
		return p, nil
	}
	defer unix.Close(fd)
	if dir, err = os.Readlink(ownLink(fd)); err != nil {
		return p, err
	}
	p.path = filepath.Join(dir, base)
	p.info, _ = os.Lstat(p.path)
	p.name, p.inside = r.disk.relative(p.path)
	p.inside = p.inside && p.name != "."
	return p, nil
}

func (r *request) open(name pathArgument, flags int64) error {
	if flags&unix.O_CREAT != 0 {
		if err := r.create("create", name); err != nil || flags&unix.O_EXCL != 0 {
			return err
		}
	}
	if flags&unix.O_TRUNC == 0 || r.action != sandbox.Continue {
		return nil
	}
	return r.truncatePath(name, 0)
}

func (r *request) create(call string, name pathArgument) error {
	p, err := r.locate(name)
	if p.inside && p.info == nil && r.beginChange(call, p.name, true) {
		to, err := r.disk.names.entry(p.path)
		r.record(&nameChange{to: to, text: creation + p.name}, entry{}, p, err)
	}
	return err
}

func (r *request) remove(name pathArgument, dir bool) error {
	p, err := r.locate(name)
	if p.inside && p.info != nil && p.info.IsDir() == dir && r.beginChange("remove", p.name, false) {
		from, err := r.disk.names.entry(p.path)
		r.record(&nameChange{from: from, text: removal + p.name}, from, p, err)
	}
	return err
}

func (r *request) rename(oldName, newName pathArgument, flags int64) error {
	source, sourceErr := r.locate(oldName)
	goal, goalErr := r.locate(newName)
	exchange := flags&unix.RENAME_EXCHANGE != 0
	switch {
	case sourceErr != nil || goalErr != nil:
		return cmp.Or(sourceErr, goalErr)
	case source.info == nil || goal.path == "" || !source.inside && !goal.inside:
		return nil
	case goal.info == nil && exchange, goal.info != nil && (flags&unix.RENAME_NOREPLACE != 0 || os.SameFile(source.info, goal.info)):
		return nil
	}
	own, j := source, &r.disk.names
	if !source.inside {
		own = goal
	}
	if !r.beginChange("rename", own.name, false) {
		return nil
	}
	from, fromErr := j.entry(source.path)
	to, toErr := j.entry(goal.path)
	if !source.inside || !goal.inside {
		j.retireNames(from, to) // Undoing the rename would change a name outside (ROLLBACK-5).
		return nil
	}
	c, loser := &nameChange{from: from, to: to, text: "the rename of " + source.name + " to " + goal.name}, to
	if exchange {
		c.exchanged, c.text, loser = new(idOf(source.info)), "the exchange of "+source.name+" and "+goal.name, entry{}
	}
	for _, dir := range []string{filepath.Dir(source.path), filepath.Dir(goal.path)} {
		// Otherwise the file could end up in a directory that does not survive.
		if from.dir != to.dir && dir != r.disk.dir {
			name, _ := j.entry(dir)
			c.needs = append(c.needs, name)
		}
	}
	r.record(c, loser, own, cmp.Or(fromErr, toErr))
	return nil
}

// record adds a change to the journal, unless there was an error. Without it, the earlier changes
// can no longer be undone.
func (r *request) record(c *nameChange, loser entry, p place, err error) {
	d := r.disk
	d.seen.Writes++
	if d.points.serving {
		d.usage.ServingWrites++
	}
	if err == nil {
		err = d.names.add(c, loser)
	}
	if err != nil {
		d.names.close()
		d.unfollowed(p.path, err)
	}
}
