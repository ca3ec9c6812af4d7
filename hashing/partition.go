package hashing

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"math/bits"

	"github.com/cespare/xxhash/v2"
)

// Partition returns the partition of a key, 1 to partitions: the ring of 64-bit hashes is divided
// into equal ranges. The result never changes, since data is stored by it. It panics if there are
// no partitions.
func Partition(seed uint64, partitions int, key []byte) int {
	if partitions < 1 {
		panic(fmt.Sprintf("hashing: %d partitions cannot hold a key", partitions))
	}
	return partitionOf(Hash(seed, key), partitions)
}

// partitionOf scales a hash to 1..partitions. The high word of the product has no modulo bias, and
// keeps the order of hashes.
func partitionOf(hash uint64, partitions int) int {
	i, _ := bits.Mul64(hash, uint64(partitions))
	return int(i) + 1
}

// rangeStart is the smallest hash of the partition with index i (number i+1).
func rangeStart(i, partitions int) uint64 {
	start, rest := bits.Div64(uint64(i), 0, uint64(partitions))
	if rest != 0 {
		start++
	}
	return start
}

// Hash returns the position of a key on the ring, which is its xxhash64 with the seed.
func Hash(seed uint64, key []byte) uint64 {
	var d xxhash.Digest // It stays on the stack.
	d.ResetWithSeed(seed)
	_, _ = d.Write(key) // never fails
	return d.Sum64()
}

// pointOf is the position of a virtual node on the ring.
func pointOf(seed, node, virtual uint64) uint64 {
	var b [16]byte
	binary.LittleEndian.PutUint64(b[:8], node)
	binary.LittleEndian.PutUint64(b[8:], virtual)
	return Hash(seed, b[:])
}

// Tag returns the tag of a key, and whether it has one: the bytes between the first '{' and the
// next '}', if there are any. A cluster with key tags places keys with the same tag in the same
// partition, by the rule of Redis Cluster.
func Tag(key []byte) ([]byte, bool) {
	_, rest, opened := bytes.Cut(key, []byte("{"))
	tag, _, closed := bytes.Cut(rest, []byte("}"))
	return tag, opened && closed && len(tag) > 0
}

// TaggedPartition is Partition for a cluster with key tags: if a key has a tag, only the tag is
// hashed.
func TaggedPartition(seed uint64, partitions int, key []byte) int {
	if tag, ok := Tag(key); ok {
		key = tag
	}
	return Partition(seed, partitions, key)
}
