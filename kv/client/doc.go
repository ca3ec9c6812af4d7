// Package client is the Go client for Holdfast.
//
//	c, err := client.Dial(ctx, client.Config{Endpoints: []string{"127.0.0.1:7001"}})
//	...
//	defer c.Close()
//	res, err := c.Put(ctx, []byte("user1"), []byte("john"))
//
// The client finds leaders, follows partitions as they move, and retries failed attempts. Each
// write has a sequence number in a session, so a retried write is applied at most once.
//
// # Errors
//
// Every operation ends in one of three ways:
//
//   - The error is nil, and the cluster executed the operation. A failed condition is not an error;
//     see Result.ConditionFailed.
//   - The error is an [*Error] whose Outcome is [Failed]. The operation was not applied and never
//     will be.
//   - The error matches [ErrOutcomeUnknown]. The write was applied at most once, and may still be
//     applied later.
//
// # Operations on several keys
//
// Every operation accepts keys from any partitions, but not every operation is atomic:
//
//   - [Client.Txn] and [Client.Batch] are atomic.
//   - In [Client.MultiGet] and [Client.MultiPut], each item is linearizable and has its own
//     outcome, and each write is applied at most once.
//   - [Client.Scan] returns each key that exists for the whole scan exactly once. Each page is a
//     linearizable read, but the pages together are not a consistent snapshot.
//
// Use Txn for a transaction that reads before it decides what to write:
//
//	err = c.Txn(ctx, func(tx *client.Tx) error {
//		stock, err := tx.Get([]byte("stock"))
//		...
//		tx.Put([]byte("stock"), left)
//		tx.Put([]byte("order7"), []byte("john"))
//		return nil
//	})
//
// [Client.Snapshot] takes a point-in-time view of all keys, and [Client.Restore] writes such a
// view, with its versions, into a new cluster.
//
// # Watches, TTLs, leases and locks
//
// [Client.Watch] delivers the changes of keys as they happen, and [Client.WatchMap] mirrors their
// current values in a map.
//
// [Client.Increment] adds to a counter. [Client.PutWithTTL] and [Client.Expire] make a key expire,
// and a [Lease] keeps keys alive for as long as the client runs. [Client.Lock] waits for a
// distributed lock or for leadership in an election, and [Client.TryLock] does not wait; see [Lock]
// for the limits of a distributed lock.
//
// # Security
//
// Without Config.TLSDir, connections are unencrypted and unauthenticated. Use them only on trusted
// networks.
//
// # Implementation
//
// The deterministic package [core] makes the decisions about routing, retries, sessions, outcomes
// and transactions, and this package carries them out. One goroutine, the event loop, owns the core
// and takes batches of events from a mailbox. Each endpoint has a bidirectional gRPC stream, with
// one goroutine that sends all queued requests in one message, and one that receives.
//
// # Invariants
//
//	CLNT-1  A Client is safe for concurrent use. Concurrent operations of one client may take
//	        effect in any order.
//	CLNT-2  A method copies the keys and values passed to it before it waits. The keys and values
//	        in a Result belong to the caller.
//	CLNT-3  Canceling the context ends an operation at once, with the outcome known at that time.
//	CLNT-4  Close completes all operations with a truthful outcome, and leaves no goroutine behind.
//	CLNT-5  The mailbox and each endpoint's queue are bounded by the number of operations that
//	        Config allows. Further operations fail at once with ErrOverloaded.
//	CLNT-6  A request is passed to a stream at most once. A request that was still queued when the
//	        stream broke certainly was not sent.
//	CLNT-7  There are at most MaxEndpoints connections. In a sharded cluster, a connection to a
//	        discovered node is closed after it has been unused for EndpointIdle. Once the event loop
//	        has learned that a connection is closed, nothing more arrives from it, and its number
//	        may be reused.
//	CLNT-8  Txn calls its function again only if no earlier attempt had or will have an effect. The
//	        function's result counts only if its reads were a consistent snapshot.
package client
