// Package backup reads and writes backup files.
//
// A backup is a point-in-time copy of all keys with their TTLs, of the keyspaces, and of the users.
// It consists of a header, blocks of entries sorted by partition and key, and an end record
// (docs/internals/formats.md). An incremental backup contains only the keys that have changed or
// been deleted since its parent. It is made by comparing the cluster's keys with the earlier
// backups, so the cluster needs no history.
//
// The package accesses files through env.FS, so the simulation can make backups too.
//
// # Invariants
//
//	BAK-1  An incomplete or corrupt backup is never accepted as intact. A file gets its final name
//	       only after its content is durable.
//	BAK-2  Memory is bounded, whatever the size of the cluster.
//	BAK-3  An incremental backup is made only if the earlier backups are intact and belong to the
//	       same cluster. Otherwise a full backup is made, and Directory.Parent or a ChainError gives
//	       the reason.
//	BAK-4  A restore first reads all its backups, and writes nothing unless they are all intact.
//	BAK-5  A file that is not a backup is never overwritten (IsBackup).
//	BAK-6  The TTL that a chain yields for a key is at least what the key had left at the last
//	       backup, and at most 4 s and 1% more, whatever the clocks showed.
//	BAK-7  The backups of each cluster in a directory are a separate Series. A backup never
//	       continues or deletes the backups of another cluster.
//	BAK-8  A backup names what it lacks, and never causes the deletion of one that has it.
package backup
