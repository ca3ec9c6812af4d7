//go:build linux && (amd64 || arm64)

package kernel

import (
	"os"
	"path"
	"slices"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/holdfastdb/holdfast/attack/cluster"
)

// pathCalls are the calls that take paths.
var pathCalls = map[uintptr]handler{
	unix.SYS_OPENAT:     (*Process).open,
	unix.SYS_NEWFSTATAT: (*Process).stat,
	unix.SYS_READLINKAT: (*Process).readLink,
	unix.SYS_SYMLINKAT:  (*Process).symlink,
	unix.SYS_CHDIR:      (*Process).changeDir,
	unix.SYS_FACCESSAT:  atPaths(inspects, 0),
	unix.SYS_FACCESSAT2: atPaths(inspects, 0),
	unix.SYS_MKDIRAT:    atPaths(changes, 0),
	unix.SYS_UNLINKAT:   atPaths(changes, 0),
	unix.SYS_FCHMODAT:   atPaths(changes, 0),
	unix.SYS_UTIMENSAT:  atPaths(changes, 0),
	unix.SYS_RENAMEAT:   atPaths(changes, 0, 2),
	unix.SYS_RENAMEAT2:  atPaths(changes, 0, 2),
	unix.SYS_LINKAT:     atPaths(changes, 0, 2),
	unix.SYS_FCHOWNAT:   succeed,
	unix.SYS_STATFS:     statFilesystem,
	unix.SYS_TRUNCATE: func(p *Process, c *call) (uintptr, errno) {
		return p.request(c).withPath(0, p.realPath(pathIn(c, 0), changes)).perform()
	},
	unix.SYS_GETCWD: func(p *Process, c *call) (uintptr, errno) {
		if int(c.Args[1]) <= len(p.workDir) {
			return 0, unix.ERANGE
		}
		return uintptr(copy(buffer(c, 0), p.workDir+"\x00")), 0
	},
}

// access says whether a call may change what a path names.
type access bool

const inspects, changes access = false, true

func pathIn(c *call, arg int) string { return unix.BytePtrToString(argument[byte](c, arg)) }

func (p *Process) request(c *call) *request { return &request{call: c, process: p} }

// atPaths returns the handler for a call in which some arguments are a directory and then a path.
func atPaths(a access, args ...int) handler {
	return func(p *Process, c *call) (uintptr, errno) {
		r := p.request(c)
		for _, arg := range args {
			if e := r.resolve(arg, a); e != 0 {
				return 0, e
			}
		}
		return r.perform()
	}
}

// resolve replaces the path that follows the directory in an argument with a real one.
func (r *request) resolve(arg int, a access) errno {
	p, name := r.process, pathIn(r.call, arg+1)
	dir := p.opened[r.Args[arg]]
	usesDir := int32(r.Args[arg]) != unix.AT_FDCWD && !path.IsAbs(name)
	switch {
	case usesDir && dir == nil:
		return unix.EBADF
	case !usesDir && name != "", leadsUpwards(name):
		name = p.realPath(r.absolutePath(arg), a)
	case usesDir && a == changes && !dir.private:
		return unix.EROFS
	}
	r.withPath(arg+1, name)
	return 0
}

// leadsUpwards reports whether Linux could leave the node's directories by following a path.
func leadsUpwards(name string) bool { return slices.Contains(strings.Split(name, "/"), "..") }

// absolutePath returns the node's name for the path that follows the directory in an argument. It
// must be called before resolve.
func (r *request) absolutePath(arg int) string {
	name := pathIn(r.call, arg+1)
	if dir := r.process.opened[r.Args[arg]]; dir != nil && !path.IsAbs(name) {
		return path.Join(dir.name, name)
	}
	return r.process.absolute(name)
}

// resolveFile is resolve for a call whose first two arguments may name a device.
func (r *request) resolveFile(a access) (device, errno) {
	if d := devices[pathIn(r.call, 1)]; d != noDevice {
		r.withPath(1, os.DevNull)
		return d, 0
	}
	return noDevice, r.resolve(0, a)
}

// resolved returns the path that resolve has put into the second argument.
func (r *request) resolved() string { return unix.ByteSliceToString(r.copies[1]) }

func (p *Process) absolute(name string) string {
	if path.IsAbs(name) {
		return path.Clean(name)
	}
	return path.Join(p.workDir, name)
}

