// Package maelstrom tests programs that speak the protocol of Maelstrom
// (github.com/jepsen-io/maelstrom): each node reads messages from its standard input and writes
// messages to its standard output, one JSON object per line. The package starts the nodes, routes
// their messages in memory, provides the services lin-kv, seq-kv, lww-kv and lin-tso, and runs a
// workload with the attack engine. docs/test-your-system/maelstrom.md is the manual.
//
// Programs know the nodes by their Names, and the engine by IDs that count from 1.
//
// # Invariants
//
//	MAEL-1  The first message that a process reads is init. Clients send nothing to a node until
//	        it has answered init and, for the workload broadcast, topology. Messages from peers wait
//	        until then too, unless the process sends to a peer first, because many programs handle
//	        messages concurrently and fail on one that overtakes init.
//	MAEL-2  A message is delivered at most once, and only to the process that ran when it was
//	        sent. Messages with the same latency arrive in the order in which they were sent.
//	MAEL-3  Partitions affect only messages between two nodes. Latency also affects services, but
//	        never clients.
//	MAEL-4  Memory and logs are bounded whatever the nodes print: lines, queues and services have
//	        limits. A full queue drops messages, and the evidence counts them.
//	MAEL-5  A node that breaks the protocol ends the run with an error, and without a verdict.
//	MAEL-6  seq-kv is sequentially consistent and no more: it serves old states, but never one
//	        that is older than a state which the same sender has seen.
//	MAEL-7  A process that ends by itself is reported, even if a fault was about to kill it.
package maelstrom
