package snapfile

import (
	"encoding/binary"
	"hash/fnv"
	"io"
)

// These constants belong to version 2 of bbolt's format. Its numbers have the byte order of the
// machine.
const (
	boltMagic, boltVersion = 0xed0cdaed, 2
	// The kinds of pages.
	branchPage, leafPage, metaPage, freelistPage = 0x01, 0x02, 0x04, 0x10
	// bucketElement marks an element of a leaf whose value refers to a bucket.
	bucketElement = 0x01
	elementSize   = 16
	// The two meta pages come first, and then the list of free pages.
	freelistID = 2
)

const (
	// pageSize is the size of a page in the files that this package writes.
	pageSize = 4096
	// A leaf takes further pages until no more than this share of it is unused. The size of the file
	// counts against the quota of the etcd that is restored from it.
	unusedShare = 8
	// branchChildren is the number of children of most branches, which fills a page with positions.
	branchChildren = (pageSize - pageHeaderSize) / (elementSize + positionSize + 1)
)

var native = binary.NativeEndian

// layout is what the beginning of a database says about the rest.
type layout struct {
	// root is the page that lists the buckets, and pages the number of all pages.
	root, pages uint64
}

// pageWriter writes a bbolt database from its first page to its last. bbolt itself needs a file in
// which it can go back, and a full disk has no room for that.
type pageWriter struct {
	out io.Writer
	// next is the ID of the next page. After an error, nothing more is written.
	next uint64
	err  error
	// header is kept for its memory.
	header []byte
}

var padding [pageSize]byte

// write writes a node with count elements, which takes as many pages as it needs, and returns the
// ID of the first one.
func (w *pageWriter) write(kind uint16, count int, elements, data []byte) (id uint64) {
	size := pageHeaderSize + len(elements) + len(data)
	pages := (size + pageSize - 1) / pageSize
	id = w.next
	w.next += uint64(pages)
	w.header = native.AppendUint64(w.header[:0], id)
	w.header = native.AppendUint16(w.header, kind)
	w.header = native.AppendUint16(w.header, uint16(count))
	w.header = native.AppendUint32(w.header, uint32(pages-1))
	for _, part := range [][]byte{w.header, elements, data, padding[:pages*pageSize-size]} {
		if w.err == nil {
			_, w.err = w.out.Write(part)
		}
	}
	return id
}

// begin writes the meta pages, and an empty list of free pages.
func (w *pageWriter) begin(l layout) {
	for transaction := range uint64(freelistID) {
		var meta []byte
		const flags, sequence = 0, 0
		for _, n := range []uint32{boltMagic, boltVersion, pageSize, flags} {
			meta = native.AppendUint32(meta, n)
		}
		for _, n := range []uint64{l.root, sequence, freelistID, l.pages, transaction} {
			meta = native.AppendUint64(meta, n)
		}
		checksum := fnv.New64a()
		checksum.Write(meta)
		w.write(metaPage, 0, nil, native.AppendUint64(meta, checksum.Sum64()))
	}
	w.write(freelistPage, 0, nil, nil)
}

// treeWriter writes the B+ tree of a bucket from its leaves upward. It keeps one unfinished node
// for each level.
type treeWriter struct {
	pages *pageWriter
	// flags are those of all elements of its leaves.
	flags uint32
	// leaf has the sizes of the records in the unfinished leaf, and data their keys and values.
	leaf []recordSizes
	data []byte
	// levels has the nodes that have no parent yet, beginning with the leaves.
	levels [][]child
}

type recordSizes struct{ key, value int }

// child is a node that has been written, with its first key.
type child struct {
	key string
	id  uint64
}

// add adds a record. The keys must ascend.
func (t *treeWriter) add(key, value []byte) {
	size := pageHeaderSize + elementSize*len(t.leaf) + len(t.data)
	unused := (pageSize - size%pageSize) % pageSize
	fits := elementSize+len(key)+len(value) <= unused
	if !fits && unused <= size/unusedShare {
		t.endLeaf()
	}
	t.leaf = append(t.leaf, recordSizes{len(key), len(value)})
	t.data = append(append(t.data, key...), value...)
}

func (t *treeWriter) endLeaf() {
	elements := make([]byte, 0, elementSize*len(t.leaf))
	at := elementSize * len(t.leaf)
	for _, r := range t.leaf {
		// An element has the distance from itself to its key.
		for _, n := range []int{int(t.flags), at - len(elements), r.key, r.value} {
			elements = native.AppendUint32(elements, uint32(n))
		}
		at += r.key + r.value
	}
	leaf := child{id: t.pages.write(leafPage, len(t.leaf), elements, t.data)}
	if len(t.leaf) > 0 {
		leaf.key = string(t.data[:t.leaf[0].key])
	}
	t.leaf = t.leaf[:0]
	t.data = t.data[:0]
	t.addChild(0, leaf)
}

func (t *treeWriter) addChild(level int, c child) {
	if level == len(t.levels) {
		t.levels = append(t.levels, nil)
	}
	t.levels[level] = append(t.levels[level], c)
	// bbolt panics when it deletes from a branch with one child, so two are left for the next branch.
	if len(t.levels[level]) == branchChildren+2 {
		t.endBranch(level, branchChildren)
	}
}

// endBranch gives the first n nodes of a level a parent.
func (t *treeWriter) endBranch(level, n int) {
	children := t.levels[level][:n]
	t.levels[level] = t.levels[level][n:]
	var elements, keys []byte
	for _, c := range children {
		elements = native.AppendUint32(elements, uint32(elementSize*n-len(elements)+len(keys)))
		elements = native.AppendUint32(elements, uint32(len(c.key)))
		elements = native.AppendUint64(elements, c.id)
		keys = append(keys, c.key...)
	}
	t.addChild(level+1, child{children[0].key, t.pages.write(branchPage, n, elements, keys)})
}

// finish writes the rest of the tree, and returns the ID of its root.
func (t *treeWriter) finish() uint64 {
	t.endLeaf()
	for level := 0; ; level++ {
		if nodes := t.levels[level]; len(nodes) == 1 {
			return nodes[0].id
		}
		t.endBranch(level, len(t.levels[level]))
	}
}
