//go:build amd64 || arm64

package disk

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"strings"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"github.com/holdfastdb/holdfast/attack/sandbox"
)

// Rules implements sandbox.Handler.
func (d *Disk) Rules() (rules []sandbox.Rule) {
	if !d.options.PointsOnly { // ROLLBACK-7
		rules = []sandbox.Rule{{Number: unix.SYS_IO_URING_SETUP, Reject: unix.ENOSYS}, {Number: unix.SYS_IO_SETUP, Reject: unix.ENOSYS}}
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
	d.points.running = true
	d.finishSynchronousWrite(c.Thread)
	if now := time.Now(); now.Sub(d.wroteBack) >= writeBackPoll {
		d.writeBack(now)
	}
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

func hasName(info fs.FileInfo) bool { return info.Sys().(*syscall.Stat_t).Nlink > 0 }

// request is one intercepted call. The Disk is locked while it exists.
type request struct {
	disk   *Disk
	call   *sandbox.Call
	action sandbox.Action
}

// inspect returns the file or directory behind a link in /proc. It returns nil for whatever is
// irrelevant: a closed descriptor, a socket, or a file that the Disk does not know and that is
// outside its directory. For the last, it calls outside with the counts of the file, if that is
// set.
func (d *Disk) inspect(link string, outside func(*FileUsage)) (*target, error) {
	info, err := os.Stat(link)
	if err != nil || !info.Mode().IsRegular() && !info.IsDir() {
		return nil, ignoreMissing(err)
	}
	path, err := os.Readlink(link)
	if err != nil {
		return nil, ignoreMissing(err)
	}
	t := &target{link: link, path: path, id: idOf(info), size: info.Size(), isDir: info.IsDir()}
	t.sparse = info.Sys().(*syscall.Stat_t).Blocks*512 < t.size
	var inside bool
	if t.name, inside = d.relative(path); inside || d.files.records[t.id] != nil {
		return t, nil
	}
	if outside != nil && !t.isDir && hasName(info) && !volatile(path) {
		outside(d.usage.of(path, true))
	}
	return nil, nil
}

// volatile reports whether a file is one that no program expects to survive a power loss. Some
// objects of the kernel, such as an eventfd, look like files without a path.
func volatile(path string) bool {
	return !strings.HasPrefix(path, "/") || strings.HasPrefix(path, "/proc/") || strings.HasPrefix(path, "/sys/")
}

// ignoreMissing drops the error for a descriptor that is not open. The call itself then fails.
func ignoreMissing(err error) error {
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return err
}

// arrive counts a call at its site, and reports whether it is to be followed. Otherwise the call
// hangs, or the Disk only finds crash points.
func (r *request) arrive(call string, file *FileUsage, sync bool) (*site, bool) {
	d, now := r.disk, time.Now()
	s := d.points.observe(call, file.Name, sync, now)
	if d.points.stopsAt(s, len(d.files.records)+len(d.names.changes) > 0, now) {
		r.action = sandbox.Block
	}
	return s, r.action != sandbox.Block && !d.options.PointsOnly
}

// fail makes the call fail.
func (r *request) fail(errno syscall.Errno) { r.action = r.call.Fail(errno) }

// beginChange reports whether a change of a file or a name goes ahead, and is to be followed.
func (r *request) beginChange(call, name string, needsSpace bool) bool {
	if _, follow := r.arrive(call, r.disk.usage.of(name, false), false); !follow {
		return false
	}
	if needsSpace && r.disk.full() {
		r.fail(unix.ENOSPC)
		return false
	}
	return true
}

// synchronousWrite is the kind of call that both writes and syncs.
const synchronousWrite = "write and sync"

// beginSync reports whether a sync goes ahead, and is to be followed. t may be nil.
func (r *request) beginSync(call, name string, t *target) bool {
	d := r.disk
	// A sync that waits has not begun, so a power loss can still take its data (ROLLBACK-2).
	if pause := d.syncPause(r.call.Postponed); pause > 0 {
		r.action = r.call.Postpone(pause)
		return false
	}
	file := d.usage.of(name, false)
	s, follow := r.arrive(call, file, true)
	if !follow {
		return false
	}
	if t != nil && d.syncFails(s, t, call == synchronousWrite, time.Now()) {
		d.files.drop(t)
		r.fail(unix.EIO)
		return false
	}
	d.seen.Syncs++
	file.Syncs++
	if t != nil {
		d.names.synced(t.path, t.id)
	}
	return true
}

// prepare counts a change of a file, and saves what it will destroy. It returns nil if the file is
// not followed.
func (d *Disk) prepare(t *target, r span) *undoLog {
	d.seen.Writes++
	d.usage.of(t.name, false).Writes++
	if d.points.serving {
		d.usage.ServingWrites++
	}
	return d.files.prepare(t, r)
}
