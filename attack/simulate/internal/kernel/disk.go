//go:build linux && (amd64 || arm64)

package kernel

import (
	"bytes"
	"runtime"
	"slices"
	"unsafe"

	"golang.org/x/sys/unix"

	"github.com/holdfastdb/holdfast/attack/sandbox"
)

// request is a call on real files. It implements sandbox.Local.
type request struct {
	*call
	process *Process
	// file is the descriptor that the call writes to or syncs, or nil.
	file *file
	// copies keeps the arguments alive that were replaced with bytes on the heap.
	copies [6][]byte
}

// with replaces an argument with the address of some bytes. Storing them through a pointer puts
// them on the heap, where that address does not change.
func (r *request) with(arg int, data []byte) *request {
	r.copies[arg] = data
	r.Args[arg] = uintptr(unsafe.Pointer(unsafe.SliceData(data)))
	return r
}

func (r *request) withPath(arg int, path string) *request {
	return r.with(arg, append([]byte(path), 0))
}

func (r *request) execute() (uintptr, errno) {
	defer runtime.KeepAlive(r)
	return r.Execute()
}

// Memory implements sandbox.Local.
func (r *request) Memory(address uint64, n int) []byte {
	arg := slices.Index(r.Args[:], uintptr(address))
	switch {
	case address == 0 || arg < 0:
		return nil
	case r.copies[arg] != nil:
		return r.copies[arg][:min(n, len(r.copies[arg]))]
	}
	return bytes.Clone(unsafe.Slice(argument[byte](r.call, arg), n))
}

// OpenFlags implements sandbox.Local.
func (r *request) OpenFlags(int) int { return r.file.flags }

// perform executes a call after the node's disk has seen it. A sync takes virtual time, and is
// never executed, since no real power is lost.
func (r *request) perform() (uintptr, errno) {
	p := r.process
	isSync := r.Number == unix.SYS_FSYNC || r.Number == unix.SYS_FDATASYNC || r.Number == unix.SYS_MSYNC || r.Number == unix.SYS_SYNCFS
	isWrite := r.Number == unix.SYS_WRITE || r.Number == unix.SYS_PWRITE64
	if isSync || isWrite && r.file.flags&unix.O_DSYNC != 0 {
		p.sleep(around(p.host.random, p.world.physics.Sync), nil)
	}
	decision := r.consultDisk()
	switch {
	case p.Dead:
		return 0, unix.EIO
	case r.file != nil && r.file.closed:
		return 0, unix.EBADF // By now the descriptor may be another node's.
	case decision.Answered:
		return uintptr(decision.Value), decision.Errno
	case isSync:
		return 0, 0
	case r.Number == unix.SYS_FALLOCATE && r.Args[1]&^unix.FALLOC_FL_KEEP_SIZE == 0:
		return 0, r.allocateSparsely()
	}
	return r.execute()
}

// consultDisk waits for as long as the disk holds the call back, and returns its decision.
func (r *request) consultDisk() (decision sandbox.Decision) {
	p := r.process
	seen := &sandbox.Call{Number: int(r.Number), Local: r}
	for i, arg := range r.Args {
		seen.Args[i] = uint64(arg)
	}
	if !slices.ContainsFunc(p.followed, func(rule sandbox.Rule) bool { return rule.Matches(seen) }) {
		return decision
	}
	for !p.Dead && (r.file == nil || !r.file.closed) {
		switch decision = sandbox.Decide(p.boot.Disk, seen); {
		case decision.Blocked:
			<-p.ended
		case decision.Pause > 0:
			p.sleep(decision.Pause, nil)
			seen.Postponed += decision.Pause
		default:
			return decision
		}
	}
	return decision
}

// allocateSparsely extends a file without taking space. The program reads the same zeros.
func (r *request) allocateSparsely() errno {
	fd, end := int(r.Args[0]), int64(r.Args[2]+r.Args[3])
	var stat unix.Stat_t
	err := unix.Fstat(fd, &stat)
	if keepsSize := r.Args[1] != 0; err == nil && !keepsSize && stat.Size < end {
		err = unix.Ftruncate(fd, end)
	}
	return errnoOf(err)
}

// errnoOf converts an error of package unix.
func errnoOf(err error) errno {
	e, _ := err.(errno)
	return e
}
