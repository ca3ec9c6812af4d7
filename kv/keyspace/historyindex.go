package keyspace

import (
	"bytes"
	"slices"
)

// HistoryIndex remembers which keys the changes in parts of the history have (ETCD-15). After an
// outage, many watches search the same part for a few keys each, and only the first one reads it.
//
// One index serves the frozen sets of all keyspaces on a node. It affects no result, and is not
// safe for concurrent use.
type HistoryIndex struct {
	// MaxBytes bounds its memory.
	MaxBytes int
	// blocks are in the order in which they were added. Those of one history do not overlap.
	blocks []*indexBlock
	bytes  int
}

// historyID identifies a history by its address. A keyspace gets a new one whenever its positions
// may come to mean other changes. The field gives each one an address of its own.
type historyID struct{ _ byte }

// indexBlock lists all changes of a history in [from, to). Once it is in an index, they are in the
// order of their keys.
type indexBlock struct {
	history  *historyID
	from, to position
	changes  []indexedChange
	keys     arena
	// keyBytes is the size of all keys.
	keyBytes int
}

type indexedChange struct {
	key []byte
	at  position
}

func (b *indexBlock) add(c *change) {
	b.changes = append(b.changes, indexedChange{b.keys.clone(c.key), c.head.at})
	b.keyBytes += len(c.key)
}

// size returns the approximate memory of the block.
func (b *indexBlock) size() int {
	const blockBytes, changeBytes = 128, 40
	return blockBytes + changeBytes*cap(b.changes) + b.keyBytes + cap(b.keys.block)
}

// within returns the changes of the keys in a span.
func (b *indexBlock) within(span Span) []indexedChange {
	find := func(key []byte) int {
		at, _ := slices.BinarySearchFunc(b.changes, key, func(c indexedChange, key []byte) int { return bytes.Compare(c.key, key) })
		return at
	}
	from := find(span.From)
	if span.To == nil {
		return b.changes[from:]
	}
	return b.changes[from:max(from, find(span.To))]
}

// insert adds a block, and forgets the oldest ones if there is no room. Watches that catch up
// together need the same blocks at about the same time, however long the history is.
func (x *HistoryIndex) insert(b *indexBlock) {
	slices.SortFunc(b.changes, func(a, b indexedChange) int { return bytes.Compare(a.key, b.key) })
	x.blocks = append(x.blocks, b)
	x.bytes += b.size()
	for x.bytes > x.MaxBytes {
		x.bytes -= x.blocks[0].size()
		x.blocks[0] = nil
		x.blocks = x.blocks[1:]
	}
}

// overlapping returns the blocks of a history that overlap [from, to), in order. x may be nil.
func (x *HistoryIndex) overlapping(history *historyID, from, to position) (blocks []*indexBlock) {
	if x == nil {
		return nil
	}
	for _, b := range x.blocks {
		if b.history == history && b.from.compare(to) < 0 && from.compare(b.to) < 0 {
			blocks = append(blocks, b)
		}
	}
	slices.SortFunc(blocks, func(a, b *indexBlock) int { return a.from.compare(b.from) })
	return blocks
}
