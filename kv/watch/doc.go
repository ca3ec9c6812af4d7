// Package watch delivers the changes of keys to the watches of one partition. It is a deterministic
// state machine driven by kv/replica, which it sees only through the interfaces Log and Host.
//
// Changes are not stored a second time: a Hub decodes them from the Raft log. Most entries change
// exactly what their command says. For the few that do not, such as a write whose condition failed,
// the state machine stores the actual effect in its journal, and the Hub keeps the newest effects
// in a bounded history in memory.
//
// A watch is either live or lagging. Live watches have seen every change up to one common index, so
// each new entry is decoded once for all of them. Lagging watches catch up in jobs that read older
// entries off the event loop, and then become live.
//
// No timer delays a change: live watches get it in the turn in which its entry is applied. Changes
// are batched only by load, because a busy replica applies more entries at a time.
//
// Invariants (together they provide REP-19):
//
//	HUB-1  A watch receives each change of its keys after its position exactly once, in log order,
//	       or it is told that the history is gone. It never skips a change silently.
//	HUB-2  Watches delay neither the log nor each other. At most one catch-up job serves a Hub's
//	       watches at a time, and watches that need the disk alternate with those that do not.
//	HUB-3  A watch exceeds its credit by at most one result, and that result is complete.
//	HUB-4  Every watch ends exactly once: when its credit is used up, its time is over, its history
//	       is gone, or the replica stops or loses the leadership.
//	HUB-5  The history is bounded in entries and in bytes, and knows what it has forgotten.
//	HUB-6  A watch is only told that the history is gone if the log or the journal lacks an entry
//	       after its position, or the partition was restored there. The position of a live watch
//	       with credit keeps ahead of compaction, and is current when the watch is dropped.
package watch
