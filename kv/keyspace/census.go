package keyspace

import (
	"bytes"
	"slices"
	"sort"
)

// A census knows how many keys there were at one revision in the parts of the keyspace that queries
// have counted. A later count then only reads the keys at the two ends of its range (ETCD-12). The
// churn carries a census from one revision to another, so commands never touch it.
type census struct {
	revision int64
	// blocks divide all possible keys. The first begins at the empty key, and the last has no end.
	blocks []block
	// untidy is set if the blocks have changed since the last call of tidy.
	untidy bool
}

// block is the keys from a key up to the next block.
type block struct {
	from []byte
	keys int64
}

const (
	// uncounted is the number of keys in a block that nothing is known about.
	uncounted = -1
	// blockOverhead is the approximate memory of a block without its key.
	blockOverhead = 48
	// maxBlocks bounds the time for adding up the blocks of a range, to that of reading some dozen
	// keys.
	maxBlocks = 16 << 10
	// A block that has grown to maxGrowth times the intended size is counted again, in pieces.
	maxGrowth = 4
	// maxCensuses is enough for the current revision, and for a few lists at revisions that the
	// churn no longer covers.
	maxCensuses = 4
)

// countLimits are the least size of a block, and the memory of one census.
type countLimits struct {
	blockKeys int64
	bytes     int
}

// countShare returns the memory that each keyspace may use for its churn, and again for its
// censuses.
func (s *Set) countShare() int { return s.CountBytes / max(len(s.all), 1) / 2 }

// MeasureCounts returns the memory that CountBytes bounds. It is meant for tests, in which no
// frozen set is queried at the same time.
func (s *Set) MeasureCounts() (bytes int) {
	for _, k := range s.all {
		for i := range k.churn.events {
			bytes += k.churn.events[i].size()
		}
		for _, c := range k.censuses.all {
			_, memory := c.totals()
			bytes += memory - blockOverhead // Even an empty census has one block.
		}
	}
	return bytes
}

func newCensus(revision int64) *census {
	return &census{revision: revision, blocks: []block{{keys: uncounted}}}
}

// censuses are those of one keyspace, the most recently used first.
type censuses struct{ all []*census }

// censusAt returns the census of a revision. It prefers moving another one there to starting anew.
func (k *space) censusAt(revision int64) *census {
	cs := k.censuses
	nearest, distance := -1, 0
	for i, c := range cs.all {
		if c.revision == revision {
			nearest = i
			break
		}
		// A copy that was frozen later may have been queried first, and have moved a census beyond
		// this copy's churn.
		if !k.churn.covers(min(c.revision, revision)) || c.revision > k.revision {
			continue
		}
		if n := len(k.churn.between(c.revision, revision)); nearest < 0 || n < distance {
			nearest = i
			distance = n
		}
	}
	c := newCensus(revision)
	if nearest >= 0 {
		c = cs.all[nearest]
		c.move(revision, &k.churn)
		cs.all = slices.Delete(cs.all, nearest, nearest+1)
	}
	cs.all = slices.Insert(cs.all[:min(len(cs.all), maxCensuses-1)], 0, c)
	return c
}

// move changes the revision of the census, in either direction.
func (c *census) move(revision int64, ch *churn) {
	direction := int64(1)
	if revision < c.revision {
		direction = -1
	}
	events := ch.between(c.revision, revision)
	for i := range events {
		// In this order no block passes through a negative number, which would mean uncounted.
		e := &events[i]
		if direction < 0 {
			e = &events[len(events)-1-i]
		}
		if b := &c.blocks[c.find(e.key)]; b.keys != uncounted {
			b.keys += direction * e.keys
		}
	}
	c.revision = revision
	c.untidy = c.untidy || len(events) > 0
}

// find returns the block of a key.
func (c *census) find(key []byte) int {
	return sort.Search(len(c.blocks), func(i int) bool { return bytes.Compare(c.blocks[i].from, key) > 0 }) - 1
}

// end returns where a block ends, or nil for the last one.
func (c *census) end(i int) []byte {
	if i+1 == len(c.blocks) {
		return nil
	}
	return c.blocks[i+1].from
}

// known returns how many keys are in the counted blocks with which a span begins, and the part of
// the span that must be read next, which lies within one block. done is set if there is no such
// part.
func (c *census) known(span Span) (keys int64, unknown Span, done bool) {
	i := c.find(span.From)
	// last is the first block that the span does not cover to its end.
	last := len(c.blocks)
	if span.To != nil {
		last = c.find(span.To)
	}
	if bytes.Equal(c.blocks[i].from, span.From) {
		for ; i < last && c.blocks[i].keys != uncounted; i++ {
			keys += c.blocks[i].keys
		}
		if i == len(c.blocks) {
			return keys, Span{}, true
		}
		span.From = c.blocks[i].from
	}
	if i < last {
		span.To = c.end(i)
	}
	return keys, span, span.empty()
}

// learn records the counts of consecutive pieces of one block, the last of which ends at end.
func (c *census) learn(pieces []block, end []byte, limits *countLimits) {
	i := c.find(pieces[0].from)
	beginsBlock := bytes.Equal(pieces[0].from, c.blocks[i].from)
	endsBlock := bytes.Equal(end, c.end(i))
	// A few keys are cheap to count again, unless they would remain a hole between counted blocks.
	if c.blocks[i].keys != uncounted || pieces[0].keys < limits.blockKeys && !(beginsBlock && endsBlock) {
		return
	}
	if !beginsBlock {
		pieces = slices.Insert(pieces, 0, c.blocks[i])
	}
	if !endsBlock {
		pieces = append(pieces, block{from: bytes.Clone(end), keys: uncounted})
	}
	c.blocks = slices.Replace(c.blocks, i, i+1, pieces...)
	c.untidy = true
}

// tidy keeps the blocks small enough to be read quickly, and few enough for the memory.
func (c *census) tidy(limits *countLimits) {
	if !c.untidy {
		return
	}
	c.untidy = false
	size := c.blockSize(limits)
	merged := c.blocks[:0]
	for _, b := range c.blocks {
		if b.keys > maxGrowth*size {
			b.keys = uncounted
		}
		if len(merged) == 0 || !merged[len(merged)-1].absorb(b, size) {
			merged = append(merged, b)
		}
	}
	clear(c.blocks[len(merged):])
	c.blocks = merged
	if _, memory := c.totals(); memory > limits.bytes {
		*c = *newCensus(c.revision)
	}
}

// absorb merges the next block into b if both are uncounted, or have at most size keys together.
func (b *block) absorb(next block, size int64) bool {
	if b.keys == uncounted || next.keys == uncounted {
		return b.keys == next.keys
	}
	if b.keys+next.keys > size {
		return false
	}
	b.keys += next.keys
	return true
}

// blockSize returns the intended number of keys in a block.
func (c *census) blockSize(limits *countLimits) int64 {
	keys, memory := c.totals()
	room := min(limits.bytes/(memory/len(c.blocks)), maxBlocks)
	// Blocks may be half empty, and half of the room is left for those that the next query adds.
	return max(limits.blockKeys, 4*keys/int64(max(room, 1)))
}

// totals returns the counted keys, and the memory of the blocks.
func (c *census) totals() (keys int64, memory int) {
	for _, b := range c.blocks {
		keys += max(b.keys, 0)
		memory += blockOverhead + len(b.from)
	}
	return keys, memory
}
