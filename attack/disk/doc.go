// Package disk simulates power losses and disk errors for unmodified programs. SIGKILL leaves the
// page cache intact, so it cannot reveal a missing fsync. A Disk is a sandbox.Handler that follows
// a program's writes, changes of names and syncs in one directory. PowerLoss then turns the
// directory into one of the states that a real power loss could leave, as package crash decides.
//
// Before a call changes a file, the Disk saves the blocks that it will overwrite or cut off. Before
// a file loses a name, the Disk links it into a directory beside its own. A sync discards what was
// saved. So the cost depends on the bytes written and not on the size of the file. Only a file that
// is mapped for writing has all its data saved, since stores to memory cannot be intercepted.
//
// The Disk also chooses when to crash. It groups the calls into sites, and after Arm it stops the
// program at a site that has had the least attention.
//
// # Invariants
//
//	ROLLBACK-1  A power loss never takes data that was written before a successful sync of it
//	            began. fsync and fdatasync cover their file, and sync and syncfs everything. msync
//	            with MS_SYNC, and writes with O_SYNC, O_DSYNC, RWF_SYNC or RWF_DSYNC, cover their
//	            own pages and the size. sync_file_range is not a sync: it flushes neither metadata
//	            nor the drive's cache.
//	ROLLBACK-2  A power loss may undo any other write, truncation, allocation or change of a name,
//	            within the rules of the Filesystem, except in the cases of doubt below.
//	ROLLBACK-3  The record belongs to the inode. It follows a file through renames and hard links,
//	            and is never applied to a later file with the same name or inode number.
//	ROLLBACK-4  The end of a program syncs nothing. A power loss also takes what earlier programs
//	            on the same Disk left unsynced.
//	ROLLBACK-5  Only files and names below the directory are changed.
//	ROLLBACK-6  If a call could not be inspected, it may have been a sync. PowerLoss then changes
//	            nothing and returns an error.
//	ROLLBACK-7  io_uring and Linux AIO, whose syncs no filter can see, fail with ENOSYS as on a
//	            kernel without them, so that programs fall back to ordinary calls.
//	ROLLBACK-8  A file that exceeds the limits, or cannot be read, counts as synced, and Usage
//	            names it.
//	ROLLBACK-9  After a failed sync its data remains readable, but no later sync saves it. A power
//	            loss takes it, except in the pages that were written again. Mapped files are the
//	            exception: a store cannot be seen, so their data merely remains unsynced.
//	ROLLBACK-10 With Options.WriteBack, a power loss takes no change that is older than that.
//
// # Doubt
//
// When in doubt, data counts as durable, because a missed bug is better than a false alarm:
//
//   - A change that is concurrent with a sync may survive.
//   - Changes that the Disk does not see are durable: those of other processes, of a file that was
//     outside the directory at the time, and of reflink ioctls. So are renames into and out of the
//     directory, modes and times.
//   - A sector has its synced contents or its newest ones, never a version in between.
//   - Only the newest 1,024 unsynced changes of names can be lost. A real kernel also writes dirty
//     pages back at will.
package disk
