package serve

import (
	"fmt"

	"golang.org/x/sys/unix"
)

// unsafeVolumes are file systems that may lose synced data, or hang when the network fails.
var unsafeVolumes = map[uint32]string{
	unix.NFS_SUPER_MAGIC:       "a network file system (NFS)",
	unix.SMB_SUPER_MAGIC:       "a network file system (SMB)",
	unix.CIFS_SUPER_MAGIC:      "a network file system (SMB)",
	unix.SMB2_SUPER_MAGIC:      "a network file system (SMB)",
	unix.CEPH_SUPER_MAGIC:      "a network file system (Ceph)",
	unix.AFS_SUPER_MAGIC:       "a network file system (AFS)",
	unix.V9FS_MAGIC:            "a directory of another machine (9p)",
	unix.FUSE_SUPER_MAGIC:      "a userspace file system (FUSE)",
	unix.TMPFS_MAGIC:           "a file system in memory (tmpfs), which a restart of the machine empties",
	unix.OVERLAYFS_SUPER_MAGIC: "the writable layer of a container, which is deleted with it",
}

func volumeOf(dir string) (volume, error) {
	var s unix.Statfs_t
	if err := unix.Statfs(dir, &s); err != nil {
		return volume{}, fmt.Errorf("cannot inspect the file system: %w", err)
	}
	return volume{free: s.Bavail * uint64(s.Bsize), kind: unsafeVolumes[uint32(s.Type)]}, nil
}
