package storage

import (
	"bytes"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/holdfastdb/holdfast/internal/sleep"
)

const (
	// In each round of the reclaimer, the first exactDeletions are all sampled. After that, one in up
	// to maxStride is, or about one for each sampleBytes of large values.
	exactDeletions = 1024
	maxStride      = 128
	sampleBytes    = 32 << 10
	// maxSampleMemory bounds the samples, each of which takes sampleOverhead besides its key.
	maxSampleMemory = 4 << 20
	sampleOverhead  = 32
)

// sample stands for so many bytes of deleted data around a key.
type sample struct {
	key   []byte
	bytes uint64
}

func sortSamples(samples []sample) {
	slices.SortFunc(samples, func(a, b sample) int { return bytes.Compare(a.key, b.key) })
}

// garbageMap estimates where deleted data takes disk space. Pebble has estimates too, but only
// after a flush, and they assume that all values have the same size.
type garbageMap struct {
	// Each deletion is sampled with a probability of one in skip+1.
	skip atomic.Uint64
	// sampled counts the deletions that were sampled in this round.
	sampled atomic.Uint64

	mu      sync.Mutex
	samples []sample
	memory  int
	// fresh counts the bytes that were deleted since the last call of take.
	fresh uint64
}

// add records a sample, and returns the bytes that were deleted since the last call of take.
func (g *garbageMap) add(s sample) (fresh uint64) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.insert(s)
	g.fresh += s.bytes
	return g.fresh
}

// insert appends a sample. If there are too many, it merges each with its neighbor.
func (g *garbageMap) insert(s sample) {
	g.samples = append(g.samples, s)
	g.memory += len(s.key) + sampleOverhead
	if g.memory <= maxSampleMemory {
		return
	}
	sortSamples(g.samples)
	var merged []sample
	g.memory = 0
	for pair := range slices.Chunk(g.samples, 2) {
		merged = append(merged, sample{pair[0].key, sumOf(pair)})
		g.memory += len(pair[0].key) + sampleOverhead
	}
	g.samples = merged
}

// take removes all samples, and returns them in the order of their keys.
func (g *garbageMap) take() []sample {
	g.mu.Lock()
	samples := g.samples
	g.samples = nil
	g.memory = 0
	g.fresh = 0
	g.mu.Unlock()
	sortSamples(samples)
	return samples
}

// putBack returns the samples whose garbage is still there.
func (g *garbageMap) putBack(samples []sample) {
	g.mu.Lock()
	defer g.mu.Unlock()
	for _, s := range samples {
		if s.bytes > 0 {
			g.insert(s)
		}
	}
}

func sumOf(samples []sample) (sum uint64) {
	for _, s := range samples {
		sum += s.bytes
	}
	return sum
}

// within returns the part of sorted samples that is in [lo, hi).
func within(samples []sample, lo, hi []byte) []sample {
	compare := func(s sample, key []byte) int { return bytes.Compare(s.key, key) }
	from, _ := slices.BinarySearchFunc(samples, lo, compare)
	to, _ := slices.BinarySearchFunc(samples, hi, compare)
	return samples[from:to]
}

// noteDelete is called before a key is deleted.
func (p *Pebble) noteDelete(key []byte) {
	g := &p.reclaimer.garbage
	stride := g.skip.Load() + 1
	if p.room.short.Load() { // Missing a few large values could keep the node full.
		stride = 1
	}
	if rand.Uint64N(stride) != 0 {
		return
	}
	value, _, err := p.Get(key)
	if err != nil {
		return // It is only an estimate.
	}
	size := uint64(len(key) + len(value) + 1)
	if g.sampled.Add(1) > exactDeletions {
		// The stride grows slowly, since large values are deleted together with small records.
		g.skip.Store(min(stride, sampleBytes/size, maxStride-1))
		sleep.Wake(p.reclaimer.wake) // The next round resets it.
	}
	p.noteGarbage(key, size*stride)
}

// noteRange records that up to limit bytes of the tables in [lo, hi) are garbage.
func (p *Pebble) noteRange(lo, hi []byte, limit uint64) {
	tables, size, err := p.tablesIn(lo, hi)
	if err != nil || size == 0 {
		return
	}
	garbage := min(size, limit)
	if garbage < p.minGarbage() { // This is not worth a sample for each table.
		p.noteGarbage(lo, garbage)
		return
	}
	share := float64(garbage) / float64(size)
	for i := range tables {
		first := slices.MaxFunc([][]byte{lo, tables[i].Smallest.UserKey}, bytes.Compare)
		p.noteGarbage(first, uint64(share*float64(tables[i].ApproximateSpanBytes)))
	}
}

// noteTombstones adds Pebble's estimates, for the garbage that has no samples: it was deleted
// before the engine was opened, or the sampling has missed its table.
func (p *Pebble) noteTombstones() {
	// Pebble needs some time to load the statistics of new tables.
	if !sleep.For(p.reclaimer.ctx, p.opts.ReclaimDelay/2) {
		return
	}
	tables, err := p.tables()
	if err != nil {
		return
	}
	for i := range tables {
		t := &tables[i]
		garbage := t.TableStats.PointDeletionsBytesEstimate + t.TableStats.RangeDeletionsBytesEstimate
		if garbage > 0 && p.reclaimer.ctx.Err() == nil {
			lo, hi := boundsOf(t)
			p.noteRange(lo, hi, garbage)
		}
	}
}

func (p *Pebble) noteGarbage(key []byte, size uint64) {
	p.reclaimer.deleted.Add(size)
	if p.reclaimer.garbage.add(sample{slices.Clone(key), size}) >= p.minGarbage() {
		sleep.Wake(p.reclaimer.wake)
	}
}
