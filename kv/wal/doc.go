// Package wal implements a node's write-ahead log: one sequence of checksummed frames in segment
// files, shared by all Raft groups of the node, so that one fdatasync makes the work of all of them
// durable. docs/internals/formats.md describes the bytes.
//
// The event loop fills a Batch, and a job off the loop passes it to Log.Commit, which writes one
// frame and syncs it. Calls of Commit must not overlap. Log.ReadEntries may run concurrently with a
// Commit, and sees what earlier commits made durable. The package starts no goroutines.
//
// A mark (raft.Mark) compacts a group's log: the log then starts after the mark's index. Once no
// group needs the oldest segments, Log.Prunable returns true, and Log.Prune, which is called like
// Commit, deletes them. Every segment except the first begins with a checkpoint of the states of
// all groups, so that no state is lost when earlier segments are deleted.
//
// # Invariants
//
//	WAL-1  A Commit that returned nil survives any crash: frame, segment file and
//	       directory entries are synced before it returns.
//	WAL-2  A frame is recovered atomically. A group's hard state and the entries that came with it
//	       share a frame, so neither outlives the other.
//	WAL-3  Recovery yields a prefix of the commits that holds at least every commit that returned
//	       nil, and at most one more: only one frame is ever unsynced.
//	WAL-4  New entries replace all entries from their first index on. Nothing is physically
//	       truncated, so a crash cannot separate the truncation from the write.
//	WAL-5  Damage to any frame that has a successor, or a missing segment, is a *CorruptError, so
//	       data is never silently dropped. Only the newest frame can be mistaken for a torn write,
//	       and Close appends a closing frame that removes this ambiguity.
//	WAL-6  A frame is valid in one place only: its checksum covers cluster, node, store,
//	       segment and offset, and it names its predecessor's checksum. Old bytes, moved
//	       bytes and payloads that look like frames never parse as frames.
//	WAL-7  The first failed write or sync is final: all later calls return the same error, and no
//	       sync is retried in the hope that it now succeeds.
//	WAL-8  What Open returns is on disk, not just in a page cache that an earlier
//	       process filled: the newest frame is written again and synced first.
//	WAL-9  A segment is deleted only after a floor above it is durable. The floor, which is the
//	       oldest needed segment, is raised only past segments that hold no entry above any group's
//	       mark. So deleted segments may reappear after a crash in any combination, since they are
//	       below the floor. A missing segment at or above the floor is damage.
//	WAL-10 The term of the entry at a mark's index determines whether the entries after the mark are
//	       kept, in the same way during commits and recovery. A mark at or below the group's current
//	       mark is ignored.
//	WAL-11 The log permanently remembers the newest replica of each group. A new replica, which has
//	       a higher generation, inherits nothing from its predecessor. A tombstone ends a replica
//	       that has no successor, and prevents its id from ever being used again.
//	WAL-12 A log whose newest segment is missing or truncated is detected as damaged, and not
//	       mistaken for a shorter log. The note (newest.go) durably names the segment before any
//	       batch is written to it.
//
// Prune limits how many segments idle groups can pin. It rewrites their last few entries into the
// active segment, at most 1 MiB per call and at most a quarter of the space that this frees. A
// group with more entries above its mark keeps its segments, so the code that compacts logs must
// not neglect idle groups with large logs.
//
// The index takes 40 bytes of memory for each section above the mark, and 16 bytes for each term
// among them. There is one section for each hand-off with entries, and more for a hand-off larger
// than 256 KiB. The memory is released once a mark covers the section.
//
// Recovery cannot know what a now empty directory used to hold, so a node compares Recovery with
// its engine and its identity file. Options.MustExist rejects an empty directory before a new log
// is created in it.
package wal
