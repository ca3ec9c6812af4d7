// Package grpcio serves a node's gRPC services: the client service (KV), the operators' service
// (Cluster), health checks, and the streams of other nodes, which it passes to package peer. It
// translates and forwards requests, has package auth authorize them (GRPC-12), and bounds the
// connections and the memory that clients use. It makes no decisions about the data.
//
// The node runs on an event loop (Loop). Everything for it is posted there, a whole frame or batch
// at a time. Its answers are collected per stream and passed to the stream's sender once per turn
// of the loop, so that under load one system call carries many messages.
//
// Contract, by number:
//
//	GRPC-4  A request is answered at most once, except a watch on a Stream, and a write that may
//	        have reached the node is never reported as not applied.
//	GRPC-5  A node that cannot serve a unary call forwards it to the partition's leader. It
//	        follows hints, tries the other replicas, and waits for an election. A forwarded call
//	        is not forwarded again. A write is sent again only if it was certainly not applied: if
//	        the connection is lost after it was sent, its outcome is unknown.
//	GRPC-6  The requests in flight on a Stream are bounded. At the limit the node stops reading
//	        from the client, so that flow control slows it down. Watches do not count: the node
//	        bounds them (NODE-22).
//	GRPC-9  The connections of clients, and those that send nothing, are bounded. Their number
//	        never keeps other nodes out.
//	GRPC-10 The bytes held for clients are bounded, for each Stream and in total. They are the
//	        requests in flight and the answers not yet sent, with an estimate for answers to come.
//	        Answers to reads that are larger than estimated may be replaced by OVERLOADED. So is
//	        one to each watch of a client that does not read, and the next ones are dropped. Far
//	        above these bounds, a write with a large result is answered OUTCOME_UNKNOWN.
//	        A client that does not read is disconnected while the node is full.
//	GRPC-12 In a secure cluster a call is refused by its name and its caller's certificate or
//	        token, before its body is read, and the caller is told why. Each request is judged by
//	        the rights of that moment, before it is forwarded. A node speaks only for itself.
//	GRPC-14 Calls, received bytes and decoded messages are bounded for each group of methods,
//	        before a service sees them (package intake). A message that is rejected there is not
//	        applied.
package grpcio
