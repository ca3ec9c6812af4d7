// Package usage measures the keys and keyspaces of a node's replicas and how full its disk is, and
// adds up the key counts of a cluster.
//
// Keys are counted by reading an engine snapshot in the background. Running totals would be always
// current, but each write would have to read its key first to know whether the key is new. A count
// depends only on the stored data, so it needs no special handling of restarts, Raft snapshots,
// restores or the data of older releases.
//
// # Invariants
//
//	USAGE-1  Nothing is measured unless a status request asks for it, and a replica is not counted
//	         again until it has applied another entry.
//	USAGE-2  However often it is asked for, counting takes 2 % of one core on average. The only
//	         exception is the first count of a partition that the node leads. Within that budget,
//	         a status has the counts of its applied indexes. Beyond it, a status has older counts,
//	         with their age.
//	USAGE-3  A status request waits at most half a second, even if the disk hangs.
//	USAGE-4  The totals of a cluster include each partition once, and say how many partitions are
//	         missing. They never include the metadata group.
//	USAGE-5  Key counts leave out keyspaces, which keep running totals. Those are read on their
//	         own, so a status has them for its applied indexes even while counting is behind.
package usage
