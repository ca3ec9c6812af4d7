// Package recovery builds a working cluster from the surviving nodes after a majority has been lost
// permanently. Raft cannot do this, because the survivors do not know what the lost nodes
// acknowledged.
//
// Inspect describes what a stopped node holds. Decide, a pure function, turns all inspections into
// a Plan: for each group it chooses the replica with the most up-to-date log, as an election would.
// Apply builds a new data directory from the old directory of each node in the plan, in which each
// chosen replica is the only voter of its group. The metadata group starts with an empty log and a
// table that marks the other nodes as removed. When the nodes start, the placement driver
// re-creates the missing replicas as usual.
//
// # Invariants
//
//	RECO-1  Inspect and Apply change nothing in the old directory, so it remains a valid data
//	        directory for the old cluster. Apply holds its lock.
//	RECO-2  The new directory appears atomically, and after a crash Apply starts over. In a
//	        directory that already existed, IDENTITY appears last, and no node starts without it.
//	RECO-3  The new cluster has a different name, and therefore a different id in each handshake and
//	        log, so nodes of the old cluster are rejected. Its random id makes clients of the old
//	        cluster stop. Logs get new store ids, so that two recoveries of the same data cannot mix
//	        either.
//	RECO-4  A group gets exactly one replica, and all entries in its log count as committed. These
//	        are the acknowledged entries, as far as the replica has them, and possibly some
//	        unacknowledged entries. Every other replica is later copied from it by a Raft snapshot,
//	        since its log starts after those entries.
//	RECO-5  A group without any surviving replica starts empty, and only if the caller accepts that.
//	        If a majority of every group has survived, Decide returns an error: nothing is lost, and
//	        the nodes only have to be started. An old copy of a node does not count as a survivor.
//	RECO-6  Apply rejects data that has changed since it was inspected.
//	RECO-7  Every write in the new cluster gets a higher version than any that the old cluster
//	        assigned, even in lost entries and lost partitions (package versions). Keys keep their
//	        versions. The same holds for the revisions of keyspaces (ETCD-7).
package recovery
