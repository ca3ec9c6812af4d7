package rowcache

import (
	"bytes"
	"math/bits"
	"runtime"
	"sync"
	"sync/atomic"

	"github.com/cespare/xxhash/v2"

	"github.com/holdfastdb/holdfast/kv/env"
)

const (
	shards = 16
	// leastShard is the smallest shard. Less memory makes fewer shards.
	leastShard = 64 << 10

	refBytes    = 8
	bucketBytes = 8 * refBytes
	// tableShare is the ratio of the memory to the size of the tables, chosen for rows of 64 bytes.
	tableShare = 8
	// maxShare is the ratio of a ring's size to the largest row, so that one row cannot evict too
	// many others.
	maxShare = 32
)

// Cache holds rows of any number of state machines. It is safe for concurrent use.
type Cache struct {
	shards []shard
	views  atomic.Uint64
}

// shard holds the rows of a subset of the hashes.
type shard struct {
	mu    sync.Mutex
	table []byte // buckets of references
	ring  []byte
	head  uint64 // the position after the newest row
	_     [64]byte
}

// New returns a cache in the given memory, which must be zeroed. It uses the memory as long as the
// cache or one of its views is reachable.
func New(memory []byte) *Cache {
	n := min(max(len(memory)/leastShard, 1), shards)
	c := &Cache{shards: make([]shard, n)}
	each := len(memory) / n
	table := each / tableShare / bucketBytes * bucketBytes
	for i := range c.shards {
		part := memory[i*each : (i+1)*each]
		c.shards[i].table, c.shards[i].ring = part[:table], part[table:each/align*align]
	}
	return c
}

// View implements env.RowCache.
func (c *Cache) View() env.RowView { return &view{cache: c, id: c.views.Add(1)} }

// view holds the rows of one state machine, which makes one call at a time.
type view struct {
	cache *Cache
	id    uint64
	// used is set once a row has been stored. Most followers never store any, and can skip the
	// lookup in Delete.
	used bool
}

// Get implements env.RowView.
func (v *view) Get(key []byte) (version uint64, value []byte, found bool) {
	s, bucket, tag := v.locate(key)
	if s == nil {
		return 0, nil, false
	}
	s.mu.Lock()
	if _, r := s.find(bucket, tag, v.id, key); r != nil {
		version, value, found = r.version(), bytes.Clone(r.value()), true
	}
	s.mu.Unlock()
	runtime.KeepAlive(v)
	return version, value, found
}

// Set implements env.RowView.
func (v *view) Set(key []byte, version uint64, value []byte) {
	s, bucket, tag := v.locate(key)
	if s == nil {
		return
	}
	v.used = true
	s.mu.Lock()
	ref, r := s.find(bucket, tag, v.id, key)
	switch {
	case r != nil && r.room() >= len(value):
		r.overwrite(version, value)
	case rowSize(key, value) <= len(s.ring)/maxShare:
		if r == nil {
			ref = s.oldest(bucket)
		}
		putRef(ref, tag, s.add(v.id, key, version, value))
	case r != nil:
		clear(ref)
	}
	s.mu.Unlock()
	runtime.KeepAlive(v)
}

// Delete implements env.RowView.
func (v *view) Delete(key []byte) {
	if !v.used {
		return
	}
	s, bucket, tag := v.locate(key)
	if s == nil {
		return
	}
	s.mu.Lock()
	if ref, r := s.find(bucket, tag, v.id, key); r != nil {
		clear(ref)
	}
	s.mu.Unlock()
	runtime.KeepAlive(v)
}

// locate returns the shard and the bucket that a key belongs to, and its tag. The shard is nil if
// the cache has no memory.
func (v *view) locate(key []byte) (s *shard, bucket []byte, tag uint64) {
	// The ids of views differ in few bits: the multiplications spread them.
	h := (xxhash.Sum64(key) ^ v.id*0x9e3779b97f4a7c15) * 0xd6e8feb86659fd93
	h ^= h >> 32
	s = &v.cache.shards[int(h>>56)%len(v.cache.shards)]
	n := uint64(len(s.table) / bucketBytes)
	if n == 0 {
		return nil, nil, 0
	}
	at, _ := bits.Mul64(h<<8, n)
	return s, s.table[at*bucketBytes:][:bucketBytes], h & tagMask
}
