// Package placement defines the records of the metadata group and decides how they change: which
// nodes belong to the cluster, which nodes hold each partition, and when a partition moves. The
// package is pure: it takes the time, the records and the nodes' reports, and returns what to
// write. Package hashing computes where partitions belong, and this package moves them there
// safely.
//
// # Records
//
// The records are ordinary keys of the group MetaGroup, which has no other keys:
//
//	cluster   the parameters of the cluster: partitions, replicas, seed
//	node/ID   a node: address, store, weight, zone, and whether it is up, draining or removed
//	part/G    a group: epoch, target nodes, initial replicas. The metadata group has one, too.
//	users     the users and their permissions (package users), once an operator has changed them
//
// Decode turns the records into a State, also called the table. From any table, however old, a node
// learns the targets of the groups that it leads (Target) and the groups that have an initial
// replica in its store (InitialGroups).
//
// # Contract
//
// The leader of the metadata group creates a Driver when it is elected, passes it every report
// (HandleReport), and calls Step with the latest State at Deadline and after each transaction. Each
// transaction that Step or a command returns is written as one state machine command
// (Txn.MachineOps), one at a time. A stale State, two concurrent drivers, a write with an unknown
// outcome, and lost, late, duplicated or reordered reports can delay progress, but never affect
// safety. The response to a report contains the table, if it is newer than the node's copy, and the
// result of Gone.
//
// Time must be monotonic. Each store reports about once per DriverConfig.ReportEvery.
//
// # How partitions move
//
// The goal is the result of hashing.Place for all nodes that are Up and not dead. Each step towards
// the goal changes the target nodes of a group and increments its epoch. The next step waits until
// the group's leader reports that the target has been reached. A step adds replicas, drops surplus
// replicas, or replaces replicas (dead ones first) within the limit of PLACE-6. Only replicas that
// the goal requires are copied. A goal that is recomputed halfway is no farther away than the
// original, so a new driver causes no extra copies.
//
// A node is considered dead after DriverConfig.DeadAfter without a report. Its replicas are then
// re-created elsewhere, except for voters that have no replacement while the group has too few
// replicas (keepDead). If the node returns before that timeout, nothing changes. If it returns
// later, its replaced replicas are destroyed, and it receives replicas again after a probation
// period that doubles with each death. The table is a driver's only persistent state, so a new
// driver forgets probations.
//
// A node that reports may still have an Obstacle, which the driver learns from complaints
// (HandleComplaint): leaders cannot reach it, or its disk hangs or is full.
//
// The metadata group has 1, 3 or 5 voters (MetaVoters). Live members keep their place.
//
// Either each node leads its share of the partitions or, while no node is busy, leaders are
// concentrated on a few nodes (leaders.go). The table records the choice: the preferred leader is
// the first target node.
//
// A draining node keeps replicas that no other node can take: with three nodes and three replicas
// nothing moves until a fourth node joins. A forced drain (Node.Forced) gives them up.
//
// # Invariants
//
//	PLACE-1  Each transaction is conditional on the versions of all records that it writes, and
//	         always writes the cluster record, whose version therefore identifies the latest change.
//	         So a decision, which depends on all records, takes effect only on the State that it was
//	         based on, and at most once (mutant SHARD-10).
//	PLACE-2  Decoded records are valid, individually and together: ids and stores are unique, groups
//	         belong to this cluster and refer to known nodes, and no record is newer than the
//	         cluster record. Every value has exactly one encoding and a bounded size. Records are
//	         never deleted. An unknown record is an error.
//	PLACE-3  A change of a group's target increments its epoch, and the epoch never decreases
//	         (mutant SHARD-06). Initial never changes.
//	PLACE-4  A move starts only while fewer than MaxMoves partitions are moving, and while each of
//	         its receivers and its leader take part in fewer than MaxMovesPerNode moves. A move
//	         counts until its leader reports that it is complete, except while the group has no
//	         leader (mutant SHARD-17) or is being created.
//	PLACE-5  The target of a group changes only while its leader is known, and only if the previous
//	         target has been reached (a settled configuration of this epoch) or a target node is
//	         dead, draining or removed.
//	PLACE-6  Of n target nodes, d of them dead voters, at most max(1, (n-1)/2 - d) are not yet
//	         voters, or no more than before the change, unless the group is growing. So the old
//	         voters outnumber the new ones where possible. An added node has reported recently and
//	         is not on probation, and a majority of the target has reported recently.
//	PLACE-7  A replica is considered gone only if it is missing from a settled configuration of its
//	         own or a later generation (CONF-4). Once true, this remains true (mutant MEMB-14).
//	PLACE-8  The id of a removed node, and the store of another node, are never accepted. No node is
//	         removed while it is a member of a group or, if the removal is forced, while a group has
//	         no majority without it.
//	PLACE-9  The same calls give the same results. Memory is bounded by MaxPartitions, MaxReplicas
//	         and maxContacts.
//	PLACE-10 Without faults, the table converges to the goal and the groups converge to the table.
//	         Nodes then hold no other replicas, except learners from configurations that were never
//	         committed: their ids may still be assigned, so they stay until the group's generation
//	         has passed them.
//	PLACE-11 A group loses no replica on a live draining node unless enough other replicas remain or
//	         the drain is forced. Enough means Cluster.Replicas; for the metadata group it means at
//	         most three, and no more than the group currently has.
//	PLACE-12 While no node is busy, each partition is led by whichever of its nodes comes first in
//	         one global order, so few nodes lead. Otherwise each node leads its share. A constant
//	         load does not cause oscillation: leaders are concentrated again only after the total
//	         load of all nodes has stayed below the limit for a single node for GatherAfter.
//	PLACE-13 A node with an obstacle gets no new replicas, and moves to it take no slot of their
//	         senders. It counts as dead at once if it has no replicas, and otherwise after DeadAfter,
//	         unless its disk is only full. Of two nodes that cannot reach each other, only one is
//	         blamed.
//	PLACE-14 A smaller target never drops a working voter while it keeps a node that is silent,
//	         unreachable or lagging, unless that voter is drained by force. Unless a node is dead or
//	         draining, no step puts a majority into one zone if the old target and the goal do not.
//	PLACE-15 A request for another number of replicas takes effect only if the number has not
//	         changed since the operator saw it. Repairs go before the moves that it causes.
//	PLACE-16 A node gets a replica only if its Room suffices for that and for the copies in
//	         progress. Otherwise the replica stays where it is or, if it cannot, goes to a node
//	         with room.
package placement
