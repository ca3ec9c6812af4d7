// Package stream makes the decisions of etcd's watch streams on one node. It is single-threaded and
// deterministic: it returns the queries to execute and the responses to send, and a shell does
// that. The shell is package etcd, or a simulated client.
//
// A node has one Hub for each keyspace. While there are watches, the hub keeps one query for
// changes waiting at the leader, and remembers the newest events in a window. A watch that has seen
// all of them is idle, and the hub wakes it when a change matches. A Stream produces a response
// only when its shell asks for one. A watch that has fallen behind the window reads the history by
// itself, so a client that does not read costs no memory beyond its last response.
//
// # Invariants
//
//	STREAM-1  A watch receives every matching change from its start revision on, once and in order,
//	          until it is canceled. It is canceled as compacted only if it starts below the
//	          compacted revision, or if changes that it needs are gone.
//	STREAM-2  The events of a revision are in one response, or in consecutive fragments if the watch
//	          allows them.
//	STREAM-3  The response that creates a watch precedes its events, and none follow its
//	          cancellation.
//	STREAM-4  A progress notification follows all events up to its revision, and precedes all later
//	          ones. A watch that starts in the future gets none. The answer to a request for
//	          progress has at least the revision that the keyspace had at the request.
//	STREAM-5  No cursor moves back, whichever replica answers a query.
//	STREAM-6  The memory of the window and of each response is bounded.
package stream
