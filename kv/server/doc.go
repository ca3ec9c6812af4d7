// Package server assembles a production node: data directory, log, engine, event loop, node,
// transport and services, on one port. It only connects them and orders their start and stop. Each
// part has its own package and contract.
//
// Contract, by number:
//
//	SRV-1  Start returns with the node serving, or with an error that says what to do. After an
//	       error nothing is left behind: no port, lock, goroutine or file handle.
//	SRV-2  Nothing is sent to peers or clients before the data directory is marked as having a log.
//	SRV-3  Stop ends every pending request with its true outcome and flushes the engine. Kill does
//	       neither: it ends like a crash, except that the files are closed and unlocked, so that the
//	       node can be restarted in the same process.
//	SRV-4  After a failure of its log or engine a node answers health checks with NOT_SERVING,
//	       requests with UNAVAILABLE, and Status with the reason, until it is stopped. Failed
//	       delivers the reason once.
//	SRV-5  Stop waits up to 2 s for other nodes to take over this node's leaderships before it
//	       refuses requests.
//	SRV-6  The members' addresses are saved when the cluster changes them (PEERS), and read at the
//	       start. An unreadable PEERS is logged and harmless. The founders of the cluster are those
//	       of the first start (datadir.Dir.Founders).
//	SRV-7  Damage to the log or the engine does not prevent a start. The damaged data is set aside,
//	       and the node waits without a replica until the others replace it (package boot). Damage
//	       found while running is handled at the next start.
//	SRV-8  Each start is recorded before the node talks to others, and so are the newest runs of its
//	       peers. They distinguish nodes from copies and old disks (PEER-11).
//	SRV-9  A node that accepted only callers with certificates does not start open to everybody,
//	       unless the operator says that this is meant.
//	SRV-10 /livez and /readyz answer from the beginning of Start to the end of Stop. /livez is true
//	       unless the event loop has not answered for 10 s. /readyz becomes true with NODE-21, and
//	       false only when the node stops or has failed.
//	SRV-11 Redis clients are served only if Config says so. They need the rights that gRPC asks for,
//	       and without certificates this machine, unless the whole node is meant to be open. Stop
//	       answers them before anything else ends.
package server
