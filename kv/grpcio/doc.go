// Package grpcio serves a node's gRPC services: the client service (KV), the operators' service
// (Cluster), health checks, and the streams of other nodes, which it passes to package peer. It
// translates and forwards requests, has package auth authorize them (GRPC-12) and package service
// admit them (GRPC-10), and bounds the connections of clients. It makes no decisions about the
// data. Package store translates the calls of applications in other languages.
//
// The node runs on an event loop (Loop). Requests are posted to the loop a whole batch at a time.
// Responses are collected per stream, and passed to the stream's sender once per turn of the loop,
// so that under load one system call carries many messages.
//
// # Invariants
//
//	GRPC-4  A request gets at most one response, except for a watch on a Stream. A write that may
//	        have reached the node is never reported as not applied.
//	GRPC-5  A node that cannot serve a unary call forwards it to the partition's leader. It follows
//	        hints, tries the other replicas, and waits for an election or a transfer. A forwarded
//	        call is not forwarded again. A write is only resent if it was certainly not applied: if
//	        the connection is lost after the write was sent, its outcome is unknown.
//	GRPC-6  The requests in flight on a Stream are bounded. At the limit the node stops reading
//	        from the client, so that flow control slows the client down. Watches do not count,
//	        because the node bounds them (NODE-22).
//	GRPC-9  The connections of clients are bounded, and so are connections that send nothing.
//	        Neither can lock out other nodes.
//	GRPC-10 The memory held for clients is bounded, for each Stream and in total. It consists of
//	        the requests in flight and the unsent responses, plus an estimate for the responses to
//	        come. If the response to a read is larger than estimated, it may be replaced by
//	        OVERLOADED. If a client does not read, each of its watches gets one OVERLOADED
//	        response, and further responses to the watch are dropped. Far above these bounds, a
//	        write with a large result gets OUTCOME_UNKNOWN. A client that does not read is
//	        disconnected while the node's memory for clients is full.
//	GRPC-12 In a secure cluster, a call is authorized by its method and the client's certificate or
//	        token before its body is read, and a rejected client is told why. Each request is
//	        authorized with the client's current permissions before it is forwarded. A node can
//	        only send messages as itself.
//	GRPC-14 Calls, received bytes and decoded messages are bounded for each group of methods,
//	        before a service sees them (package intake). A message that is rejected there is not
//	        applied.
//	GRPC-15 While the node is cut off, its watches, lists and calls of Store end with UNAVAILABLE,
//	        it is not healthy, and standard clients with another address move there. Every client
//	        can still connect, and other nodes, the Go client and the command line are not delayed.
//	GRPC-16 A native connection is closed if it does not respond to a ping within dial.DeadAfter.
//	        That of a standard client is kept for maxClientPause, unless its machine is gone.
//	GRPC-17 A client that does not know keyspaces cannot read a cluster snapshot that has any in
//	        the way that a backup does. Its other uses of snapshots work.
package grpcio