// realPath returns where a path of the node is on the real machine (KERNEL-3).
//
// The data directory has any name that begins with /data@, because libraries keep package-level
// tables of the paths that they have locked. All other paths are in the private root. What is
// missing there can be read from the real machine, except for the state of its kernel.
func (p *Process) realPath(name string, a access) string {
	name = p.absolute(name)
	top, rest, _ := strings.Cut(name[1:], "/")
	if base, _, _ := strings.Cut(top, "@"); "/"+base == cluster.MachineDir {
		return path.Join(p.boot.Dir, rest)
	}
	private := p.host.root + name
	if top == "proc" || top == "sys" || top == "dev" || exists(private) {
		return private
	}
	if a == inspects {
		return name
	}
	if dir := path.Dir(name); exists(dir) {
		_ = os.MkdirAll(p.host.root+dir, 0o755) // If that fails, so does the call.
	}
	return private
}

func exists(name string) bool {
	var stat unix.Stat_t
	return unix.Lstat(name, &stat) == nil
}

// isPrivate reports whether a real path is the node's own.
func (p *Process) isPrivate(name string) bool {
	return strings.HasPrefix(name+"/", p.boot.Dir+"/") || strings.HasPrefix(name+"/", p.host.root+"/")
}

// devices are the files in /dev. The real /dev/null stands in for each of them.
var devices = map[string]device{
	"/dev/null": nullDevice, "/dev/stdout": console, "/dev/stderr": console, "/dev/random": randomDevice, "/dev/urandom": randomDevice,
}

// slowFlags would make the real file system wait for its drive.
const slowFlags = unix.O_SYNC | unix.O_DIRECT

func (p *Process) open(c *call) (uintptr, errno) {
	r := p.request(c)
	f := &file{name: r.absolutePath(0), flags: int(c.Args[2])}
	a := access(f.flags&(unix.O_WRONLY|unix.O_RDWR|unix.O_CREAT|unix.O_TRUNC) != 0)
	var e errno
	if f.device, e = r.resolveFile(a); e != 0 {
		return 0, e
	}
	c.Args[2] &^= slowFlags
	fd, e := r.perform()
	if e != 0 {
		return 0, e
	}
	if name := r.resolved(); path.IsAbs(name) {
		f.private = p.isPrivate(name)
	} else {
		f.private = p.opened[c.Args[0]].private
	}
	p.opened[fd] = f
	var stat unix.Stat_t
	if a == changes && unix.Fstat(int(fd), &stat) == nil {
		f.inode = stat.Ino
		if stat.Size == 0 {
			p.touch(f)
		}
	}
	return fd, 0
}

func (p *Process) stat(c *call) (uintptr, errno) {
	r := p.request(c)
	if _, e := r.resolveFile(inspects); e != 0 {
		return 0, e
	}
	_, e := r.execute()
	p.virtualize(argument[unix.Stat_t](c, 2))
	return 0, e
}

// symlink makes a target real if it is absolute or leads upwards, so that Linux follows the link
// only within the node's directories, wherever the link is moved.
func (p *Process) symlink(c *call) (uintptr, errno) {
	r := p.request(c)
	switch target := pathIn(c, 0); {
	case path.IsAbs(target):
		r.withPath(0, p.realPath(target, changes))
	case leadsUpwards(target):
		r.withPath(0, p.realPath(path.Join(path.Dir(r.absolutePath(1)), target), changes))
	}
	if e := r.resolve(1, changes); e != 0 {
		return 0, e
	}
	return r.perform()
}

// readLink returns the node's name for a target that symlink has made real.
func (p *Process) readLink(c *call) (uintptr, errno) {
	r := p.request(c)
	if e := r.resolve(0, inspects); e != 0 {
		return 0, e
	}
	real := make([]byte, unix.PathMax)
	n, err := unix.Readlinkat(int(int32(c.Args[0])), r.resolved(), real)
	if err != nil {
		return 0, errnoOf(err)
	}
	target := strings.TrimPrefix(string(real[:n]), p.host.root)
	if rest, inData := strings.CutPrefix(target, p.boot.Dir); inData {
		target = cluster.MachineDir + rest
	}
	return uintptr(copy(buffer(c, 2), target)), 0
}

func (p *Process) changeDir(c *call) (uintptr, errno) {
	name := pathIn(c, 0)
	var stat unix.Stat_t
	if err := unix.Stat(p.realPath(name, inspects), &stat); err != nil {
		return 0, errnoOf(err)
	}
	if stat.Mode&unix.S_IFMT != unix.S_IFDIR {
		return 0, unix.ENOTDIR
	}
	p.workDir = p.absolute(name)
	return 0, 0
}

// statFilesystem describes a file system of 128 GiB that is half full.
func statFilesystem(_ *Process, c *call) (uintptr, errno) {
	const block, blocks = 4096, 1 << 25
	*argument[unix.Statfs_t](c, 1) = unix.Statfs_t{
		Type: unix.EXT4_SUPER_MAGIC, Bsize: block, Frsize: block, Blocks: blocks, Bfree: blocks / 2, Bavail: blocks / 2,
		Files: blocks, Ffree: blocks / 2, Namelen: unix.NAME_MAX,
	}
	return 0, 0
}
