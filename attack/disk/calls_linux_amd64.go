package disk

import "golang.org/x/sys/unix"

// legacyCalls are the calls that newer architectures have replaced with those that end in "at".
var legacyCalls = []call{
	{number: unix.SYS_OPEN, arg: 1, flags: openFlags, handle: func(r *request) error { return r.open(r.cwd(0), r.int(1)) }},
	{number: unix.SYS_CREAT, handle: func(r *request) error { return r.open(r.cwd(0), openFlags) }},
	{number: unix.SYS_MKDIR, handle: func(r *request) error { return r.create("mkdir", r.cwd(0)) }},
	{number: unix.SYS_MKNOD, handle: func(r *request) error { return r.create("create", r.cwd(0)) }},
	{number: unix.SYS_LINK, handle: func(r *request) error { return r.create("link", r.cwd(1)) }},
	{number: unix.SYS_SYMLINK, handle: func(r *request) error { return r.create("link", r.cwd(1)) }},
	{number: unix.SYS_UNLINK, handle: func(r *request) error { return r.remove(r.cwd(0), false) }},
	{number: unix.SYS_RMDIR, handle: func(r *request) error { return r.remove(r.cwd(0), true) }},
	{number: unix.SYS_RENAME, handle: func(r *request) error { return r.rename(r.cwd(0), r.cwd(1), 0) }},
}
