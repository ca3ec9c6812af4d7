package rowcache

import (
	"bytes"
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
	mu sync.Mutex
	// table is the memory for buckets of references, and buckets is the number of those in use.
	table   []byte
	buckets uint64
	ring    []byte
	// head is the position after the newest row, and added counts the rows that have advanced it.
	head, added uint64
	// free holds the position of the first free place of each size class, plus one.
	free [classes]uint64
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
		c.shards[i].buckets = 1
	}
	return c
}

// View implements env.RowCache.
func (c *Cache) View() env.RowView { return &view{cache: c, id: c.views.Add(1)} }

// view holds the rows of one owner.
type view struct {
	cache *Cache
	id    uint64
	// used is set once a row has been stored. Most followers never store any, and can skip the
	// lookup in Delete.
	used atomic.Bool
}

// Get implements env.RowView.
func (v *view) Get(key []byte) (version uint64, value []byte, found bool) {
	s, hash := v.locate(key)
	if s == nil {
		return 0, nil, false
	}
	s.mu.Lock()
	if _, r := s.find(s.bucket(hash), hash&tagMask, v.id, key); r != nil {
		version, value, found = r.version(), bytes.Clone(r.value()), true
	}
	s.mu.Unlock()
	runtime.KeepAlive(v)
	return version, value, found
}

// Lend implements env.RowView.
func (v *view) Lend(key []byte, fn func(value []byte)) (found bool) {
	s, hash := v.locate(key)
	if s == nil {
		return false
	}
	s.mu.Lock()
	_, r := s.find(s.bucket(hash), hash&tagMask, v.id, key)
	if r != nil {
		fn(r.value())
	}
	s.mu.Unlock()
	runtime.KeepAlive(v)
	return r != nil
}

// Set implements env.RowView.
func (v *view) Set(key []byte, version uint64, value []byte) {
	s, hash := v.locate(key)
	if s == nil {
		return
	}
	if !v.used.Load() {
		v.used.Store(true)
	}
	s.mu.Lock()
	bucket, tag := s.bucket(hash), hash&tagMask
	ref, r := s.find(bucket, tag, v.id, key)
	switch {
	case r != nil && r.room() >= len(value):
		r.overwrite(version, value)
	case rowSize(key, value) <= len(s.ring)/maxShare:
		if r == nil {
			ref = s.oldest(bucket)
		}
		s.release(ref)
		position, appended := s.add(v.id, key, version, value)
		putRef(ref, tag, position)
		if appended {
			s.grow()
		}
	case r != nil:
		s.release(ref)
	}
	s.mu.Unlock()
	runtime.KeepAlive(v)
}

// Delete implements env.RowView.
func (v *view) Delete(key []byte) {
	if !v.used.Load() {
		return
	}
	s, hash := v.locate(key)
	if s == nil {
		return
	}
	s.mu.Lock()
	if ref, r := s.find(s.bucket(hash), hash&tagMask, v.id, key); r != nil {
		s.release(ref)
	}
	s.mu.Unlock()
	runtime.KeepAlive(v)
}

// locate returns the shard that a key belongs to, and its hash. The shard is nil if the cache has
// no memory.
func (v *view) locate(key []byte) (s *shard, hash uint64) {
	hash = hashKey(v.id, key)
	s = &v.cache.shards[int(hash>>56)%len(v.cache.shards)]
	if len(s.table) == 0 {
		return nil, 0
	}
	return s, hash
}

func hashKey(view uint64, key []byte) uint64 {
	// The ids of views differ in few bits: the multiplications spread them.
	h := (xxhash.Sum64(key) ^ view*0x9e3779b97f4a7c15) * 0xd6e8feb86659fd93
	return h ^ h>>32
}
