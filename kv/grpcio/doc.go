// Package grpcio connects a Holdfast node to the network. It has the transport between nodes
// (Peers, which is env.Transport over the Peer service), the client service (KV), the operators'
// service (Cluster), health checks and metrics. It moves messages, authorizes requests (GRPC-12),
// detects copied nodes (GRPC-11) and bounds the memory that clients use. It makes no decisions
// about the data.
//
// The node runs on an event loop (Loop). Everything for it is posted there, a whole frame or batch
// at a time. Its answers are collected per stream and passed to the stream's sender once per turn
// of the loop, so that under load one system call carries many messages.
//
// Contract, by number:
//
//	GRPC-1  Peers.Send never blocks. Each channel to each peer has a queue that is bounded in
//	        messages and bytes. What does not fit is dropped and counted.
//	GRPC-2  Payloads of one stream arrive unaltered and in the order in which they were sent, or
//	        not at all. Messages queued for a broken connection are dropped.
//	GRPC-3  No payload is delivered from a stream whose Hello names another protocol version,
//	        cluster or node. The dialler is told why, and retries after a long pause. Consensus
//	        decides whether the sender is a member: messages from unknown nodes are delivered, and
//	        a bounded number of such nodes can be answered.
//	GRPC-4  A request is answered at most once, except a watch on a Stream, and a write that may
//	        have reached the node is never reported as not applied.
//	GRPC-5  A node that cannot serve a unary call forwards it to the partition's leader. It
//	        follows hints, tries the other replicas, and waits for an election. A forwarded call
//	        is not forwarded again. A write is sent again only if it was certainly not applied: if
//	        the connection is lost after it was sent, its outcome is unknown.
//	GRPC-6  The requests in flight on a Stream are bounded. At the limit the node stops reading
//	        from the client, so that flow control slows it down. Watches do not count: the node
//	        bounds them (NODE-22).
//	GRPC-7  Each channel has its own connection. Log entries and snapshots of any size delay a
//	        control message only by their connections' share of the link.
//	GRPC-8  SetPeers may be called at any time from any goroutine. A peer whose address does not
//	        change keeps its streams.
//	GRPC-9  The connections of clients, and those that send nothing, are bounded. Their number
//	        never keeps other nodes out.
//	GRPC-10 The bytes held for clients are bounded, for each Stream and in total. They are the
//	        requests in flight and the answers not yet sent, with an estimate for answers to come.
//	        Answers to reads that are larger than estimated may be replaced by OVERLOADED. So is
//	        one to each watch of a client that does not read, and the next ones are dropped. Far
//	        above these bounds, a write with a large result is answered OUTCOME_UNKNOWN.
//	        A client that does not read is disconnected while the node is full.
//	GRPC-11 At most one process is accepted as a given peer. A process with an old copy of the
//	        peer's data, as in a copied cluster, is refused on both sides with advice. Without
//	        proof it is accepted.
//	GRPC-12 In a secure cluster a call is refused by its name and its caller's certificate or
//	        token, before its body is read, and the caller is told why. Each request is judged by
//	        the rights of that moment, before it is forwarded. A node speaks only for itself.
//	GRPC-13 A peer is reported as refusing connections (ENV-6) only if the address at which it
//	        last answered refused one. After a connection breaks, the next attempt follows at
//	        once.
//	GRPC-14 Calls, received bytes and decoded messages are bounded for each group of methods,
//	        before a service sees them (package intake). A message that is rejected there is not
//	        applied.
package grpcio
