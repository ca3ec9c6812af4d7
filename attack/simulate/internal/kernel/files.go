//go:build linux && (amd64 || arm64)

package kernel

import (
	"bytes"
	"encoding/binary"
	"slices"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"

	"github.com/holdfastdb/holdfast/attack/cluster"
	"github.com/holdfastdb/holdfast/attack/sandbox"
)

// files are the files of a process.
type files struct {
	workDir string
	// opened has the real descriptors that belong to the process.
	opened map[uintptr]*file
	// mapped has the length of each mapping of a file, by its address.
	mapped map[uintptr]uintptr
	// followed are the calls that the node's disk must see.
	followed []sandbox.Rule
}

func newFiles() files {
	return files{workDir: cluster.MachineDir, opened: map[uintptr]*file{}, mapped: map[uintptr]uintptr{}}
}

type device int

const (
	noDevice device = iota
	nullDevice
	randomDevice
	console
)

// file is an open file or directory.
type file struct {
	// name is the node's absolute path at the time of opening.
	name   string
	flags  int
	device device
	// inode is known if the file was opened for writing.
	inode uint64
	// private is not set for a file of the real machine, which the node can only read.
	private, closed bool
	// entries are those of a directory that have not been read yet. listed is set once it has them.
	entries [][]byte
	listed  bool
}

func (p *Process) isConsole(fd uintptr) bool {
	if fd == 1 || fd == 2 {
		return true
	}
	f := p.opened[fd]
	return f != nil && f.device == console
}

// fileCalls are the calls on descriptors and on memory.
var fileCalls = map[uintptr]handler{
	unix.SYS_READ:            onFile(0, (*request).read),
	unix.SYS_PREAD64:         onFile(0, (*request).read),
	unix.SYS_READV:           onFile(0, (*request).execute),
	unix.SYS_PREADV:          onFile(0, (*request).execute),
	unix.SYS_WRITE:           onFile(0, (*request).change),
	unix.SYS_PWRITE64:        onFile(0, (*request).change),
	unix.SYS_WRITEV:          onFile(0, writeVectors(unix.SYS_WRITE)),
	unix.SYS_PWRITEV:         onFile(0, writeVectors(unix.SYS_PWRITE64)),
	unix.SYS_COPY_FILE_RANGE: onFile(2, (*request).change),
	unix.SYS_FTRUNCATE:       onFile(0, (*request).change),
	unix.SYS_FALLOCATE:       onFile(0, (*request).change),
	unix.SYS_FSYNC:           onFile(0, (*request).perform),
	unix.SYS_FDATASYNC:       onFile(0, (*request).perform),
	unix.SYS_SYNCFS:          onFile(0, (*request).perform),
	unix.SYS_FCHMOD:          onFile(0, (*request).changeMode),
	unix.SYS_LSEEK:           onFile(0, (*request).seek),
	unix.SYS_GETDENTS64:      onFile(0, (*request).list),
	unix.SYS_FSTAT:           onFile(0, (*request).stat),
	unix.SYS_FCNTL:           onFile(0, (*request).control),
	unix.SYS_FLOCK:           onFile(0, (*request).flock),
	unix.SYS_CLOSE:           onFile(0, (*request).close),
	unix.SYS_FSTATFS:         statFilesystem,
	unix.SYS_FCHOWN:          succeed,
	unix.SYS_FADVISE64:       succeed,
	unix.SYS_READAHEAD:       succeed,
	unix.SYS_SYNC_FILE_RANGE: succeed, // It promises nothing about a power loss.
	unix.SYS_IOCTL:           func(*Process, *call) (uintptr, errno) { return 0, unix.ENOTTY },

	unix.SYS_MMAP:     (*Process).mapMemory,
	unix.SYS_MREMAP:   (*Process).remapMemory,
	unix.SYS_MUNMAP:   (*Process).unmapMemory,
	unix.SYS_MSYNC:    func(p *Process, c *call) (uintptr, errno) { return p.request(c).perform() },
	unix.SYS_MPROTECT: func(p *Process, c *call) (uintptr, errno) { return p.request(c).perform() },
	unix.SYS_MADVISE:  succeed,
	unix.SYS_MLOCK:    succeed,
	unix.SYS_MUNLOCK:  succeed,
}

