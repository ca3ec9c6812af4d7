// Package rowcache caches the rows that state machines have recently read or written, so that a get
// need not search the engine's files for them. It implements env.RowCache.
//
// The memory is divided into shards by the hash of the key, each with its own lock. A shard
// consists of a ring buffer of rows, in which a new row overwrites the oldest, and a hash table of
// references to the rows. A row is updated in place if the new value fits, so frequently written
// keys do not evict the others. There are no pointers, so the garbage collector does not scan the
// rows.
//
// A reference is 8 bytes: 16 bits of the hash, and the position of the row. Positions increase
// forever, and a row's offset in the ring is its position modulo the ring's size, so a position
// shows whether its row has been overwritten. A bucket holds 8 references, which is one CPU cache
// line.
package rowcache
