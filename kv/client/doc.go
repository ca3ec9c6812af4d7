// Package client is the Go client of Holdfast.
//
//	c, err := client.Dial(ctx, client.Config{Endpoints: []string{"127.0.0.1:7001"}})
//	...
//	defer c.Close()
//	res, err := c.Put(ctx, []byte("user1"), []byte("john"))
//
// kv/client/core decides: where a request goes, what may be retried, sessions, and outcomes. This
// package carries that out: one goroutine owns the core and takes batches of events from a mailbox;
// each endpoint has a bidirectional stream with one goroutine that sends all queued requests in one
// message and one that receives.
//
// Every operation ends in one of three ways: err is nil; err is an *Error with the Outcome Failed,
// which certainly was not applied; or its Outcome is Unknown (errors.Is(err, ErrOutcomeUnknown)):
// applied once or not at all, possibly later. A failed condition is not an error: see
// Result.ConditionFailed.
//
// If the cluster is sharded, the client gets the routing table, sends each key to its partition,
// and follows partitions that move. Keys may be anywhere in all operations, but not all are atomic:
//
//   - Txn and Batch are;
//   - of MultiGet and MultiPut each item ends separately, is linearizable and, if it is a write,
//     applied at most once;
//   - Scan returns each key that exists throughout exactly once; each page is one linearizable
//     read, but the whole is not a snapshot.
//
// Txn is a transaction that reads before it decides what to write:
//
//	err = c.Txn(ctx, func(tx *client.Tx) error {
//		stock, err := tx.Get([]byte("stock"))
//		...
//		tx.Put([]byte("stock"), left)
//		tx.Put([]byte("order7"), []byte("john"))
//		return nil
//	})
//
// Snapshot takes the state of all keys at one moment, and Restore writes such a state, with its
// versions, into a new cluster.
//
// Watch returns the changes of keys as they happen, and WatchMap keeps their present values.
//
// Increment adds to a number. PutWithTTL stores a key for a time, and a Lease keeps keys for as
// long as the client lives. Lock waits for a distributed lock or an election, and TryLock does not
// wait; the type Lock describes what a lock cannot do.
//
// Without Config.TLSDir connections are unencrypted and unauthenticated: use them only on trusted
// networks.
//
// Contract, by number:
//
//	CLNT-1  A Client is safe for concurrent use. Operations of one client that overlap may take
//	        effect in any order.
//	CLNT-2  Keys and values passed to a method are copied before it waits; those of a Result belong
//	        to the caller.
//	CLNT-3  A canceled context ends an operation at once, with the outcome known at that time.
//	CLNT-4  Close completes all operations with their true outcome, and leaves no goroutine.
//	CLNT-5  Queues are bounded: the mailbox and each endpoint's queue by the operations that Config
//	        allows; further operations fail at once (ErrOverloaded).
//	CLNT-6  A request is passed to a stream at most once. One that was queued when the stream broke
//	        certainly was not sent.
//	CLNT-7  There are at most MaxEndpoints connections. In a sharded cluster those to learned nodes
//	        end after EndpointIdle without use; nothing comes from a connection after the loop has
//	        learned of its end, and its number may be reused.
//	CLNT-8  The function of a Txn is only called again if no earlier call had an effect, or will have
//	        one. What it returns counts only if all that it read was there at one moment.
package client
