// Package netsim is a simulated world for programs written against kv/env: virtual time, a network,
// processes with clocks and disks, and faults in all of them. It treats messages and files as
// opaque bytes.
//
// A World is single-threaded. Step executes the next event; everything a program
// does happens inside its callbacks. All randomness comes from the seed.
//
// # Invariants
//
//	SIM-1  The same seed, configuration and calls produce the same execution, byte for byte, in any
//	       process. TraceHash verifies this.
//	SIM-2  Random draws are keyed by identity, and never come from a shared stream. The fate of a
//	       message depends on (seed, link, channel, millisecond of sending, ordinal in that
//	       millisecond), the latency of a job on (seed, process, lane, millisecond, ordinal), and a
//	       power loss on (seed, disk, number of earlier losses) and, for contents, on the file. So
//	       removing one message or fault does not affect the draws of other links, nor the draws of
//	       its own channel from the next millisecond on. A plain ordinal would shift all later
//	       draws.
//	SIM-3  Events are executed in the order (virtual time, order of scheduling).
//	       Virtual time only moves between events.
//	SIM-4  The host keeps the contract of kv/env (ENV-1 to ENV-5). Once an incarnation
//	       is over, or its machine has crashed in the middle of a callback, its calls
//	       have no effect and it is never called again.
//	SIM-5  Each event, and each start, is one callback into one program, followed by Turn. A job's
//	       Run is an event without a Turn. A paused or slow process handles its queued inputs in
//	       arrival order, one per event, or Config.InputsPerTurn at a time.
//	SIM-6  A job is Run after its lane's latency, counted from when the job before it
//	       was Run and the time charged to that job has passed. A crash before Run loses the job; a
//	       crash between Run and Done leaves the work done and unacknowledged.
//	SIM-7  A message is lost when its link is cut at the time it is sent or at the time it would
//	       arrive. Messages of an earlier incarnation still arrive. Messages to oneself always
//	       arrive, in order, at the same time. A message that was changed after Send causes a panic
//	       on delivery, because sender and receiver share its memory.
//	SIM-8  Written bytes are visible at once and durable after Sync or SyncData
//	       of their file. Directory changes are durable after SyncDir, whatever
//	       happened to the file.
//	SIM-9  After a power loss, each sector of a file has its content from the last sync or from one
//	       of the writes since. A torn sector mixes two consecutive such versions. No other content
//	       is possible, and space that was never written reads as zeros. Each unsynced directory
//	       change either survives or is lost, and a rename within one directory is atomic. In prefix
//	       mode, a prefix of each file's writes and of the directory changes survives. A kill loses
//	       nothing.
//	SIM-10 A failed sync drops the data that it should have written (unless KeepDirty is set). Reads
//	       still see the data, later syncs succeed without writing it, and a power loss discards it.
//	SIM-11 The monotonic clock of a process never goes backwards, runs at the clock's rate, and
//	       starts at an arbitrary value in each incarnation. Only the wall clock jumps.
//	SIM-12 Stats counts what took effect, when it took effect; ProcessStats, DiskStats, LaneStats
//	       and LinkStats count the same for one process, disk, lane and link.
//	SIM-13 Damage at rest (Disk.FlipBit, Rot, Truncate, late Misdirection) changes both the visible
//	       and the durable content. It changes nothing else.
package netsim
