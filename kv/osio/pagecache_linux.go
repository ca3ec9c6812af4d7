package osio

import (
	"golang.org/x/sys/unix"

	"github.com/holdfastdb/holdfast/kv/env"
)

// DropCache asks the kernel to forget its clean pages of a file, so that the next reads come from
// the disk. It ignores a file that is not one of the operating system.
func DropCache(f env.File) {
	if own, ok := f.(retryingFile); ok {
		_ = unix.Fadvise(int(own.Fd()), 0, 0, unix.FADV_DONTNEED) // It is only advice.
	}
}
