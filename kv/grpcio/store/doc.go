// Package store implements the gRPC service Store (package storepb), through which programs in
// other languages use a cluster without knowing about partitions or sessions.
//
// A node executes these calls with embedded Go clients, which have the node's own permissions. Each
// call is therefore first converted into the request that a Go client would send, and package
// grpcio authorizes, admits and counts that request.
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
//	         node runs. No call gives up a place for which another call has returned the lock.
//	PLAIN-5  Every unary call has a time limit, and a stopping node ends waiting calls at once.
//	PLAIN-6  A request with a field that the node does not know is rejected, because ignoring a
//	         condition or an option could do harm.
//	PLAIN-7  From feature level 8 on, a call reports that a lease has ended only after all keys of
//	         the lease have been deleted.
package store
