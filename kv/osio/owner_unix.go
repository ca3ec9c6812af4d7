//go:build unix

package osio

import (
	"io/fs"
	"os"
	"syscall"
)

// owner is the user and the group of a file.
type owner struct{ uid, gid int }

// foreignOwner returns the owner of a directory, if the process runs as root and the directory
// belongs to another user. A directory that everybody shares, like /tmp, does not count.
func foreignOwner(dir string) (owner, bool) {
	if os.Geteuid() != 0 {
		return owner{}, false
	}
	info, err := os.Stat(dir)
	if err != nil || info.Mode()&fs.ModeSticky != 0 {
		return owner{}, false
	}
	s := info.Sys().(*syscall.Stat_t)
	return owner{int(s.Uid), int(s.Gid)}, s.Uid != 0
}

// give changes the owner of an open file. It takes no path, which the directory's owner could
// redirect. The file is usable even if that fails, as it does on some network file systems.
func (o owner) give(fd uintptr) { _ = syscall.Fchown(int(fd), o.uid, o.gid) }

func (o owner) giveDir(dir string) {
	if f, err := os.OpenFile(dir, os.O_RDONLY|syscall.O_DIRECTORY|syscall.O_NOFOLLOW, 0); err == nil {
		o.give(f.Fd())
		_ = f.Close()
	}
}
