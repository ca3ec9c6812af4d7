// Package redisclients tests that clients for Redis work with Holdfast unmodified. It is a module
// of its own, so that users of Holdfast do not get their libraries.
//
// Clients that are no Go packages are installed in temporary directories. A test whose client
// cannot be installed is skipped.
//
//	RCLI-1  go-redis connects with its default settings, except for timeouts, and gets the replies
//	        that it expects.
//	RCLI-2  So do redis-cli, redis-benchmark, redis-py and ioredis.
//	RCLI-3  What go-redis sees while nodes die and are cut off is linearizable.
//	RCLI-4  Commands get the replies that Redis gives, alone, in pipelines and in transactions.
package redisclients
