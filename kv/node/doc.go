// Package node is one node of a cluster: its replicas, the log that they share, the messages
// between nodes, and the requests of clients. It is a deterministic env.Program: the same code runs
// on the event loop of kv/osio over gRPC, and in the simulation.
//
// A Node is called on one event loop only. Request responds through a callback, on the loop.
// Everything that may block runs as a job on a lane of the host.
//
// In a cluster with partitions, each partition is a Raft group, and the metadata group has the
// records of the cluster (kv/placement). The node that leads the metadata group is the driver of
// the placement. Each node has an agent that reports to the driver, keeps a copy of the table, and
// moves the groups that the node leads. An unsharded cluster has one group, TheGroup, whose members
// operators change.
//
// Group commit: while the log writes one batch, everything that must become durable is collected in
// the next one. So one fsync serves all groups and clients.
//
// # Invariants
//
//	NODE-1  At most one log write is in flight, and replicas learn of completed ones in order.
//	NODE-2  After a failed log write or apply nothing is sent, accepted or acknowledged.
//	NODE-3  Every request is answered exactly once, and truthfully: not applied, applied, or
//	        unknown. Only a WATCH may have more answers (NODE-22).
//	NODE-4  Messages are validated: one that does not decode, or is for an unknown group, is dropped
//	        and counted.
//	NODE-5  A replica is created only when a cluster or partition is founded, or by a message to a
//	        learner that was added for this store, under a higher generation than any before
//	        (MEMB-14, DISK-15).
//	NODE-6  A replica begins when the log durably has its id, and after all jobs of its predecessor
//	        have ended; no record of that one follows in the log. So after a crash one of them is
//	        intact.
//	NODE-7  A node that lost its data asks to rejoin until a committed configuration has its new
//	        replica: an uncommitted one may be undone, and would leave the lost replica a member.
//	NODE-8  Requests of operators get true responses in bounded time: there are at most maxTransfers
//	        leadership transfers, each of at most handOverPatience election timeouts.
//	NODE-9  If a replica was added for another store than the node has, the node asks for a new one,
//	        so that no learner waits permanently for a lost store.
//	NODE-10 The cost of a turn depends on the groups that received an input. So each input of a
//	        replica goes through use, and each of its jobs ends there.
//	NODE-11 A replica is destroyed only when it left its group permanently. Its tombstone is durable
//	        before its data is deleted, and no successor begins before that is done.
//	NODE-12 A replica stays quiescent only while the nodes that it depends on are alive, without a
//	        restart.
//	NODE-13 A node's table only gets newer. Acting on an old one is safe: the groups' own logs have
//	        the epoch.
//	NODE-14 A key is served by its partition only, which never changes.
//	NODE-15 The records of the cluster are changed only if they are those that the decision was
//	        based on.
//	NODE-16 Only a few large writes are proposed at a time, so that small writes and heartbeats are
//	        not delayed.
//	NODE-17 A feature level is raised only when every node in service supports it and protects its
//	        data from older programs.
//	NODE-18 Groups apply entries side by side, on up to ApplyLanes lanes. The state machine of a
//	        replica is used by one job at a time.
//	NODE-19 Orders to destroy replicas count only from nodes that the newest known table has in the
//	        metadata group. A node that is in no record creates no replica here, and is not believed
//	        to lead one. Senders are as true as the transport makes them.
//	NODE-20 A node keeps at most maxSnapshots snapshots of clients, each until it was unused for
//	        snapshotIdle. A page comes from the state that was taken, or is refused. Attempts that
//	        failed leave room for others.
//	NODE-21 A node is ready once each of its replicas has caught up with a leader, and stays ready.
//	        So whoever restarts nodes one by one, and waits for each, has one behind at a time.
//	NODE-22 A WATCH is answered with all changes behind its index, or refused. With credit it is
//	        answered again and again, each time with all changes behind the answer before. The one
//	        that uses up the credit is the last. A node keeps at most maxWatches of them, each for at
//	        most maxWatchWait.
//	NODE-23 When a node refuses connections (ENV-6), exactly the replicas that follow a leader there
//	        suspect it, also quiescent ones.
//	NODE-24 A node confirms a leader's round only for the replica that it has, and only while that
//	        has no newer term. A read is held back for at most maxHold, and only before its round.
//	NODE-30 A node that the table lists as removed gets no log entries, snapshots or secrets of
//	        users, and its messages have no effect. It still learns of its removal. Only members
//	        take part in transactions.
package node
