package serve

import (
	"cmp"
	"runtime/debug"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/exit"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/style"
	"github.com/holdfastdb/holdfast/kv/osio"
	"github.com/holdfastdb/holdfast/kv/storage"
)

// autoSize is the value of a size that follows the memory of the machine or the container.
const autoSize = "auto"

const (
	// minCache and maxCache bound the automatic --cache-size. Several nodes may run on one machine.
	minCache, maxCache = 64 << 20, 2 << 30
	// leastCache and mostCache bound what operators may set.
	leastCache, mostCache = 1 << 20, 1 << 40
	// minHeap and maxHeap bound the automatic --memory-limit, without what the engine has in the
	// heap.
	minHeap, maxHeap = 128 << 20, 2 << 30
	// programBytes is the resident part of the executable, which Go's memory limit does not count.
	programBytes = 48 << 20
)

// memory is how a node divides the memory that it may use.
type memory struct {
	// cache is the memory of the engine for blocks of its files.
	cache int64
	// heap is the heap size above which garbage is collected more often, or 0 for no limit.
	heap int64
}

// total returns the memory of the heap and the engine, or 0 if it has no limit.
func (m memory) total() int64 {
	if m.heap == 0 || storage.InHeap {
		return m.heap
	}
	return m.heap + m.cache + storage.DefaultMemTables
}

// usable returns what the heap and the engine may take of the available memory. An eighth is for
// the stacks of threads, fragmentation and the system's cache of files.
func usable(available int64) int64 { return available/8*7 - programBytes }

// budget returns server.Config.MemoryBytes. Only a limit that was set can lower it, since the
// automatic one leaves all budgets their standard sizes wherever the machine has room for them.
func (o *options) budget(m memory, available int64) int64 {
	bytes := max(usable(available), minHeap)
	if o.memory != autoSize && m.heap > 0 {
		bytes = min(bytes, m.total())
	}
	return bytes
}

// availableMemory is what the machine, the container and GOMEMLIMIT leave to the process.
func availableMemory() int64 {
	return min(cmp.Or(osio.Memory(), maxHeap), debug.SetMemoryLimit(-1))
}

// divideMemory reads the settings for memory.
func (o *options) divideMemory(available int64) (memory, error) {
	var m memory
	var err error
	if o.memory != autoSize {
		if m.heap, err = style.ParseSize(o.memory); err != nil {
			return m, exit.Usagef("example: --memory-limit 2GiB", "--memory-limit %q: %w", o.memory, err)
		}
	}
	if m.heap > 0 {
		available = min(available, m.heap)
	}
	m.cache = min(max(available/8, minCache), maxCache)
	if o.cache != autoSize {
		if m.cache, err = style.ParseSize(o.cache); err != nil {
			return m, exit.Usagef("example: --cache-size 512MiB", "--cache-size %q: %w", o.cache, err)
		}
		if m.cache < leastCache || m.cache > mostCache {
			return m, exit.Usagef("the default is auto", "--cache-size must be 1MiB to 1TiB, got %s", o.cache)
		}
	}
	if o.memory == autoSize {
		engine := m.cache + storage.DefaultMemTables
		m.heap = min(max(usable(available)-engine, minHeap), maxHeap)
		if storage.InHeap {
			m.heap += engine
		}
	}
	return m, nil
}

// tuneMemory configures the garbage collector, unless GOGC or GOMEMLIMIT already does.
func (o *options) tuneMemory(streams *style.Streams) {
	if streams.Env("GOGC") == "" {
		debug.SetGCPercent(o.gcPercent)
	}
	if m, err := o.divideMemory(availableMemory()); err == nil && m.heap > 0 && streams.Env("GOMEMLIMIT") == "" {
		debug.SetMemoryLimit(m.heap)
	}
}
