// Package redisclients tests that unmodified Redis client libraries work with Holdfast. It is a
// separate module, so that users of Holdfast do not depend on these libraries.
//
// Clients that are not Go packages are installed in temporary directories. A test whose client
// cannot be installed is skipped. The libraries for Node.js are pinned by
// testdata/package-lock.json.
//
// With the flag -control, the tests of libraries run against redis-server instead of Holdfast. With
// HOLDFAST_TESTS=long, the fault test and the differential test run for longer. The flags -seed and
// -sequences select the sequences of the differential test.
//
// # Invariants
//
//	RCLI-1  go-redis connects with its default settings, except for timeouts, and gets the replies
//	        that it expects.
//	RCLI-2  So do redis-cli, redis-benchmark, redis-py and ioredis.
//	RCLI-3  The history that go-redis observes during crashes and network partitions is
//	        linearizable.
//	RCLI-4  Commands get the replies that Redis gives, alone, in pipelines, in transactions and
//	        in scripts, except for the documented differences.
//	RCLI-5  The locks of redsync, bsm/redislock, redlock and redis-py exclude clients on all nodes,
//	        and only their holders can extend and release them.
//	RCLI-6  redis_rate and rate-limiter-flexible admit exactly their limit among 50 concurrent
//	        clients, none of which gets an error.
//	RCLI-7  connect-redis and django-redis store, list and clear thousands of entries, and
//	        django-redis loses no increment.
//	RCLI-8  The locks of redsync and bsm/redislock stay exclusive, and are not lost, while nodes are
//	        killed, paused, cut off and without power.
package redisclients
