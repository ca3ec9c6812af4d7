// Package etcd is the driver for the gRPC API of etcd 3. It sends the messages of kv/etcdpb
// itself, so that neither etcd's client library nor its retries stand between the test and the
// server.
//
// # Invariants
//
//	ETCDAPI-1  A request is sent only on an established connection, and gRPC keeps no copy of it
//	           for a transparent retry.
//	ETCDAPI-2  A read-modify-write commits only if no key that it read has changed. It makes one
//	           attempt, and a conflict is a definite error.
//	ETCDAPI-3  Each acquisition of a lock has its own lease, which is kept alive over the client's
//	           connection. A client whose traffic is held back therefore loses its lock.
package etcd
