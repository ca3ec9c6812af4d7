//go:build amd64 || arm64

package disk

import "golang.org/x/sys/unix"

// call is a system call that changes or syncs files. If flags is not 0, it only does so if argument
// arg has one of these bits.
type call struct {
	number int
	arg    int
	flags  uint32
	handle func(*request) error
}

// openFlags are the flags with which opening a file may change it.
const openFlags = unix.O_CREAT | unix.O_TRUNC

var calls = append([]call{
	{number: unix.SYS_WRITE, handle: func(r *request) error { return r.write(0, 0, atPosition, r.buffer) }},
	{number: unix.SYS_PWRITE64, handle: func(r *request) error { return r.write(0, 0, r.int(3), r.buffer) }},
	{number: unix.SYS_WRITEV, handle: func(r *request) error { return r.write(0, 0, atPosition, r.vectors) }},
	{number: unix.SYS_PWRITEV, handle: func(r *request) error { return r.write(0, 0, r.int(3), r.vectors) }},
	{number: unix.SYS_PWRITEV2, handle: func(r *request) error { return r.write(0, r.int(5), r.int(3), r.vectors) }},
	{number: unix.SYS_SENDFILE, handle: func(r *request) error { return r.write(0, 0, atPosition, r.copied(3)) }},
	{number: unix.SYS_SPLICE, handle: (*request).copyRange},
	{number: unix.SYS_COPY_FILE_RANGE, handle: (*request).copyRange},
	{number: unix.SYS_FALLOCATE, handle: (*request).allocate},
	{number: unix.SYS_FTRUNCATE, handle: func(r *request) error { return r.truncate(r.link(0), r.int(1)) }},
	{number: unix.SYS_TRUNCATE, handle: func(r *request) error { return r.truncatePath(r.cwd(0), r.int(1)) }},

	{number: unix.SYS_MMAP, arg: 3, flags: unix.MAP_SHARED, handle: (*request).mapShared},
	{number: unix.SYS_MPROTECT, arg: 2, flags: unix.PROT_WRITE, handle: (*request).unprotect},
	{number: unix.SYS_MSYNC, arg: 2, flags: unix.MS_SYNC, handle: (*request).syncMappings},
	{number: unix.SYS_FSYNC, handle: (*request).syncFile},
	{number: unix.SYS_FDATASYNC, handle: (*request).syncFile},
	{number: unix.SYS_SYNC, handle: (*request).syncAll},
	{number: unix.SYS_SYNCFS, handle: (*request).syncAll},

	{number: unix.SYS_OPENAT, arg: 2, flags: openFlags, handle: func(r *request) error { return r.open(r.at(0), r.int(2)) }},
	{number: unix.SYS_OPENAT2, handle: func(r *request) error {
		flags, _ := r.readInt(2) // The flags are the first field of struct open_how.
		return r.open(r.at(0), flags)
	}},
	{number: unix.SYS_MKDIRAT, handle: func(r *request) error { return r.create("mkdir", r.at(0)) }},
	{number: unix.SYS_MKNODAT, handle: func(r *request) error { return r.create("create", r.at(0)) }},
	{number: unix.SYS_LINKAT, handle: func(r *request) error { return r.create("link", r.at(2)) }},
	{number: unix.SYS_SYMLINKAT, handle: func(r *request) error { return r.create("link", r.at(1)) }},
	{number: unix.SYS_UNLINKAT, handle: func(r *request) error { return r.remove(r.at(0), r.int(2)&unix.AT_REMOVEDIR != 0) }},
	{number: unix.SYS_RENAMEAT, handle: func(r *request) error { return r.rename(r.at(0), r.at(2), 0) }},
	{number: unix.SYS_RENAMEAT2, handle: func(r *request) error { return r.rename(r.at(0), r.at(2), r.int(4)) }},
}, legacyCalls...)
