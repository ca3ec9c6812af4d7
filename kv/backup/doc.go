// Package backup has the files of backups.
//
// A backup is a point-in-time copy of all keys with their TTLs, and of the users: a header, blocks
// of entries in the order of partition and key, and a record that ends it (docs/formats.md). An
// incremental backup has only what has changed since its parent, and the keys that were deleted. It
// is made by comparing the keys of the cluster with the earlier backups, so the cluster needs no
// history.
//
// The package reaches files through env.FS. So the simulation makes backups, too.
//
// Contract, by number:
//
//	BAK-1  A backup that is incomplete or damaged is never taken for whole. A file gets its name
//	       after its content is durable.
//	BAK-2  Memory is bounded, whatever the size of the cluster.
//	BAK-3  An increment is only made if the earlier backups are whole and of the same cluster.
//	       Otherwise the backup is full, and Directory.Parent or a ChainError says why.
//	BAK-4  Whoever restores reads everything first: nothing is written unless all is intact.
//	BAK-5  No file is replaced that is not a backup (IsBackup).
//	BAK-6  The TTL that a chain yields for a key is at least what the key had left at the last
//	       backup, and at most 4 s and 1% more, whatever the clocks showed.
//	BAK-7  The backups of each cluster in a directory are a separate Series. A backup never continues
//	       or deletes the backups of another cluster.
package backup
