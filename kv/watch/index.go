package watch

import (
	"bytes"
	"encoding/binary"

	"github.com/cespare/xxhash/v2"

	"github.com/holdfastdb/holdfast/kv/machine"
)

// keyIndex finds the watches of a key. The cost of a lookup does not depend on the number of
// watches of other keys, and the cost of removing a watch does not depend on the number of watches
// of the same key.
//
// It allocates no object per key, because the garbage collector would scan them all in every cycle.
type keyIndex struct {
	all []*Watch
	// keys and prefixes map the hash of a watched key or prefix to the first link of its list.
	keys, prefixes map[uint64]linkID
	// links holds the links of all lists, and free is the first unused link.
	links []watchLink
	free  linkID
	// lengths counts the prefix watches by the length of their prefix.
	lengths []int
}

// linkID is a position in keyIndex.links, plus one. 0 ends a list.
type linkID int32

// watchLink puts a watch into the list of one of its keys.
type watchLink struct {
	watch *Watch
	// keyAt is the offset of the key in Watch.packed.
	keyAt      int32
	prev, next linkID
	// sibling is the next link of the same watch, or the next unused link.
	sibling linkID
}

// pack copies the keys, or the prefix, into one allocation. Each is preceded by its length.
func (w *Watch) pack() {
	keys := w.Keys
	w.byPrefix = len(keys) == 0
	if w.byPrefix {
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

func (x *keyIndex) link(id linkID) *watchLink { return &x.links[id-1] }

func (x *keyIndex) add(w *Watch) {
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

func (x *keyIndex) enlist(lists map[uint64]linkID, w *Watch, keyAt int32) {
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
	lists[hash], w.links = id, id
	if first != 0 {
		x.link(first).prev = id
	}
}

func (x *keyIndex) remove(w *Watch) {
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

// match appends each change to Watch.found of the watches that it matches, and returns those
// watches.
func (x *keyIndex) match(changes []machine.Change) (matched []*Watch) {
	for i := range changes {
		c := &changes[i]
		matched = x.matchList(x.keys, c.Key, changes[i:], matched)
		for length, watches := range x.lengths[:min(len(x.lengths), len(c.Key)+1)] {
			if watches > 0 {
				matched = x.matchList(x.prefixes, c.Key[:length], changes[i:], matched)
			}
		}
	}
	return matched
}

// matchList adds the first of the changes to the watches of one key or prefix. It appends a watch
// to matched when it gets its first change.
func (x *keyIndex) matchList(lists map[uint64]linkID, key []byte, changes []machine.Change, matched []*Watch) []*Watch {
	c := &changes[0]
	for id := lists[xxhash.Sum64(key)]; id != 0; id = x.link(id).next {
		w := x.link(id).watch
		if c.Index <= w.After { // the watch has already seen this change
			continue
		}
		if !bytes.Equal(w.key(x.link(id).keyAt), key) {
			continue
		}
		if w.found == nil {
			matched = append(matched, w)
		}
		w.addFound(changes)
	}
	return matched
}