// onFile returns the handler for a call that has a descriptor in an argument.
func onFile(arg int, do func(*request) (uintptr, errno)) handler {
	return func(p *Process, c *call) (uintptr, errno) {
		r := p.request(c)
		switch r.file = p.opened[c.Args[arg]]; {
		case r.file != nil:
			return do(r)
		case c.Args[arg] > 2:
			return 0, unix.EBADF
		case c.Number == unix.SYS_FSTAT:
			*argument[unix.Stat_t](c, 1) = unix.Stat_t{Mode: unix.S_IFIFO | 0o600}
		case c.Number != unix.SYS_READ && c.Number != unix.SYS_CLOSE && c.Number != unix.SYS_FCNTL:
			return 0, unix.EINVAL // The standard streams are pipes, and the input is empty.
		}
		return 0, 0
	}
}

func (r *request) read() (uintptr, errno) {
	if r.file.device == randomDevice {
		return fillRandomly(r.call, 1)
	}
	return r.execute()
}

func (r *request) change() (uintptr, errno) {
	r.process.touch(r.file)
	return r.perform()
}

// writeVectors turns a write of vectors into the call with the given number.
func writeVectors(number uintptr) func(*request) (uintptr, errno) {
	return func(r *request) (uintptr, errno) {
		data := gather(vectors(r.call, 1))
		r.Number, r.Args[2] = number, uintptr(len(data))
		return r.with(1, data).change()
	}
}

func (r *request) changeMode() (uintptr, errno) {
	if !r.file.private {
		return 0, unix.EROFS
	}
	return r.execute()
}

func (r *request) seek() (uintptr, errno) {
	r.file.entries, r.file.listed = nil, false
	return r.execute()
}

// list reads a directory in the order of its names, since that of a real one depends on the
// machine.
func (r *request) list() (uintptr, errno) {
	f := r.file
	if !f.listed {
		entries, e := readEntries(int(r.Args[0]))
		if e != 0 {
			return 0, e
		}
		f.entries, f.listed = entries, true
	}
	n := 0
	for ; len(f.entries) > 0 && n+len(f.entries[0]) <= int(r.Args[2]); f.entries = f.entries[1:] {
		n += copy(buffer(r.call, 1)[n:], f.entries[0])
	}
	return uintptr(n), 0
}

func readEntries(fd int) (entries [][]byte, _ errno) {
	const lengthAt, nameAt = unsafe.Offsetof(unix.Dirent{}.Reclen), unsafe.Offsetof(unix.Dirent{}.Name)
	for {
		batch := make([]byte, 8<<10)
		n, err := unix.Getdents(fd, batch)
		if err != nil {
			return nil, errnoOf(err)
		}
		if n == 0 {
			slices.SortFunc(entries, func(a, b []byte) int { return bytes.Compare(a[nameAt:], b[nameAt:]) })
			return entries, 0
		}
		for batch = batch[:n]; len(batch) > 0; {
			length := binary.NativeEndian.Uint16(batch[lengthAt:])
			entries, batch = append(entries, batch[:length]), batch[length:]
		}
	}
}

func (r *request) stat() (uintptr, errno) {
	_, e := r.execute()
	r.process.virtualize(argument[unix.Stat_t](r.call, 1))
	return 0, e
}

func (p *Process) touch(f *file) { p.host.modified[f.inode] = p.host.wallClock() }

