// Package locks is the workload of distributed locks. Dedicated clients acquire a lock repeatedly,
// write a key that it guards, and keep further keys alive with a key lease.
package locks
