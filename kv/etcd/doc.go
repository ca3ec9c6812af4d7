// Package etcd serves etcd's v3 API, over gRPC and as JSON over HTTP. Each listener belongs to
// one keyspace, which looks like one etcd cluster. docs/reference/etcd-api.md describes what
// clients see.
//
// The package only translates. Package keyspace executes the requests in the keyspace's partition,
// which the node's own client reaches through package service, so any node serves any keyspace, and
// a write is executed once even if the leader changes. Package stream decides what watches receive.
//
// # Invariants
//
//	GATE-1  A client reads or changes key K of keyspace N only with the permission for "etcd/N/K".
//	        A transaction needs the permissions of both branches. A watch ends when its client
//	        loses the permission.
//	GATE-2  The error "no leader" means that nothing was applied. A write whose outcome is unknown
//	        ends with "request timed out".
//	GATE-3  A stream ends with UNAVAILABLE when its node stops. If its node is cut off or cannot
//	        reach the leader, it ends only if it requires a leader, or a renewal has timed out.
//	GATE-4  Both protocols reach the same handlers, through the table in methods.go.
//	GATE-5  Unless an operator confirms it, an address serves no other keyspace than before, and a
//	        new address serves no other keyspace than the other nodes do at its port number.
//	GATE-6  Each keyspace has a share of the connections and the memory that no other can take.
//	GATE-7  A snapshot has the keys and the leases of one moment. That is during its call, unless no
//	        majority responds. It is released when the call ends and when its client stalls, and one
//	        with a temporary file also when the disk runs short.
//	GATE-8  Lock and Campaign succeed only if, at some point during the call, the caller's key
//	        existed and was the oldest of its name.
//	GATE-9  A call of Lock or Campaign that fails never deletes a key with which another has
//	        succeeded, or which another has written since.
//	GATE-10 Calls that wait are bounded, do not poll, and leave room for all other calls.
//	GATE-11 From feature level 10 on, a drop, a load or a restore of a keyspace ends each stream of
//	        watches, renewals or observations that has been served before it, with UNAVAILABLE.
package etcd