// virtualize replaces the real times of a file with virtual ones. Each start sees another device,
// because SQLite keeps a package-level table of the files that it has locked.
func (p *Process) virtualize(stat *unix.Stat_t) {
	stat.Dev = uint64(p.PID)
	modified, known := p.host.modified[stat.Ino]
	if !known || stat.Mode&unix.S_IFMT != unix.S_IFREG {
		modified = p.world.began
	}
	at := unix.NsecToTimespec(modified.UnixNano())
	stat.Atim, stat.Mtim, stat.Ctim = at, at, at
}

func (r *request) control() (uintptr, errno) {
	switch r.Args[1] {
	case unix.F_GETFL:
		return uintptr(r.file.flags &^ (unix.O_CREAT | unix.O_EXCL | unix.O_TRUNC | unix.O_CLOEXEC)), 0
	case unix.F_SETFL:
		const changeable = unix.O_APPEND | unix.O_NONBLOCK | unix.O_DIRECT
		r.file.flags = r.file.flags&^changeable | int(r.Args[2])&changeable
		r.Args[2] &^= slowFlags
	case unix.F_OFD_SETLKW:
		r.Args[1] = unix.F_OFD_SETLK
		return r.awaitLock()
	case unix.F_GETFD, unix.F_SETFD, unix.F_GETLK, unix.F_SETLK, unix.F_SETLKW, unix.F_OFD_GETLK, unix.F_OFD_SETLK:
	default:
		return r.process.refuse(r.call)
	}
	return r.execute()
}

func (r *request) flock() (uintptr, errno) {
	if r.Args[1]&unix.LOCK_NB != 0 {
		return r.execute()
	}
	r.Args[1] |= unix.LOCK_NB
	return r.awaitLock()
}

// awaitLock repeats an attempt to lock a file, so that the wait takes virtual time.
func (r *request) awaitLock() (uintptr, errno) {
	const poll = 10 * time.Millisecond
	for ; !r.file.closed; r.process.sleep(poll, nil) {
		if result, e := r.execute(); e != unix.EAGAIN {
			return result, e
		}
	}
	return 0, unix.EBADF
}

func (r *request) close() (uintptr, errno) {
	r.file.closed = true
	delete(r.process.opened, r.Args[0])
	return r.execute()
}

func (p *Process) mapMemory(c *call) (uintptr, errno) {
	if c.Args[3]&unix.MAP_ANONYMOUS != 0 {
		return c.Execute()
	}
	return onFile(4, func(r *request) (uintptr, errno) {
		r.Args[3] &^= unix.MAP_POPULATE // It would read the holes of the file.
		address, e := r.perform()
		if e == 0 {
			p.mapped[address] = r.Args[1]
		}
		return address, e
	})(p, c)
}

func (p *Process) remapMemory(c *call) (uintptr, errno) {
	address, e := c.Execute()
	if _, isFile := p.mapped[c.Args[0]]; isFile && e == 0 {
		delete(p.mapped, c.Args[0])
		p.mapped[address] = c.Args[2]
	}
	return address, e
}

func (p *Process) unmapMemory(c *call) (uintptr, errno) {
	delete(p.mapped, c.Args[0])
	return c.Execute()
}

// releaseFiles closes the files of a process that has ended. Its mappings are replaced with memory
// that cannot be used, so that a goroutine that still runs panics instead of changing a file.
func (p *Process) releaseFiles() {
	for fd, f := range p.opened {
		f.closed = true
		_ = unix.Close(int(fd)) // Nothing is buffered.
	}
	clear(p.opened)
	const flags = unix.MAP_FIXED | unix.MAP_PRIVATE | unix.MAP_ANONYMOUS | unix.MAP_NORESERVE
	for address, length := range p.mapped {
		if _, _, e := unix.Syscall6(unix.SYS_MMAP, address, length, unix.PROT_NONE, flags, ^uintptr(0), 0); e != 0 {
			p.world.cfg.Abandon("cannot unmap the files of a node: " + e.Error())
		}
	}
}
