// Package locks is the workload of distributed locks. Dedicated clients acquire a lock repeatedly,
// write a key that it guards, and keep further keys alive with a key lease.
//
// The clients run the leases and locks of kv/client/core, as the Go client does. They hold a lock
// for up to three TTLs, pause for longer than their TTL, crash, and lose their connections. An
// operator sometimes deletes or overwrites a holder's key, alone or in a transaction. In half of
// the plans, some or all queries of the waiters are ignored, as by nodes of older versions. In a
// third, up to six clients contend for one lock and hold it briefly. All clocks drift within the
// bound that the clients know. After healing, each client must acquire its lock once more.
//
// When a client acquires a lock, the previous holder must have lost it according to its own clock.
// A paused client cannot act, so the check uses its clock and not what it has noticed.
package locks
