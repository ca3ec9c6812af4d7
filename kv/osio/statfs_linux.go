package osio

import (
	"github.com/cockroachdb/pebble/v2/vfs"
	"golang.org/x/sys/unix"
)

const (
	// With fewer than fewInodes free inodes, each of them counts as bytesPerInode of free space.
	// Most files of a node are larger than that, so it notices the shortage before it can create no
	// more.
	fewInodes     = 1 << 14
	bytesPerInode = 1 << 20
)

// GetDiskUsage implements vfs.FS. Space for which there are no inodes is not available.
func (f realFS) GetDiskUsage(path string) (vfs.DiskUsage, error) {
	usage, err := f.FS.GetDiskUsage(path)
	if err != nil {
		return usage, err
	}
	var stat unix.Statfs_t
	if err := unix.Statfs(path, &stat); err != nil {
		return usage, err
	}
	usage.AvailBytes = usableBytes(usage.AvailBytes, stat.Files, stat.Ffree)
	return usage, nil
}

func usableBytes(available, inodes, freeInodes uint64) uint64 {
	if inodes == 0 || freeInodes >= fewInodes { // btrfs has no fixed number, and reports 0.
		return available
	}
	return min(available, freeInodes*bytesPerInode)
}
