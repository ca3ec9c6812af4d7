// Package disk simulates power loss for unmodified programs. SIGKILL leaves the page cache intact,
// so it cannot reveal a missing fsync. A Disk is a sandbox.Handler that follows a program's writes
// and syncs in one directory, and PowerLoss rolls each file back to its last sync.
//
// Before a call changes a file, the Disk saves the blocks that it will overwrite or cut off, and
// the file's size. A sync discards what was saved. So the cost depends on the bytes written and not
// on the size of the file, and appending copies nothing. Only a file that is mapped for writing is
// copied whole at each sync, since stores to memory cannot be intercepted.
//
// # Invariants
//
//	ROLLBACK-1  A power loss never takes data that was written before a sync of its file began.
//	            Syncs are fsync, fdatasync, sync, syncfs, msync with MS_SYNC, and writes with
//	            O_SYNC, O_DSYNC, RWF_SYNC or RWF_DSYNC. sync_file_range is not a sync: it flushes
//	            neither metadata nor the drive's cache.
//	ROLLBACK-2  A power loss undoes all other writes, truncations and allocations, except in the
//	            cases of doubt below.
//	ROLLBACK-3  The record belongs to the inode. It follows a file through renames and hard links,
//	            and is never applied to a later file with the same name or inode number.
//	ROLLBACK-4  The end of a program syncs nothing. A power loss also takes what earlier programs
//	            on the same Disk left unsynced.
//	ROLLBACK-5  Only regular files below the directory are changed.
//	ROLLBACK-6  If a call could not be inspected, it may have been a sync. PowerLoss then changes
//	            nothing and returns an error.
//	ROLLBACK-7  io_uring and Linux AIO, whose syncs no filter can see, fail with ENOSYS as on a
//	            kernel without them, so that programs fall back to ordinary calls.
//
// # Doubt
//
// When in doubt, data counts as durable, because a missed bug is better than a false alarm:
//
//   - Creating, renaming, linking and deleting are durable at once, without a sync of the
//     directory. A new file that was never synced remains, and is empty.
//   - A sync covers its whole file, even if it is a synchronous write of one range. msync covers
//     all shared mappings. A change that is concurrent with a sync may survive.
//   - Changes that the Disk does not see are durable: those of other processes, of a file that was
//     outside the directory at the time, of reflink ioctls, and of mappings that only mprotect made
//     writable.
//   - A file is treated as synced if it is unreadable, or if its record would exceed the limits of
//     256 MiB and 1,024 files for each Disk. A real kernel also writes dirty pages back at will.
package disk
