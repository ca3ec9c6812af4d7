// Package core decides for the client: where a request goes, whether it may be retried, which
// session and sequence number it has, and how an operation ended. It is single-threaded and
// deterministic: time is an argument, randomness comes from a seed, and requests to send are values
// that the shell carries out (kv/client, or a simulated client).
//
// # Contract
//
// The shell calls one method at a time and then takes Output: requests to send, completed
// operations, endpoints to connect to and to disconnect from. It calls Tick at or after Deadline.
// It guarantees for the link to each endpoint:
//
//   - a request is delivered at most once (as by a gRPC stream); answers may be lost, late,
//     duplicated and reordered;
//   - Disconnected is called when the link breaks: each request sent to it then either was not sent
//     (and is named) or may have been executed;
//   - Closed is called after the link was closed, and nothing comes from it afterwards.
//
// Keys and values belong to the core from Submit on and must not be changed, even after the
// completion, since a copy of the request may wait to be sent. The contents of a Completion belong
// to the caller.
//
// Servers guarantee that a code other than OK, CONDITION_FAILED and OUTCOME_UNKNOWN means that this
// copy of the request changed nothing and never will. They also guarantee that the seed and the
// number of partitions never change, that the version of the routing table grows with each change
// and the epoch of a partition with each move, and that a node without a table answers UNAVAILABLE
// instead of reporting an unsharded cluster.
//
// # Groups
//
// A cluster is one Raft group, or sharded into partitions, each a Raft group. Leader, session and
// waiting operations belong to a group; endpoints and the bounds on operations are shared. With
// Config.Sharded the core asks the cluster which it is; otherwise it only knows the group
// Config.Partition.
//
// An operation goes to the first of these that is available: the confirmed leader of its group; the
// leader that a refusal named; the leader in the routing table; the replicas in the table, in turn;
// any endpoint, which may know more. A stale or follower read goes to the replicas in turn.
//
// # How an operation ends
//
// An attempt is *settled* when a definite negative answer arrived or it was never sent; until then
// it may take effect. An operation is
//
//   - OK when any of its attempts was answered OK or CONDITION_FAILED;
//   - Failed when it gives up and all attempts are settled, or it only reads;
//   - Unknown when it gives up and an attempt is not settled.
//
// It gives up at its deadline, on Cancel or Close, when a server calls it invalid, and when it must
// not be retried (CORE-6).
//
// A MultiGet or MultiPut is split into parts that end separately; see CORE-14.
//
// A Batch in several partitions is one request, too: a transaction, which the leader of its home
// coordinates. If it only reads, it is read twice instead, and writes nothing; see CORE-25 and
// CORE-26.
//
// A Scan is one page: one read of one partition at one index of its log, linearizable unless Stale.
// The pages of a scan are not a snapshot, and keys ascend only within a partition; see CORE-17.
//
// # Invariants
//
// "The session" and "the leader" are those of the operation's group.
//
//	CORE-1  Each Submit yields exactly one Completion. A Watch may have others before, with
//	        Watched.More.
//	CORE-2  Request ids are never reused, across all groups; each attempt has its own.
//	CORE-3  All attempts of a write have the same session and sequence number, unless all earlier
//	        ones are settled and that session is gone, or that number was aborted (CORE-25).
//	CORE-4  acked is below the sequence number of every open operation of the session; a number at
//	        or below it is never sent again.
//	CORE-5  A sequence number is at most acked + SessionWindow.
//	CORE-6  A write is retried only if its session is alive, or all its attempts are settled.
//	CORE-7  An operation is never Failed while an attempt of a write is not settled.
//	CORE-8  Bounded, over all groups: at most MaxOutstanding operations are active (parts count, not
//	        what they are parts of), MaxQueued wait, an operation remembers at most maxEarlierAttempts earlier
//	        attempts and counts the rest, and there are at most MaxEndpoints endpoints.
//	CORE-9  The same calls give the same outputs.
//	CORE-10 A read with Op.Follower goes to the endpoints in turn, in a sharded cluster to those of
//	        the partition's replicas. One that refuses such a read, or does not answer, is avoided
//	        for AttemptTimeout. The read is never sent as a stale one, and its answer does not
//	        identify the leader.
//	CORE-11 An operation is only sent to the group of its key (hashing.Partition, or
//	        hashing.TaggedPartition with key tags), a batch with keys of several groups to its home.
//	CORE-12 Before it has a routing table, a Sharded core only sends the request for it, and only if
//	        an operation needs it. Later it asks again when a refusal names a higher version (at
//	        most every RetryBackoffMax), and while operations make no progress (at most every four
//	        AttemptTimeouts). At most one such request is in progress.
//	CORE-13 The table never goes back: lower versions are ignored, and so is the place of a
//	        partition with a lower epoch. The client belongs to the cluster of its first table and
//	        sends that cluster's id with each request. A node that rejects the id, or whose table
//	        differs in what never changes, belongs to another cluster: nothing more is sent to it
//	        until it reconnects, and its answers are ignored. If no other nodes can be reached,
//	        operations end with ReasonWrongCluster after at most AttemptTimeout. Before the first
//	        operation, configured endpoints that are not in the table are asked for theirs, for a
//	        quarter of AttemptTimeout: if they belong to another cluster, all operations end with
//	        ReasonWrongCluster, permanently.
//	CORE-14 Each item of a MultiGet or MultiPut ends once, with the outcome of its part. The whole
//	        is OK if all items are, Failed if all items of a MultiPut or some of a MultiGet are,
//	        else Unknown. No part exceeds the limits of a node.
//	CORE-15 Only groups that were written to have sessions. In a sharded cluster keep-alives are
//	        spread over the last quarter of KeepAlive. A session without open writes is closed after
//	        idleKeepAlives keep-alives without a write.
//	CORE-16 Endpoints that the table or a hint of a sharded cluster named are connected when an
//	        operation needs them. They are disconnected when they have been idle for EndpointIdle,
//	        or for AttemptTimeout if another endpoint needs the place. Configured endpoints stay.
//	        The number of a disconnected endpoint is reused only after Closed.
//	CORE-17 The pages of a scan return each key that exists throughout exactly once, and no key
//	        twice: partition after partition, each page strictly above the previous one. If the
//	        prefix has a whole tag (of a cluster with key tags), there is one partition, and all
//	        keys ascend. An answer that violates this is an error. A cursor of another cluster or
//	        prefix is rejected. (Stale pages may come from replicas that lag: then a key exists if
//	        it does on that replica.)
//	CORE-18 A large write is only sent to a confirmed leader of its group. The bytes of large writes
//	        in progress to one endpoint are bounded, depending on how fast they are answered; one is
//	        always allowed. The others wait in order.
//	CORE-19 If most endpoints refused the client since they last answered, and the others are
//	        unreachable, operations end with ReasonRefused instead of waiting for their deadline.
//	CORE-20 A SnapshotCoordinator sends no confirmation before all partitions have taken their states. So there
//	        was a moment, after the last state and before the first confirmation, at which all
//	        confirmed states were current.
//	CORE-21 A Restorer ends in a partition only after all its pairs were written there. All its
//	        requests may be repeated, also by another Restorer with the same id and pairs.
//	CORE-22 A Watcher returns each change of a watched key once, in the order of the log, or says
//	        that it begins again with the present state (EventReset). A token continues exactly
//	        there, and is reported as soon as the watch has begun, even without an event.
//	        A Watch is not active (CORE-8): it delays no other operation. Each answer to it
//	        says behind which index it begins, so a lost one is noticed and asked for again.
//	CORE-23 A Lease is held until a TTL has passed since the last answered renewal of each part was
//	        sent, less what clocks may differ (LeaseSpec.MaxClockDrift). So the cluster never ends
//	        it first. Once it is not held, it never is again, nor is it renewed.
//	CORE-24 A Lock is held from a read of its queue that had the client's place, and none before it,
//	        until its lease ends, the client leaves, or the client sees that its key was deleted or
//	        overwritten. A client removes another client's key only if that key has no lease.
//	CORE-25 The home of a transaction is the partition with most of its writes. It depends only on
//	        the items, so that all attempts have the same. ABORTED settles all attempts under a
//	        number, as none can take effect any more. Only then does a transaction get another one
//	        in the same session.
//	CORE-26 All that a batch of Gets returns was there at one moment. In several partitions that is
//	        proved by a second round of reads, begun after the first one ended, that finds the same
//	        versions; for an absent key also no erasure in its partition since the first round.
//	        After maxRounds it becomes a transaction, which locks the keys.
//	CORE-27 A TxnRun commits only on the condition that every key that the attempt read is
//	        unchanged. It reports the function's error, a failed condition or the success of a
//	        read-only attempt only if the attempt's reads were consistent. It retries only attempts
//	        that certainly had no effect, and a retry reads every key again.
package core
