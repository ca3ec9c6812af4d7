package replica

import (
	"bytes"
	"encoding/binary"

	"github.com/cespare/xxhash/v2"

	"github.com/holdfastdb/holdfast/kv/machine"
)

// watchIndex finds the watches of a key. The cost does not depend on how many there are of others,
// and that of removing one not on how many there are of the same key.
//
// It has no object for each key, since the garbage collector would visit them all, again and again.
type watchIndex struct {
	all []*Watch
	// keys and prefixes have the first link of a list for each hash of what is watched.
	keys, prefixes map[uint64]linkID
	// links has those of all lists. free is the first unused one.
	links []watchLink
	free  linkID
	// lengths has the number of watches for each length of a prefix.
	lengths []int
}

// linkID is a position in watchIndex.links, plus one. 0 ends a list.
type linkID int32

// watchLink puts a watch into the list of one of its keys.
type watchLink struct {
	watch *Watch
	// keyAt is the position of the key in Watch.packed.
	keyAt      int32
	prev, next linkID
	// sibling is the next link of the same watch, or the next unused one.
	sibling linkID
}

// pack moves what is watched into one allocation: each key, or the prefix, behind its length.
func (w *Watch) pack() {
	keys := w.Keys
	if w.byPrefix = len(keys) == 0; w.byPrefix {
		keys = [][]byte{w.Prefix}
	}
	size := 0
	for _, key := range keys {
		size += 4 + len(key)
	}
	w.packed = make([]byte, 0, size)
	for _, key := range keys {
		w.packed = append(binary.LittleEndian.AppendUint32(w.packed, uint32(len(key))), key...)
	}
	w.Keys, w.Prefix = nil, nil
}

func (w *Watch) key(at int32) []byte {
	return w.packed[at+4:][:binary.LittleEndian.Uint32(w.packed[at:])]
}

func (x *watchIndex) link(id linkID) *watchLink { return &x.links[id-1] }

func (x *watchIndex) add(w *Watch) {
	w.at, w.links = len(x.all), 0
	x.all = append(x.all, w)
	if x.keys == nil {
		x.keys, x.prefixes = map[uint64]linkID{}, map[uint64]linkID{}
	}
	if w.byPrefix {
		length := len(w.key(0))
		x.lengths = append(x.lengths, make([]int, max(0, length+1-len(x.lengths)))...)
		x.lengths[length]++
		x.enlist(x.prefixes, w, 0)
		return
	}
	for at := int32(0); int(at) < len(w.packed); at += 4 + int32(len(w.key(at))) {
		x.enlist(x.keys, w, at)
	}
}

func (x *watchIndex) enlist(lists map[uint64]linkID, w *Watch, keyAt int32) {
	key := w.key(keyAt)
	hash := xxhash.Sum64(key)
	first := lists[hash]
	for id := first; id != 0 && x.link(id).watch == w; id = x.link(id).next {
		if bytes.Equal(w.key(x.link(id).keyAt), key) {
			return // the request has this key twice
		}
	}
	if x.free == 0 {
		x.links = append(x.links, watchLink{})
		x.free = linkID(len(x.links))
	}
	id := x.free
	x.free = x.link(id).sibling
	*x.link(id) = watchLink{watch: w, keyAt: keyAt, next: first, sibling: w.links}
	if lists[hash], w.links = id, id; first != 0 {
		x.link(first).prev = id
	}
}

func (x *watchIndex) remove(w *Watch) {
	last := x.all[len(x.all)-1]
	x.all[w.at], last.at = last, w.at
	x.all[len(x.all)-1] = nil
	x.all = x.all[:len(x.all)-1]
	lists := x.keys
	if w.byPrefix {
		lists = x.prefixes
		x.lengths[len(w.key(0))]--
	}
	for w.links != 0 {
		id, l := w.links, *x.link(w.links)
		if l.next != 0 {
			x.link(l.next).prev = l.prev
		}
		switch {
		case l.prev != 0:
			x.link(l.prev).next = l.next
		case l.next != 0:
			lists[xxhash.Sum64(w.key(l.keyAt))] = l.next
		default:
			delete(lists, xxhash.Sum64(w.key(l.keyAt)))
		}
		*x.link(id) = watchLink{sibling: x.free}
		x.free, w.links = id, l.sibling
	}
}

// find notes changes in the watches that wait for them, and returns these.
func (x *watchIndex) find(changes []machine.Change) (hit []*Watch) {
	for i := range changes {
		c := &changes[i]
		hit = x.note(x.keys, c.Key, c, hit)
		for length, watches := range x.lengths[:min(len(x.lengths), len(c.Key)+1)] {
			if watches > 0 {
				hit = x.note(x.prefixes, c.Key[:length], c, hit)
			}
		}
	}
	return hit
}

// note gives a change to the watches of a key or prefix, and appends those that had none before.
func (x *watchIndex) note(lists map[uint64]linkID, key []byte, c *machine.Change, hit []*Watch) []*Watch {
	for id := lists[xxhash.Sum64(key)]; id != 0; id = x.link(id).next {
		w := x.link(id).watch
		if c.Index <= w.After { // it has the change already
			continue
		}
		if !bytes.Equal(w.key(x.link(id).keyAt), key) {
			continue
		}
		if w.found == nil {
			hit = append(hit, w)
		}
		w.found = append(w.found, *c)
	}
	return hit
}
