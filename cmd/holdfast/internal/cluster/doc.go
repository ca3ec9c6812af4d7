// Package cluster has the commands that show and change the nodes of a running cluster. In a
// sharded cluster partitions move automatically to their target nodes, which the metadata group
// chooses; the commands change nodes and wait (Mover). In an unsharded cluster operators change the
// members.
//
// Invariants:
//
//	CLUS-1  Commands are declarative and idempotent: they can be interrupted and repeated, and exit
//	        with 0 once the requested state is reached.
//	CLUS-2  A command that exits with another code says whether the change continues.
//	CLUS-3  A node is added to a group only after it reported its id, its cluster and the id of
//	        its log; its replica is created only for that log.
//	CLUS-4  A node counts as empty only if the placement driver reports the replicas and
//	        targets of each group, and the node is in none of them.
//	CLUS-5  A command that waits for replicas to move gives up after --wait without progress.
//	CLUS-6  If the driver does not respond, a warning replaces the data that only it has.
//	CLUS-7  A command for the other kind of cluster changes nothing, exits with exit.Denied, and
//	        says what to do instead.
//	CLUS-8  An overview has the problems of `cluster status` in the same words, each with the
//	        command that fixes it or shows more.
//	CLUS-9  If a node does not respond, its row says why, and the other rows are complete. A
//	        History keeps the node's earlier samples for an hour, also across a restart.
//	CLUS-10 An overview adds three problems to those of CLUS-8: a nearly full disk, a certificate
//	        that expires soon, and mixed versions. What a node does not report is "unknown", not 0.
//	CLUS-11 `cluster status`, `check cluster` and an overview have the same problems and warnings
//	        about keyspaces, in both kinds of clusters. A warning never changes an exit code.
package cluster
