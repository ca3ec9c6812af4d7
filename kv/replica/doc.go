// Package replica is one replica of one partition: the Raft core, the state machine, and the order
// between them and the node's log. It is a deterministic state machine driven by kv/node.
//
// In a turn of the event loop the node passes in messages, writes, reads and completions. Turn then
// proposes and requests read grants once for all of them, sends the core's messages, adds what must
// become durable to the node's log batch, and starts at most one apply job. The state machine
// belongs to that job while it runs, and to the loop otherwise, so it needs no lock.
//
// Invariants:
//
//	REP-1  An entry is applied only when it is committed and durable here (RAFT-3), so that the
//	       engine never has what the log could lose.
//	REP-2  Entries are applied once, in order, without gaps (kv/machine panics otherwise).
//	REP-3  A write gets a result only from the entry it proposed: same index and same term. Another
//	       term at that index proves that it was not applied.
//	REP-4  A write that was appended, and whose outcome is open when leadership is lost, ends as
//	       Unknown, never as a definite failure.
//	REP-5  A linearizable read runs after a grant, in a state that has applied at least the granted
//	       index.
//	REP-6  Each waiter is completed exactly once.
//	REP-7  Replicas compare state hashes at every multiple of HashEvery. A replica whose state a
//	       majority contradicts, or that no majority has, stops its node.
//	REP-8  The commands of all pending writes have at most twice Raft.MaxUncommittedBytes together,
//	       or there is only one: neither a hanging state machine nor many writes exhaust the memory.
//	REP-9  A leader whose state machine hangs steps down, and such a replica does not campaign.
//	REP-10 The log is compacted only up to what the engine holds durably (SNAP-11, SNAP-19), and has
//	       at most about two to three times CompactBytes of applied entries, unless REP-11 needs
//	       more.
//	REP-11 A leader keeps the log for followers that are active but behind, or are receiving a
//	       snapshot, up to pinPatience times CompactBytes.
//	REP-12 Every snapshot transfer that the core requested ends: the core is told, or has cancelled
//	       it; its export is closed, at the latest with the job that uses it (LIVE-04).
//	REP-13 The core learns of a snapshot only when the engine holds it durably (SNAP-12, SNAP-17). A
//	       crash in between is completed at the start; any other contradiction of log and engine is
//	       ErrDamaged (SNAP-15).
//	REP-14 A Change names a target state. It may be repeated, takes at most one step at a time, and
//	       a learner is promoted only when it has caught up (MEMB-12).
//	REP-15 After Stop nothing is sent, persisted, failed or requested any more, and the replica
//	       becomes Idle as soon as its jobs have ended.
//	REP-16 Reach only depends on the target and the configuration. Voters are replaced in one joint
//	       change, by replicas that are active and have caught up; targets of an older epoch are
//	       ignored.
//	REP-17 Only a follower gathers committed entries before it applies them, for at most ApplyDelay,
//	       and not while reads are pending.
//	REP-18 While the gate is closed, a leader proposes no command, and the gate opens after at most
//	       gateTime. The view taken behind it has all commands of its log. Confirm succeeds only if
//	       this replica still leads, in the same term and behind the same gate, at a time after it
//	       was called.
//	REP-19 A Watch gets each change behind its position once, in the order of the log, or learns that
//	       this replica does not know them all. Watches delay nothing: those that fall behind read
//	       the log by themselves. What a Watch delivers exceeds its credit by one result at most.
//	REP-20 A leader adds to the lease time only what its clock measured in this leadership, and no
//	       moment twice.
//	REP-21 A write that a transaction blocks is proposed again when a promise has ended, as long as
//	       this replica leads; a linearizable read is tried again then, on any replica. Both wait for
//	       at most lockPatience election timeouts, and writes that end so had no effect.
//	REP-22 One run of the apply job holds a bounded amount of results, however small its entries
//	       are. If it stops early, its reads wait until all its entries are applied.
package replica
