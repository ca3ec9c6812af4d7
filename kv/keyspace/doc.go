// Package keyspace is the state machine behind etcd's API. A keyspace looks like one etcd cluster:
// it has keys with revisions, a history of their changes, and leases. It consists of records in the
// partition that its name hashes to, so the log, Raft snapshots, moves and repair carry it like any
// other state. docs/internals/formats.md specifies the records.
//
// Package machine passes commands and queries to the Set of a partition, as messages of package
// etcdpb. The package is deterministic. Time is an argument, and comes from the log.
//
// # Keys and history
//
// A key's head holds its revisions, its version and its lease, but not its value. That is stored
// once, in the change that wrote it, which the head points to. Changes are sorted by revision, so a
// watch reads them with one scan. A replaced head is kept under the key and the revision that
// replaced it, so a read in the past takes one seek. A deleted key keeps a head, its tombstone,
// which is buried: it is kept apart, where only watches and reads in the past look for it.
//
// Compaction only moves the compacted revision, below which reads and new watches fail. A little
// later the horizon follows, and sweeps delete the records below it. In between, a watch that is
// just behind can still catch up.
//
// # Counting
//
// Each response to a range has the number of all its keys, whatever its limit. A replica therefore
// remembers its counts for blocks of keys, in a census. The churn lists the keys that were recently
// created or deleted, and carries a census to another revision. Both are only kept in memory, and
// start empty after a restart or a Raft snapshot.
//
// # Replacements
//
// A keyspace has two sides in the engine, and uses one. A load that replaces its contents fills the
// other side while clients go on. Its last step switches sides, and deletes the old one.
//
// # Upgrades
//
// A keyspace is upgraded when its partition reaches feature.LevelQuotas. Until then it writes
// exactly what older programs do: it has no settings, buries nothing, and ETCD-8 to ETCD-11 do not
// hold.
//
// # Invariants
//
//	ETCD-1  A request that changes keys raises the revision by exactly one, and changes each key at
//	        most once. The revision is stored together with the changes, and never decreases.
//	ETCD-2  A request that fails changes nothing. Results do not depend on where batches end.
//	ETCD-3  A read at a revision that is not compacted sees the keys as they were then. All changes
//	        from the horizon on can be read, and those after it with the values that they replaced.
//	ETCD-4  A lease ends only when it is revoked, or a TTL of lease time after its last renewal. Its
//	        keys are deleted in one revision, by the same entry.
//	ETCD-5  Sweeps delete at least as many changes as are made meanwhile, and a keyspace compacts
//	        itself when its history exceeds a limit.
//	ETCD-6  The work and the result of each request are bounded. The work grows about linearly with
//	        the records that the request examines and changes, whatever else is in its batch.
//	ETCD-7  After a restore or a recovery, the revisions of every keyspace exceed those of the old
//	        cluster, and all older ones are compacted.
//	ETCD-8  Keys that earlier requests have deleted add no work to a range or a comparison at the
//	        current revision.
//	ETCD-9  Puts and new leases are rejected exactly while the keys and the history reach the quota.
//	        That ends by itself if the keys alone are below it.
//	ETCD-10 The retention time compacts a revision no sooner than that long after the next one was
//	        written, and about an eighth later at most. The limits on size take precedence.
//	ETCD-11 A watch can start at the current revision. One that spans a drop or a load ends as
//	        compacted.
//	ETCD-12 The count of a range is exact. Once a replica has counted keys, it does not read them
//	        again for another count, apart from a block at each end of the range, as long as its
//	        churn reaches the revision. The memory for that is bounded, and no command depends on it.
//	ETCD-13 A cached record equals that of the engine, or the write that the batch is about to make.
//	ETCD-14 All pages of a range are read at one revision, from replicas that have applied at least
//	        as much as the one that has served the first page.
//	ETCD-15 Queries for a small share of the changes read the others once between them, as long as
//	        their HistoryIndex has room.
//	ETCD-16 From feature.LevelReplacement on, a load changes nothing that clients can see in a
//	        keyspace with keys or leases, until its last step replaces all of them.
package keyspace
