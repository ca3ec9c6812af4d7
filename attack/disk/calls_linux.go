//go:build amd64 || arm64

package disk

import (
	"os"

	"golang.org/x/sys/unix"
)

// call is a system call that changes or syncs files. If flags is not 0, it only does so if argument
// arg has one of these bits.
type call struct {
	number int
	arg    int
	flags  uint32
	handle func(*request) error
}

// atPosition is the offset of a write that uses the descriptor's own position.
const atPosition = -1

var calls = append([]call{
	{number: unix.SYS_WRITE, handle: func(r *request) error {
		return r.write(0, 0, func() (int64, int64) { return atPosition, r.length(2) })
	}},
	{number: unix.SYS_PWRITE64, handle: func(r *request) error {
		return r.write(0, 0, func() (int64, int64) { return r.int(3), r.length(2) })
	}},
	{number: unix.SYS_WRITEV, handle: func(r *request) error {
		return r.write(0, 0, func() (int64, int64) { return atPosition, r.vectorLength(1, 2) })
	}},
	{number: unix.SYS_PWRITEV, handle: func(r *request) error {
		return r.write(0, 0, func() (int64, int64) { return r.int(3), r.vectorLength(1, 2) })
	}},
	{number: unix.SYS_PWRITEV2, handle: func(r *request) error {
		return r.write(0, r.int(5), func() (int64, int64) { return r.int(3), r.vectorLength(1, 2) })
	}},
	{number: unix.SYS_SENDFILE, handle: func(r *request) error {
		return r.write(0, 0, func() (int64, int64) { return atPosition, r.length(3) })
	}},
	{number: unix.SYS_SPLICE, handle: (*request).copyRange},
	{number: unix.SYS_COPY_FILE_RANGE, handle: (*request).copyRange},
	{number: unix.SYS_FALLOCATE, handle: (*request).allocate},
	{number: unix.SYS_FTRUNCATE, handle: func(r *request) error { return r.change(0, truncation(r.int(1))) }},
	{number: unix.SYS_TRUNCATE, handle: func(r *request) error { return r.truncatePath(unix.AT_FDCWD, 0, r.int(1)) }},
	{number: unix.SYS_OPENAT, arg: 2, flags: unix.O_TRUNC, handle: func(r *request) error { return r.truncatePath(r.fd(0), 1, 0) }},
	{number: unix.SYS_OPENAT2, handle: func(r *request) error {
		// The flags are the first field of struct open_how.
		if flags, ok := r.readInt(2); !ok || flags&unix.O_TRUNC == 0 {
			return nil
		}
		return r.truncatePath(r.fd(0), 1, 0)
	}},
	{number: unix.SYS_MMAP, arg: 3, flags: unix.MAP_SHARED, handle: (*request).mapShared},
	{number: unix.SYS_FSYNC, handle: (*request).syncFile},
	{number: unix.SYS_FDATASYNC, handle: (*request).syncFile},
	{number: unix.SYS_MSYNC, arg: 2, flags: unix.MS_SYNC, handle: (*request).syncMappings},
	{number: unix.SYS_SYNC, handle: (*request).syncAll},
	{number: unix.SYS_SYNCFS, handle: (*request).syncAll},
}, legacyCalls...)

func truncation(size int64) change { return change{offset: size, length: toEnd, shrinks: true} }

// file returns the file of the descriptor in an argument, or nil if it is irrelevant.
func (r *request) file(arg int) (*target, error) { return r.disk.fileAt(r.proc("fd/%d", r.fd(arg))) }

// change prepares a change of the file whose descriptor is in an argument.
func (r *request) change(arg int, c change) error {
	t, err := r.file(arg)
	if t != nil {
		r.disk.prepare(t, c)
	}
	return err
}

