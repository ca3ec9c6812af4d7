// Package service has what every front end of a node needs, so that a front end only translates its
// protocol. It does not depend on any of these protocols.
//
//   - A Caller is a client with its permissions. Those that an operation requires come from package
//     kvop.
//   - An Admission bounds and counts the calls of one front end, and a Budget their memory. Neither
//     depends on how a call is executed.
//   - An Error is the outcome of a call that has failed. Classify derives it from any other error.
//   - The Service executes calls with the node's own Go client, and ends them when the node stops
//     or is cut off. It also keeps leases and locks for clients that have no library for that.
//
// A front end whose calls have one request and one response passes each to a method of Service, or
// to Service.Execute if there is none for it. A long call gets its lifetime and its memory from
// Service.OpenStream. A front end that pipelines, such as Redis, uses the parts directly. One with
// connections of its own registers with Service.Attach.
//
// # Leases and locks
//
// A lease of the cluster has a part in each partition that holds one of its keys, and the Go client
// remembers these parts. Here any node must be able to renew a lease, so the cluster remembers
// them: in a record, which is a key that expires with the lease. The record also names the lease's
// owner. A lock is a key of the lease in the lock's queue, as for the Go client, together with a
// claim that says which call the place belongs to.
//
// # Invariants
//
//	PLAIN-1  No key is read or written for a client that lacks the permission, except the record of
//	         a lease. A call that waits ends when its client loses the permission.
//	PLAIN-2  An error is marked as not applied only if the call has changed no key, and never will.
//	PLAIN-3  A node needs nothing from an earlier call on a lease or a lock. Each part of a lease is
//	         in its record from the moment at which it exists, so a renewal covers all of its keys.
//	PLAIN-4  A lease has one place in a queue, which all of its calls of Lock share. The latest call
//	         gives the place up if it does not return the lock, and keeps trying for as long as the
//	         node runs. No call gives up a place for which another call has returned the lock. A
//	         call that is interrupted after it has taken a place over has an unknown outcome.
//	PLAIN-5  Every call but a watch has a time limit. A stopping node ends watches and waiting calls
//	         at once, and a node that is cut off soon ends all calls, except streams that are
//	         meant to survive that.
//	PLAIN-6  From feature level 8 on, a call reports that a lease has ended only after all keys of
//	         the lease have been deleted.
package service
