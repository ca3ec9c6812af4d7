// Package leases is the workload of keys with a TTL or a key lease. A client writes a key, renews
// it for a while, and reads it until it is gone. A key must never expire early, and must expire
// eventually.
package leases
