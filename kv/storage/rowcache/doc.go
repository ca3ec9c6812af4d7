// Package rowcache keeps rows in memory that state machines have read or written lately, so that a
// get need not search the engine's files for them. It implements env.RowCache.
//
// The memory is a number of shards, by the hash of the key, each with its own lock. A shard is a
// ring of rows, where a new one overwrites the oldest, and a table of references to them. A row is
// written over in place if the new value fits: keys that are often written do not push out the
// others. There are no pointers, so the garbage collector does not look at the rows.
//
// A reference is 8 bytes: 16 bits of the hash, and the position of the row. Positions grow without
// end and are those in the ring modulo its size, so they show which rows were overwritten. A bucket
// has 8 references, a line of the processor's cache.
package rowcache
