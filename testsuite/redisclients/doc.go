// Package redisclients tests that unmodified Redis client libraries work with Holdfast. It is a
// separate module, so that users of Holdfast do not depend on these libraries.
//
// Clients that are not Go packages are installed in temporary directories. A test whose client
// cannot be installed is skipped.
//
// # Invariants
//
//	RCLI-1  go-redis connects with its default settings, except for timeouts, and gets the replies
//	        that it expects.
//	RCLI-2  So do redis-cli, redis-benchmark, redis-py and ioredis.
//	RCLI-3  The history that go-redis observes during crashes and network partitions is
//	        linearizable.
//	RCLI-4  Commands get the replies that Redis gives, alone, in pipelines and in transactions.
package redisclients
