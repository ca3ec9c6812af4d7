//go:build unix

package certs

import (
	"io/fs"
	"os"
	"syscall"
)

// keepOwner gives a new file the owner and group of the file that it will replace.
func keepOwner(out *os.File, previous fs.FileInfo) error {
	info, err := out.Stat()
	if err != nil {
		return err
	}
	is, want := info.Sys().(*syscall.Stat_t), previous.Sys().(*syscall.Stat_t)
	if is.Uid == want.Uid && is.Gid == want.Gid {
		return nil
	}
	return out.Chown(int(want.Uid), int(want.Gid))
}