// write prepares a write with the flags of pwritev2. Most writes go to sockets, so the function
// extent, which may have to read the program's memory, is only called for relevant files.
func (r *request) write(arg int, flags int64, extent func() (offset, length int64)) error {
	t, err := r.file(arg)
	if t == nil {
		return err
	}
	position, mode, err := r.descriptor(r.fd(arg))
	if err != nil {
		return ignoreMissing(err)
	}
	// O_SYNC includes the bit of O_DSYNC.
	if mode&unix.O_DSYNC != 0 || flags&(unix.RWF_DSYNC|unix.RWF_SYNC) != 0 {
		if r.beginSync() {
			r.disk.seen.Writes++
			r.disk.syncing[r.call.Thread] = t.id
		}
		return nil
	}
	offset, length := extent()
	switch {
	case mode&unix.O_APPEND != 0 && flags&unix.RWF_NOAPPEND == 0 || flags&unix.RWF_APPEND != 0:
		offset = t.size // Linux appends even if the call has an offset.
	case offset == atPosition:
		offset = position
	}
	r.disk.prepare(t, change{offset: offset, length: length})
	return nil
}

// copyRange handles splice and copy_file_range, whose arguments are alike.
func (r *request) copyRange() error {
	return r.write(2, 0, func() (int64, int64) {
		if offset, ok := r.readInt(3); ok {
			return offset, r.length(4)
		}
		return atPosition, r.length(4)
	})
}

func (r *request) allocate() error {
	mode, offset, length := r.int(1), r.int(2), r.int(3)
	switch {
	case mode&(unix.FALLOC_FL_COLLAPSE_RANGE|unix.FALLOC_FL_INSERT_RANGE) != 0:
		return r.change(0, truncation(offset)) // All later bytes move.
	case mode&^(unix.FALLOC_FL_KEEP_SIZE|unix.FALLOC_FL_UNSHARE_RANGE) != 0:
		return r.change(0, change{offset: offset, length: length}) // The range becomes zeros.
	}
	return r.change(0, change{}) // At most the size changes.
}

// truncatePath prepares the truncation of the file whose path is in an argument. If the path cannot
// be followed, the call probably creates the file or fails. Otherwise the truncation is durable.
func (r *request) truncatePath(dirFD, arg int, size int64) error {
	path, ok := r.path(dirFD, arg)
	if !ok {
		return nil
	}
	fd, err := unix.Open(path, unix.O_PATH|unix.O_CLOEXEC, 0)
	if err != nil {
		return nil
	}
	defer unix.Close(fd)
	t, err := r.disk.fileAt(procPath(os.Getpid(), "fd/%d", fd))
	if t != nil {
		r.disk.prepare(t, truncation(size))
	}
	return err
}

func (r *request) mapShared() error {
	if r.int(3)&unix.MAP_ANONYMOUS != 0 {
		return nil
	}
	t, err := r.file(4)
	if t == nil {
		return err
	}
	writable := r.int(2)&unix.PROT_WRITE != 0
	r.disk.mapped[t.id] = r.disk.mapped[t.id] || writable
	if writable {
		r.disk.prepare(t, change{length: toEnd})
	}
	return nil
}

func (r *request) syncFile() error {
	t, err := r.file(0)
	if t != nil && r.beginSync() {
		r.disk.synced(t.id)
	}
	return err
}

// syncMappings does not look at the address. It cannot rely on Disk.mapped alone either, since a
// file may have been mapped before it was moved into the directory.
func (r *request) syncMappings() error {
	maps, err := os.ReadFile(r.proc("maps"))
	if err != nil || !r.beginSync() {
		return err
	}
	inodes := sharedInodes(string(maps))
	for id := range r.disk.dirty {
		if _, known := r.disk.mapped[id]; known || inodes[id.inode] {
			r.disk.synced(id)
		}
	}
	return nil
}

func (r *request) syncAll() error {
	if r.beginSync() {
		for id := range r.disk.dirty {
			r.disk.synced(id)
		}
	}
	return nil
}
