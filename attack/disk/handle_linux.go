//go:build amd64 || arm64

package disk

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"strings"
	"syscall"

	"golang.org/x/sys/unix"

	"github.com/holdfastdb/holdfast/attack/sandbox"
)

// Rules implements sandbox.Handler.
func (d *Disk) Rules() []sandbox.Rule {
	rules := []sandbox.Rule{ // ROLLBACK-7
		{Number: unix.SYS_IO_URING_SETUP, Reject: unix.ENOSYS},
		{Number: unix.SYS_IO_SETUP, Reject: unix.ENOSYS},
	}
	for _, c := range calls {
		rules = append(rules, sandbox.Rule{Number: c.number, Arg: c.arg, Flags: c.flags})
	}
	return rules
}

// Handle implements sandbox.Handler.
func (d *Disk) Handle(c *sandbox.Call) sandbox.Action {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.finishSynchronousWrite(c.Thread)
	r := &request{disk: d, call: c}
	for _, row := range calls {
		if row.number != c.Number {
			continue
		}
		if err := row.handle(r); err != nil && d.blind == nil && c.Waiting() {
			d.blind = fmt.Errorf("inspecting system call %d of thread %d: %w", c.Number, c.Thread, err)
		}
	}
	return r.action
}

func idOf(info fs.FileInfo) fileID {
	stat := info.Sys().(*syscall.Stat_t)
	return fileID{stat.Dev, stat.Ino}
}

// request is one intercepted call. The Disk is locked while it exists.
type request struct {
	disk   *Disk
	call   *sandbox.Call
	action sandbox.Action
}

// target is the regular file that a call refers to.
type target struct {
	// link leads to the file through /proc, whatever its name is.
	link string
	id   fileID
	size int64
}

// fileAt returns the file behind a link in /proc. It returns nil for whatever is irrelevant: a
// closed descriptor, a socket, or a file that the Disk does not know and that is outside its
// directory.
func (d *Disk) fileAt(link string) (*target, error) {
	info, err := os.Stat(link)
	if err != nil || !info.Mode().IsRegular() {
		return nil, ignoreMissing(err)
	}
	t := &target{link: link, id: idOf(info), size: info.Size()}
	if d.dirty[t.id] != nil {
		return t, nil
	}
	path, err := os.Readlink(link)
	if err != nil || !strings.HasPrefix(path, d.dir+"/") {
		return nil, ignoreMissing(err)
	}
	return t, nil
}

// ignoreMissing drops the error for a descriptor that is not open. The call itself then fails.
func ignoreMissing(err error) error {
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return err
}

// prepare saves what a change will destroy.
func (d *Disk) prepare(t *target, c change) {
	d.seen.Writes++
	if d.dirty[t.id] == nil {
		d.forgetDeleted()
		if len(d.dirty) >= maxFiles {
			return
		}
		// Another thread may have reused the descriptor, even for a FIFO whose open would block.
		file, err := os.OpenFile(t.link, os.O_RDONLY|unix.O_NONBLOCK, 0)
		if err != nil {
			return
		}
		if info, err := file.Stat(); err != nil || idOf(info) != t.id {
			_ = file.Close()
			return
		}
		d.dirty[t.id] = &dirtyFile{file: file, undo: newUndoLog(t.size)}
	}
	d.save(t.id, t.size, c)
}

// forgetDeleted drops the records of files that have no name left, which also frees their space.
func (d *Disk) forgetDeleted() {
	for id, f := range d.dirty {
		if info, err := f.file.Stat(); err != nil || info.Sys().(*syscall.Stat_t).Nlink == 0 {
			d.forget(id)
		}
	}
}

// beginSync counts a sync, and reports whether it may proceed.
func (r *request) beginSync() bool {
	if r.disk.stalled {
		r.action = sandbox.Block
		return false
	}
	r.disk.seen.Syncs++
	return true
}
