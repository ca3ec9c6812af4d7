// Package stores describes for package measure how to run Holdfast, etcd, NATS JetStream and Redis,
// and how to talk to them.
//
// Holdfast and Redis run as their own programs. etcd and NATS are embedded: their servers are this
// program, executed again. All have three servers on loopback with their default settings, except
// that NATS and Redis sync every write, and that no store runs out of its quota.
//
// All acknowledge a write after a majority has synced it; for Redis that is the primary and the
// replica for which WAIT waits. Gets are linearizable, unless the store's GetNote says otherwise:
// the leaders of NATS and Redis serve them without contacting the other servers.
package stores
