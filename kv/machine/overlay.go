package machine

import (
	"bytes"

	"github.com/cespare/xxhash/v2"
)

// overlay holds the writes of the current batch, so that later operations in the same batch can
// read them. It is a list with a hash index, both reused, because a map with string keys would
// allocate for each write.
type overlay struct {
	writes []write
	// newest maps the hash of a key to the position of the newest write with that hash, plus one.
	newest map[uint64]int32
	// reported is the number of writes that were reported to the Observer.
	reported int
}

// write is a put or a delete. Its slices share memory with the log entry.
type write struct {
	key, value []byte
	version    uint64 // 0 for a delete
	older      int32  // position of the previous write with the same hash, plus one
}

func (o *overlay) reset() {
	clear(o.writes) // release the entries' memory
	o.writes, o.reported = o.writes[:0], 0
	clear(o.newest)
}

// maxIdleWrites is the number of writes for which an empty overlay keeps its memory.
const maxIdleWrites = 1 << 14

// shrink frees the memory of an empty overlay that a range delete has enlarged.
func (o *overlay) shrink() {
	if cap(o.writes) > maxIdleWrites {
		*o = overlay{newest: map[uint64]int32{}}
	}
}

func (o *overlay) add(key, value []byte, version uint64) {
	h := xxhash.Sum64(key)
	o.writes = append(o.writes, write{key, value, version, o.newest[h]})
	o.newest[h] = int32(len(o.writes))
}

// find returns the newest write of key, nil if there is none.
func (o *overlay) find(key []byte) *write {
	if len(o.writes) == 0 {
		return nil
	}
	for i := o.newest[xxhash.Sum64(key)]; i != 0; {
		w := &o.writes[i-1]
		if bytes.Equal(w.key, key) {
			return w
		}
		i = w.older
	}
	return nil
}
