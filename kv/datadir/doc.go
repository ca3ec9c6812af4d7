// Package datadir opens a node's data directory and starts the node from it, on real files in
// production and on simulated disks in the simulation. `holdfast check data` reads directories by
// the same rules.
//
//	LOCK            held while a process uses the directory
//	IDENTITY        JSON: cluster, node, initial members, feature level, whether data must exist
//	wal/  engine/   the shared log (kv/wal), and the data of the state machines (env.Engine)
//	REJOIN          the rejoin mark: data was set aside or lost, and there is no new replica yet
//	damaged-N/      the data that was set aside the Nth time: wal/, engine/ and reason.txt
//	PEERS           the address book
//	RUNS, PEERRUNS  the runs of this node, and the latest known runs of its peers
//	CLOSED          exists while the node belongs to a secure cluster
//
// Open locks a directory, and rejects it if it belongs to another node or has lost its data.
// Dir.Start opens the log and the engine, and starts the node. It sets them aside if they are
// damaged and its caller allows that. The caller supplies the functions that open an engine and
// create a node, but every decision about the data is made here.
//
// # Invariants
//
//	DDIR-1  SetAside is durable when it returns: wal and engine have been moved away, and the mark
//	        exists. Their files are neither deleted nor changed, except that an intact log next to a
//	        damaged engine gets its closing frame.
//	DDIR-2  A crash at any point in SetAside leaves the directory either unchanged or with a mark
//	        whose move is incomplete, which the next Open completes under the same number. No crash
//	        leaves an empty directory without a mark.
//	DDIR-3  The mark stays until the log contains a new replica. However often the node restarts in
//	        between, it does not act as any of its old replicas, since a replica that lost its log
//	        could vote twice in one term. The node starts without any replica, and neither votes nor
//	        acknowledges anything. The initial members are removed from IDENTITY, so that the node
//	        does not bootstrap a cluster even without the mark.
//	DDIR-4  An unreadable mark counts as a mark whose move is incomplete. The current data is set
//	        aside again, which costs a state transfer but never breaks a guarantee.
//	DDIR-5  The newest KeptDamaged damaged directories are kept; older ones are deleted.
//	DDIR-6  The small files are replaced atomically. After a crash a file has its old or its new
//	        content, and always the new content if the call had returned. An unreadable PEERS is
//	        reported, but is harmless.
//	DDIR-7  Each start of a node is recorded in RUNS before the node sends any message (BeginRun),
//	        so that peers can distinguish a restart from a second copy of its data. An unreadable
//	        RUNS starts a new history, which peers accept.
//	DDIR-8  A directory is used by one process at a time, and only by the node and cluster it was
//	        created for. It fixes the initial members, though not the current members: a node that
//	        started with a different initial configuration could elect a second leader.
//	DDIR-9  A directory that has lost its log or engine is rejected before anything is created in
//	        it. So is an empty directory, unless the caller states that the node is new
//	        (Options.Create) or has lost its data (Options.Rejoin). Empty or unrelated files do not
//	        count as a log.
//	DDIR-10 From a loss of data until the node has rejoined, only the log that was created after the
//	        loss is opened. Any other log, such as an old copy, may lack votes and acknowledgements
//	        that the node has sent since.
//	DDIR-11 An I/O error, or data that belongs to another node, is reported as an error and changes
//	        nothing.
package datadir
