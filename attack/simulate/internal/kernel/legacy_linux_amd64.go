package kernel

import "golang.org/x/sys/unix"

// Only amd64 has the calls on paths that take no directory. Go never makes them, but C that was
// translated to Go does, such as SQLite. Each becomes its successor.
func init() {
	const cwd = ^uintptr(-unix.AT_FDCWD - 1)
	type args = [6]uintptr
	for old, successor := range map[uintptr]func(a args) (uintptr, args){
		unix.SYS_OPEN: func(a args) (uintptr, args) { return unix.SYS_OPENAT, args{cwd, a[0], a[1], a[2]} },
		unix.SYS_STAT: func(a args) (uintptr, args) { return unix.SYS_NEWFSTATAT, args{cwd, a[0], a[1]} },
		unix.SYS_LSTAT: func(a args) (uintptr, args) {
			return unix.SYS_NEWFSTATAT, args{cwd, a[0], a[1], unix.AT_SYMLINK_NOFOLLOW}
		},
		unix.SYS_ACCESS:   func(a args) (uintptr, args) { return unix.SYS_FACCESSAT, args{cwd, a[0], a[1]} },
		unix.SYS_CHMOD:    func(a args) (uintptr, args) { return unix.SYS_FCHMODAT, args{cwd, a[0], a[1]} },
		unix.SYS_MKDIR:    func(a args) (uintptr, args) { return unix.SYS_MKDIRAT, args{cwd, a[0], a[1]} },
		unix.SYS_RMDIR:    func(a args) (uintptr, args) { return unix.SYS_UNLINKAT, args{cwd, a[0], unix.AT_REMOVEDIR} },
		unix.SYS_UNLINK:   func(a args) (uintptr, args) { return unix.SYS_UNLINKAT, args{cwd, a[0]} },
		unix.SYS_RENAME:   func(a args) (uintptr, args) { return unix.SYS_RENAMEAT, args{cwd, a[0], cwd, a[1]} },
		unix.SYS_LINK:     func(a args) (uintptr, args) { return unix.SYS_LINKAT, args{cwd, a[0], cwd, a[1]} },
		unix.SYS_SYMLINK:  func(a args) (uintptr, args) { return unix.SYS_SYMLINKAT, args{a[0], cwd, a[1]} },
		unix.SYS_READLINK: func(a args) (uintptr, args) { return unix.SYS_READLINKAT, args{cwd, a[0], a[1], a[2]} },
	} {
		takesAddress[old] = true
		handlers[old] = func(p *Process, c *call) (uintptr, errno) {
			c.Number, c.Args = successor(c.Args)
			return handlers[c.Number](p, c)
		}
	}
}
