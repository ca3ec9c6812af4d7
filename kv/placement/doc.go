// Package placement defines the records of the metadata group and decides how they change: the
// nodes of the cluster, the nodes of each partition, and when a partition moves. It is pure: it is
// given the time, the records and the reports of nodes, and returns what to write. Package hashing
// computes where partitions belong; this package gets them there safely.
//
// # Records
//
// They are ordinary keys of the group MetaGroup, which has no others:
//
//	cluster   the parameters of the cluster: partitions, replicas, seed
//	node/ID   a node: address, store, weight, zone, and whether it is up, draining or removed
//	part/G    a group: epoch, target nodes, initial replicas. The metadata group has one, too.
//	users     who may do what (package users), once an operator has changed that
//
// Decode makes a State of them, the table. From any table, however old, a node learns the target of
// the groups that it leads (Target) and the groups that begin in its store (InitialGroups).
//
// # Contract
//
// The leader of the metadata group creates a Driver when it is elected, passes it every report
// (HandleReport), and calls Step with the newest State at Deadline and after each transaction. What
// Step or a command returns is written as one command of the state machine (Txn.MachineOps), one at
// a time. An old State, two drivers, a write with an unknown outcome, and reports that are lost,
// late, duplicated or reordered cost time, never safety. A report is answered with the table, if
// that is newer than the node's, and with Gone.
//
// The time must not go back. Each store reports about every DriverConfig.ReportEvery.
//
// # How partitions move
//
// The goal is hashing.Place for all nodes that are Up and not dead. Each step towards it changes
// the target nodes of a group and raises its epoch; the next one waits until the group's leader
// reports that the target is reached. A step adds replicas, drops surplus ones, or replaces some,
// the dead first, within the limit of PLACE-6. Only replicas that the goal needs are copied. A goal
// that is recomputed half-way is no farther away, so a new driver adds no copies.
//
// A node is dead after DriverConfig.DeadAfter without a report. Its replicas are then re-created
// elsewhere, except voters that have no replacement while there are too few replicas (keepDead). If
// it returns earlier, nothing has changed. If it returns later, its replaced replicas are
// destroyed, and it gets a share again after a probation that doubles with each death. A driver
// remembers only the table: a new one forgets probations.
//
// The metadata group has 1, 3 or 5 voters (MetaVoters). Live members stay.
//
// Each node leads its share of the partitions, or few nodes lead all of them while nobody is busy
// (leaders.go). What was chosen is in the table: the first of the target nodes.
//
// A draining node keeps replicas that no other node can take: with three nodes and three replicas
// nothing moves until a fourth node joins. A forced drain (Node.Forced) gives them up.
//
// # Invariants
//
//	PLACE-1  Each transaction is conditional on the versions of all records that it writes, and
//	         always writes that of the cluster, whose version is thus that of the newest change. So
//	         a decision, which rests on all records, takes effect only on the State it was made on,
//	         and at most once (SHARD-10).
//	PLACE-2  Decoded records are valid, alone and together: ids and stores are unique, groups belong
//	         to this cluster and to known nodes, no record is newer than that of the cluster.
//	         Everything has one encoding, and a bound. Records are never deleted. Unknown ones are
//	         an error.
//	PLACE-3  A change of a group's target raises its epoch by one; nothing lowers it (SHARD-06).
//	         Initial never changes.
//	PLACE-4  A move begins only while fewer than MaxMoves partitions move, and while its receivers
//	         and its leader take part in fewer than MaxMovesPerNode. A move counts until its leader
//	         reports that it is done, but not while the group has no leader (SHARD-17) or is being
//	         created.
//	PLACE-5  The target of a group changes only while its leader is known, and after the previous
//	         target was reached: a settled configuration of this epoch; or if a target node is dead,
//	         draining or removed.
//	PLACE-6  Of n target nodes, d of them dead voters, at most max(1, (n-1)/2 - d) are not yet
//	         voters, or no more than before; except where a group grows. So the old voters outvote
//	         the new ones where possible. An added node reported recently and is not on probation,
//	         and so did a majority of the target.
//	PLACE-7  A replica is gone only if a settled configuration of its generation or a later one
//	         lacks it (CONF-4). That remains true (MEMB-14).
//	PLACE-8  The id of a removed node, and the store of another node, are never accepted. No node is
//	         removed while it is a member of a group or, by force, while a group has no majority
//	         without it.
//	PLACE-9  The same calls give the same results. Memory is bounded by MaxPartitions, MaxReplicas
//	         and maxContacts.
//	PLACE-10 Without faults the table reaches the goal, the groups reach the table, and nodes hold
//	         nothing else, except learners of configurations that were never committed: their ids may
//	         still be assigned, so they stay until the group's generation has passed them.
//	PLACE-11 A group loses no replica on a live draining node unless enough others remain, or the
//	         drain is forced. Enough are Cluster.Replicas; for the metadata group at most three, and
//	         no more than it has.
//	PLACE-12 While no node is busy, each partition is led by the first of its nodes in one order, so
//	         few nodes lead; else each node leads its share. The work that ends one state does not
//	         bring it back: the nodes together must be less busy than one of them may be, and for
//	         GatherAfter.
package placement
