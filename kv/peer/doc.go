// Package peer is the transport between the nodes of a cluster. Transport implements env.Transport
// on top of the gRPC service Peer, which package grpcio serves on the node's port.
//
// Every node dials every other node, opens one stream per channel, and sends only on the streams
// that it opened. A stream begins with an exchange of Hello messages, in which both sides check the
// protocol version, the cluster, the node IDs, and that neither runs on a copy of a node's data.
//
// The transport consists of these parts:
//
//   - localNode is what this node says about itself in a Hello.
//   - directory holds the peers and their addresses. It also adds and expires temporary peers:
//     nodes that connect although they are not members, for example in order to join.
//   - verifier tracks the runs of other nodes, and decides whether a process is the peer that it
//     claims to be.
//   - outbox queues the messages of one turn of the loop, and then wakes the senders.
//   - dialer keeps the outgoing streams open and sends what is queued.
//   - acceptor serves the incoming streams and posts their messages to the loop.
//   - seedProber looks for peers at the seed addresses.
//
// # Invariants
//
//	PEER-1  Send never blocks. Each channel to each peer has a queue that is bounded in messages and
//	        in bytes. A message that does not fit is dropped and counted.
//	PEER-2  The payloads of one stream arrive unaltered and in the order in which they were sent, or
//	        not at all. Messages that are queued when a connection breaks are dropped.
//	PEER-3  No payload is delivered from a stream whose Hello names another protocol version,
//	        cluster or node. The dialing node is told why, and retries after a long pause. Raft, not
//	        the transport, decides whether a sender is a member: messages from unknown nodes are
//	        delivered, and a bounded number of such nodes can be sent replies.
//	PEER-7  Each channel has its own connection. Log entries and Raft snapshots of any size delay a
//	        control message only by their connections' share of the network link.
//	PEER-8  SetPeers may be called at any time from any goroutine. A peer whose address does not
//	        change keeps its streams.
//	PEER-11 At most one process is accepted as a given peer. If a process has an old copy of the
//	        peer's data, as in a copied cluster, both sides reject the stream and log what to do. A
//	        process is accepted if there is no evidence against it. Its streams end when a later run
//	        of its node responds at its address.
//	PEER-13 A peer is reported as refusing connections (ENV-6) only if the refusal came from the
//	        address at which it last responded. After a connection breaks, the next attempt to
//	        connect follows immediately.
package peer
