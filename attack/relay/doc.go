// Package relay is the network between the processes of a live run: a TCP proxy on loopback in
// front of each node, whose links can be slowed, stalled and cut while they are in use.
//
// All nodes and clients know a node by one address, that of its proxy, since a cluster has one
// address for each member on record. So the address does not reveal who connects. The proxy asks
// the system instead: Owners looks up which process has the other end of the connection (on Linux,
// with sock_diag and /proc). A link is the direction of dialling: the link from node 1 to node 2 is
// all connections that node 1 opened to node 2. Holdfast sends to a peer only on connections that
// it dialled itself, so that a link is a direction of messages as well, and stalling one is a
// one-way partition.
//
// If only one sender can reach a listener, no lookup is needed: ForwardLink serves such a listener.
//
// It cannot lose, repeat or reorder single messages, since TCP does not. Where the system does not
// reveal who connects, all connections to a node count as the link from Outside.
//
// Contract, by number:
//
//	PROXY-1  Bytes pass unaltered, in order, or the connection breaks, for both ends. Stalled
//	         bytes are held, not lost: they arrive when the stall ends, unless the connection was
//	         cut.
//	PROXY-2  A rule takes effect only by what it did: bytes that were held or late, connections
//	         that were reset, or a link in use that was closed to new connections (Effects).
//	PROXY-3  What is held for a connection is bounded (heldChunks). Beyond that its sender is no
//	         longer read, and blocks.
//	PROXY-4  Close ends all connections and returns when no goroutine is left.
//	PROXY-5  A connection that is made while its link holds what the dialling side sends does not
//	         reach the node before the stall ends. It counts as one held byte.
//	PROXY-6  On Linux, an attempt to connect to a node that is down is refused. At a listener of
//	         ForwardLink, it is also refused if the link is cut, and gets no answer if the link is
//	         stalled. That needs a listener at a named port, without Multipath TCP. In all other
//	         cases the proxy accepts first, and then applies the rule.
package relay
