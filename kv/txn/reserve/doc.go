// Package reserve gives transactions that keep conflicting their turn. A transaction reserves the
// keys or key ranges that it is about to read, and the leader delays the writes of others to them
// until the transaction has committed or a bounded time has passed.
//
// Reservations only schedule requests. They are not replicated, and safety never depends on them:
// the commit still checks its conditions, so a reservation that is lost costs one more attempt.
//
// A Table serves all partitions that one node leads. A claim is the request of a reservation for
// some keys, or for one range, in one partition. The waiting claims of a reservation are granted
// together, so transactions that claim their keys at once cannot deadlock on one node. Other
// deadlocks are broken in favor of the older transaction (wound-wait), or else by the time limit.
//
// The table is deterministic, and belongs to the event loop. It calls back only from Turn and Stop.
//
// # Invariants
//
//	RES-1 While a reservation holds a key, no other reservation is granted that key, and no write of
//	      another client to it is admitted. Only shared ranges may overlap.
//	RES-2 A granted claim is reported only after the writes that were in flight on its keys have
//	      ended, unless the reservation ends first.
//	RES-3 A reservation holds its keys for the time that it has asked for, and at most for
//	      Limits.LongestHold, from its first grant, however many claims follow. A write is delayed
//	      for at most that time, or for Limits.Hold if that is longer. Delayed writes go before the
//	      next reservation.
//	RES-4 Reservations are granted in the order of their arrival. One that has waited for
//	      Limits.Patience is overtaken only by reservations that already hold keys.
//	RES-5 Of two reservations that wait for each other, the older one keeps its keys.
//	RES-6 Every callback is called exactly once, and the memory of the table is bounded.
//	RES-7 Over time, shared reservations hold keys for no longer than the node is free of
//	      reservations that write nothing on it, and so for at most half of the time. The same holds
//	      for the others that write nothing. A claim beyond its share is reported, but not granted.
//	RES-8 Nodes whose shares are used up keep granting some of the same reservations, even if their
//	      debts differ.
package reserve
