// Package mixed is the workload in which every operation of the API hits the same few keys, so that
// features meet: a transaction increments a key that has a lease, while a snapshot reads its TTL
// and a watch follows it. Package model checks the results.
//
// A [Call] is plain data, and a [Memory] turns it into an operation of a client, so real clients
// can execute the same plans as simulated ones.
package mixed
