// Package server assembles a production node from its data directory, log, engine, event loop,
// node, transport and services, which share one port. It only connects these parts, and starts and
// stops them in the right order. Each part has its own package and invariants.
//
// # Invariants
//
//	SRV-1  Start returns with the node serving, or with an error that says what to do. An error
//	       leaves nothing behind: no port, lock, goroutine or file handle.
//	SRV-2  Nothing is sent to peers or clients before the data directory is marked as having a log.
//	SRV-3  Stop completes every pending request with its true outcome, and flushes the engine. Kill
//	       does neither. It behaves like a crash, except that the files are closed and unlocked, so
//	       that the node can be restarted in the same process.
//	SRV-4  After a failure of its log or engine, and until it is stopped, a node responds to health
//	       checks with NOT_SERVING, to requests with UNAVAILABLE, and to Status with the reason.
//	       Failed delivers the reason once.
//	SRV-5  Stop waits up to 2 s for other nodes to take over this node's leaderships before it
//	       rejects requests.
//	SRV-6  The members' addresses are saved in the file PEERS whenever the cluster changes them,
//	       and are read at startup. An unreadable PEERS is logged and harmless. The initial members
//	       of the cluster are fixed at the first start (datadir.Dir.InitialMembers).
//	SRV-7  Damaged data is set aside at a start, once the other nodes have verified their copies
//	       (HEALTH-7). The node then waits without a replica until they replace it (package datadir).
//	       A node that finds damage while it runs stops for that purpose, and no earlier.
//	SRV-8  Each run is recorded before the node talks to other nodes, and the newest runs of its
//	       peers are saved too. These records distinguish a node from copies of its data and from
//	       its old disks (PEER-11).
//	SRV-9  A node that was secure does not start insecure, unless the operator asks for that
//	       explicitly.
//	SRV-10 /livez and /readyz respond from the beginning of Start to the end of Stop. /livez
//	       succeeds unless the event loop has not responded for 10 s. /readyz begins to succeed
//	       under the conditions of NODE-21, and fails again only while the node is stalled
//	       (HEALTH-1), and when it stops or has failed.
//	SRV-11 Redis clients are served only if Config asks for it. They need the same permissions as
//	       gRPC clients. Without TLS they must be on the same machine, unless the node is
//	       explicitly insecure. Stop replies to their commands before it stops anything else.
package server
