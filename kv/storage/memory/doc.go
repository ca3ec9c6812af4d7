// Package memory implements env.Engine in memory, for the simulation: deterministic, without
// goroutines, and with little work per batch. It keeps the contract of package storage, whose tests
// run over both engines.
//
// The engine is for use by one goroutine, and the callback of a Scan must not call Apply. Flush
// writes the whole state, so the cost depends on how often the engine is flushed. A Flush with
// nothing new to write is free.
//
// A file checkpoint-N holds the state after N-1 flushes: magic "HFCKPT", a version byte (1), N (8
// bytes, big endian), the number of pairs (8 bytes), each pair as two byte strings with their
// lengths as varints before them, and xxhash64 over all of that (8 bytes). It is written as
// checkpoint-N.tmp, synced, renamed, and the directory synced, before checkpoint-(N-1) is removed.
package memory
