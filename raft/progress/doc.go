// Package progress tracks the replication progress of one follower, as its leader sees it, and
// limits what is in flight. It sends nothing itself.
//
// A follower is in one of three states, which only transition changes; it panics on an illegal
// change:
//
//	Probe      the leader looks for the last common entry: one append at a time, the next one after
//	           a response or Resume.
//	Replicate  the logs are known to agree up to next-1, unless something was lost: appends are
//	           pipelined, bounded in number and bytes.
//	Snapshot   the follower needs compacted entries. It gets no appends until it acknowledged enough
//	           (CaughtUp) or the transfer ended (SnapshotEnded).
//
// Invariants (RAFT-7 of package raft), checked by Check:
//
//	PROG-1 match < next.
//	PROG-2 match never goes back.
//	PROG-3 Appends in flight are ascending, within (match, next), and only in Replicate.
//	PROG-4 At most MaxAppends of them, and at most MaxBytes bytes unless it is a single one.
//	PROG-5 While paused, waiting for a fetch, or in Snapshot nothing is sent.
//	PROG-6 After AwaitRoom the follower is not ready until there is that much room, so an entry
//	       that does not fit is not fetched again and again.
//	PROG-7 A large probe is repeated without its entries. Heartbeats overtake appends, so on a slow
//	       link the copies would otherwise pile up faster than they are delivered.
package progress
