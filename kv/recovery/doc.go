// Package recovery makes a working cluster of the nodes that are left when a majority is lost for
// good. Raft cannot do that: what is left does not know what the others acknowledged.
//
// Inspect says what a stopped node holds. Decide, a pure function, makes a Plan of all inspections:
// for each group it chooses the replica with the newest log, as an election would. Apply makes a
// new data directory from that of each node in the plan, in which a chosen replica is the only
// voter of its group. The metadata group starts with an empty log, and a table that has the other
// nodes as removed. When the nodes are started, the placement driver has the missing replicas
// copied as usual.
//
// Contract, by number:
//
//	RECO-1  Inspect and Apply change nothing in the old directory, which therefore still is that of
//	        a node of the old cluster. Apply holds its lock.
//	RECO-2  The new directory appears complete or not at all; after a crash Apply starts over. In
//	        a directory that existed before, IDENTITY appears last, and no node starts without it.
//	RECO-3  The new cluster has another name, and so another id in each greeting and log: nodes of
//	        the old one are refused. Its random id makes clients of the old one stop. Logs get new
//	        store numbers, so that two recoveries of the same data do not mix either.
//	RECO-4  A group gets exactly one replica, and all entries in its log count as committed: those
//	        that were acknowledged, if it has them, and perhaps some that were not. Each other
//	        replica is copied from it later, by snapshot, since its log starts after them.
//	RECO-5  A group without any replica begins empty, and only if the caller accepts that. If a
//	        majority of every group is there, Decide refuses: nothing is lost, and the nodes only
//	        have to be started.
//	RECO-6  Apply refuses data that has changed since it was inspected.
//	RECO-7  Every write in the new cluster gets a higher version than the old cluster gave out, in
//	        lost entries and lost partitions too (package versions). Keys keep their versions.
package recovery
