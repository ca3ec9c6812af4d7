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
//
// The operating system provides a page of the memory only when it is first written, so a cache that
// is larger than the data should write to few pages. The table therefore starts with one bucket and
// grows with the rows (table.go). Until the ring has been filled once, new rows take the place of
// deleted rows of the same size (free.go).
//
// # Invariants
//
//	ROW-1  A hit returns the row that the view has set most recently, and not deleted since.
//	ROW-2  The memory that is written to is proportional to the largest number of rows of each size
//	       that the cache has held at once. It depends neither on the size of the cache nor on the
//	       number of calls.
package rowcache
