// Package redis serves Redis clients: strings, counters, expiry and transactions of the Redis
// protocol, on top of the Go client. Every node can serve every key.
//
// A connection has two goroutines. One reads commands, and starts their work; the other writes the
// replies in the order of the commands. Commands on data become a plan: operations of the store, or
// a function that reads before it writes. The same plan serves a single command and one between
// MULTI and EXEC, which runs in a transaction of the Go client. See docs/redis.md for commands.
//
// Limits: there are at most Config.MaxConns connections. Nothing more is read from a connection
// that has 1,024 unanswered commands, 16 MiB of commands and replies, or 64 reads in progress. A
// command has up to 4 MiB and 2,050 arguments, a transaction 1,024 commands, and a reply 16 MiB of
// values. A client that takes no replies for a minute is disconnected.
//
// Contract, by number:
//
//	REDIS-1  Each command gets one reply, in order, and within Config.Timeout of being admitted.
//	REDIS-2  The reply to a write that may have been applied, but perhaps was not, begins with
//	         UNKNOWN. UNAVAILABLE and ERR say that it certainly was not. Clients repeat neither by
//	         themselves. They would repeat TRYAGAIN, and with it the whole pipeline that it began;
//	         so they would if the connection ended in place of an answer.
//	REDIS-3  Commands of one connection on the same key take effect in their order. Others may
//	         overlap.
//	REDIS-4  An option that cannot be served exactly is refused, never ignored.
//	REDIS-5  EXEC is one transaction. It changes nothing if a watched key has another version than
//	         at WATCH, or if WATCH failed.
//	REDIS-6  Stop ends each connection after a pause of the client, when all its commands are
//	         answered. Those that come after Stop has begun are refused.
//	REDIS-7  In a closed cluster each command is judged by the client's rights of that moment,
//	         before the node executes it with its own. Until AUTH a client without a certificate
//	         has 10 s and 32 commands of 16 KiB, and gives way to new clients.
//	REDIS-8  All connections together hold at most 256 MiB, plus 64 KiB each. This covers commands
//	         that are arriving or queued, watched keys, values that are being read, and replies. A
//	         command that does not fit is rejected before it has any effect. While memory is short,
//	         clients that hold it but neither send nor read are disconnected.
//	REDIS-9  A SCAN cursor is random, and only valid for the user who received it. No user can use,
//	         advance or evict the cursor of another.
package redis
