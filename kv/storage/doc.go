// Package storage implements env.Engine on Pebble. Its subpackage memory implements env.Engine in
// memory for the simulation, and the tests here run against both. No other package imports Pebble.
// Files adapts Pebble's file system (vfs) to env.FS, and the engine runs on any env.FS.
//
// Neither engine has a write-ahead log, because the Raft log is the redo log. Batches applied since
// the last flush may be lost in a crash. What survives is a prefix of the applied batches, each of
// them complete.
//
// # Contract
//
// Batches copy their keys and values. A batch belongs to the engine that created it and is consumed
// by Apply. Reusing it, or applying it to another engine, panics. An empty range (lo >= hi) writes
// nothing, and a Scan over it finds nothing.
//
// The first error of a write, a flush or of the engine's background work is final: it is reported
// to OnFailure and returned by every later call. Damage is the exception (STO-9). Reads report
// any damage that they encounter, and never skip it.
//
// The Pebble engine supports concurrent readers, writers (of different keys) and flushes. A Flush
// with nothing to flush is free.
//
// Small batches are collected in a buffer, where Get finds them, and are written to Pebble together
// (buffer.go). GetEach, Scan, Snapshot and Flush drain the buffer first, so they may block like a
// write.
//
// An open engine snapshot blocks neither flushes nor compactions, but retains the data that they
// would drop. Reading a snapshot in pieces, with a separate Scan for each, costs one seek per piece
// (tens of microseconds). Unlike an open iterator, it pins no files in between.
//
// ReadPebble and VerifyPebble read the files of an engine that is not open, without changing them.
// Pebble.Scrub verifies those of an open one.
//
// # Invariants
//
//	STO-1  A batch becomes visible, and survives a crash, atomically.
//	STO-2  What survives a crash is a prefix of the applied batches, which includes at least every
//	       batch applied before the last Flush that returned nil.
//	STO-3  A snapshot does not change.
//	STO-4  Damage to the files causes an error or, at worst, the loss of a suffix of the batches,
//	       but never a state that no prefix of the batches produces. Such a loss occurs if Pebble's
//	       manifest is damaged: Pebble treats any bad record in it as a torn tail and ignores the
//	       rest, in about half of the cases without an error, and may lose everything. So the
//	       engine's owner must compare the applied index with the start of its log, and reject a gap
//	       (mutant SNAP-15).
//	STO-5  A scan that steps over many deleted or overwritten entries in a row leaves a gap, which
//	       later scans skip with one seek (gaps.go). A gap has no live key in the state that is
//	       read with it. Gaps are only kept in memory.
//	STO-6  Reads, snapshots and Size do not wait for the syncs of flushes and compactions, and
//	       neither does Apply until Pebble stalls writes.
//	STO-7  With PebbleOptions.Reserve, a compaction never fills the disk. It is canceled and
//	       repeated later, which is not a failure (room.go).
//	STO-8  Deleted data returns its disk space without further writes, wherever it is a considerable
//	       part of the tables. The work for that is proportional to the deleted bytes (reclaim.go).
//	STO-9  Damage in a table fails only the reads and the compactions that need the damaged block.
//	       Those compactions are repeated at a bounded rate, and reported to OnDamage.
package storage
