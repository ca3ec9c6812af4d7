// Package redis serves Redis clients. It implements the Redis commands for strings, counters, TTLs,
// transactions and scripts on top of the node's own Go client (package service), so every node can
// serve every key.
//
// Each connection has two goroutines. One reads commands and starts their execution, and the other
// writes the replies in the order of the commands. A command on keys is translated into a plan:
// either a list of operations of the store, or a function that reads before it writes. The same
// plan serves a command on its own, between MULTI and EXEC, and in a script, where it runs in a
// transaction of the Go client. docs/reference/redis.md lists the commands.
//
// Limits: there are at most Config.MaxConns connections. A connection starts no further command
// while it has 1,024 commands in progress, 16 MiB of commands and replies, or 64 reads in progress.
// A command has up to 32 MiB and 262,146 arguments, a transaction 1,024 commands, and a reply
// 16 MiB of values. A client that neither reads replies nor extends its pipeline for a minute is
// disconnected.
//
// # Invariants
//
//	REDIS-1  Each command gets exactly one reply, in order, within Config.Timeout of its turn. A
//	         command that runs in steps has Config.Timeout for each step.
//	REDIS-2  The reply to a write whose outcome is unknown, or that failed after one of its steps,
//	         begins with UNKNOWN. UNAVAILABLE and ERR mean that the write was certainly not applied,
//	         unless a script raised the error. Client libraries retry none of these on their own.
//	         They would retry after TRYAGAIN, together with the whole pipeline that the command
//	         began, and likewise if the connection ended without a reply.
//	REDIS-3  The commands of one connection on the same key take effect in their order. Commands on
//	         different keys may overlap. Commands on the whole keyspace are ordered with all others.
//	REDIS-4  An option that cannot be implemented exactly is rejected, never ignored.
//	REDIS-5  EXEC runs one transaction. It changes nothing if the version of a watched key has
//	         changed since WATCH, or if WATCH failed. Commands that change the connection are
//	         queued too, and take effect only if the transaction commits.
//	REDIS-6  A stopping node closes each connection once its client has paused and all its commands
//	         have a reply. Commands that arrive after it has begun to stop are rejected.
//	REDIS-7  In a secure cluster, each command is authorized with the client's current permissions
//	         before the node executes it with its own. Until it sends AUTH, a client without a
//	         certificate is limited to 10 s and 32 commands of 16 KiB, and may be evicted to make
//	         room for a new client.
//	REDIS-8  All connections together hold at most 256 MiB, plus 64 KiB each. This covers commands
//	         that are arriving or queued, watched keys, values that are being read, and replies. A
//	         command that does not fit is rejected before it has any effect. While memory is short,
//	         clients that hold it but neither send nor read are disconnected.
//	REDIS-9  A SCAN cursor is random, and only valid for the user who received it. No user can use,
//	         advance or evict the cursor of another user.
//	REDIS-10 A script runs in one transaction, and each of its commands is authorized for the
//	         client that sent it. A script that exceeds a limit has no effect.
//	REDIS-11 Scripts, read-modify-write commands and transactions without WATCH that wait for the
//	         same key may share one transaction. Each takes effect at most once, and none is
//	         rejected because of another. Those that only read do not queue with those that write.
//	REDIS-12 A client may write its whole pipeline before it reads. If the pipeline does not fit
//	         into memory, all commands from some point on are rejected, and the connection ends.
//	REDIS-13 Waiting for earlier commands does not count against a timeout. After a command has
//	         timed out, the waiting commands on its partitions share one more timeout.
package redis
