package storage

import (
	"cmp"
	"fmt"
	"runtime"
	"strings"
	"sync/atomic"
	"time"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/bloom"
	"github.com/cockroachdb/pebble/v2/vfs"
)

// PebbleOptions configure OpenPebble; zero fields mean the defaults.
type PebbleOptions struct {
	// CacheBytes is the memory for blocks of the files, by default DefaultCache. Memory that is
	// reserved for memtables but unused also holds blocks.
	CacheBytes int64
	// MemTableBytes is how much is written before Pebble flushes by itself, by default
	// 32 MiB. Up to 4 such tables exist when the disk is slow; then Apply waits.
	MemTableBytes uint64
	// NoWriteStalls lets memtables and flushed files pile up without a bound. It is for virtual
	// time (testing/synctest): Pebble holds a mutex while writes are stalled, and time stands still
	// while another goroutine waits for that mutex, so the flush that would end the stall never
	// finishes.
	NoWriteStalls bool
	// MaxOpenFiles bounds open table files, by default 1000.
	MaxOpenFiles int
	// ReclaimDelay is how long deletions are collected before their space is freed, by default 5
	// seconds.
	ReclaimDelay time.Duration
	// Reserve is the disk space that the engine's owner tries to keep free, or 0. Compactions are
	// sized to fit into it.
	Reserve uint64
	// CorrectFree turns the free bytes that the file system reports into those that can be written.
	// It may be nil.
	CorrectFree func(reported uint64) uint64
	// OnApply is called with the size of each applied batch. It may be nil, and must not block.
	OnApply func(bytes int)
	// RandomReads counts the bytes that gets and short scans read from files. The data that
	// compactions and long scans read is not counted.
	RandomReads *atomic.Int64
	// Log receives Pebble's messages; by default they are dropped.
	Log func(message string)
	// OnFailure is called once, from any goroutine, with the error that made the engine
	// stop. Calls of the engine may hang from then on, so the process should end soon.
	// It must not call the engine. Without it some failures panic.
	OnFailure func(err error)
	// OnDamage is called from any goroutine whenever background work meets damage. It may be nil,
	// and must neither block nor call the engine.
	OnDamage func(err error)

	readOnly bool
}

const (
	// DefaultCache is the memory for blocks by default.
	DefaultCache = 64 << 20
	// DefaultMemTables is the most memory that the memtables take by default.
	DefaultMemTables = maxMemTables * defaultMemTable

	// Writes to a smaller memtable are a little faster, since more of it fits in the CPU cache. But
	// compactions then rewrite as much old data for less new data.
	defaultMemTable = 32 << 20
	// stopWrites is the number of memtables at which writes wait, and maxMemTables the number that
	// exist at most: Pebble keeps one for reuse.
	stopWrites   = 4
	maxMemTables = stopWrites + 1
	// l0Threshold is twice the number of sublevels at which level 0 is compacted.
	l0Threshold = 32
)

func (o *PebbleOptions) setDefaults() {
	o.CacheBytes = cmp.Or(o.CacheBytes, DefaultCache)
	o.MemTableBytes = cmp.Or(o.MemTableBytes, min(o.Reserve/16, defaultMemTable), defaultMemTable)
	o.MaxOpenFiles = cmp.Or(o.MaxOpenFiles, 1000)
	o.ReclaimDelay = cmp.Or(o.ReclaimDelay, 5*time.Second)
	if o.RandomReads == nil {
		o.RandomReads = new(atomic.Int64)
	}
	if o.Log == nil {
		o.Log = func(string) {}
	}
	if o.OnFailure == nil {
		o.OnFailure = func(error) {}
	}
	if o.OnDamage == nil {
		o.OnDamage = func(error) {}
	}
}

// options translates PebbleOptions to Pebble's own options.
//
// Pebble's separation of values stays off. Keyspaces store their values in the order of revisions,
// so compactions already rewrite each value only about once. The price of that order is that a list
// which does not fit in memory reads its values from all over the disk.
func (p *Pebble) options(fs vfs.FS) *pebble.Options {
	o := &pebble.Options{
		FS:       fs,
		ReadOnly: p.opts.readOnly,
		// The Raft log is the redo log.
		DisableWAL: true,
		// Pebble's default is its oldest format. The newest detects log corruption that the oldest
		// misses, but does no better for the manifest (STO-4).
		FormatMajorVersion: pebble.FormatNewest,
		// Pebble takes the memory of the memtables from the cache.
		CacheSize:                   p.opts.CacheBytes + maxMemTables*int64(p.opts.MemTableBytes),
		MemTableSize:                p.opts.MemTableBytes,
		MemTableStopWritesThreshold: stopWrites,
		MaxOpenFiles:                p.opts.MaxOpenFiles,
		// Consensus must not starve on a small machine: one compaction at a time per four CPUs.
		// Writes slow down long before they stop (pacer), since a stall stops every partition of
		// the node.
		CompactionConcurrencyRange: func() (int, int) { return 1, max(1, runtime.GOMAXPROCS(0)/4) },
		L0StopWritesThreshold:      128,
		// Pebble's default of 4 compacts as soon as two flushed files overlap, and each time
		// rewrites everything that they cover. If keys are overwritten often, compacting later
		// writes less. In exchange, a get checks up to sixteen more filters.
		L0CompactionThreshold: l0Threshold,
		// With Pebble's default of 64 MiB there is one more level, and each key is rewritten more
		// often.
		LBaseMaxBytes: 512 << 20,
		Logger:        pebbleLogger{p},
		EventListener: &pebble.EventListener{
			BackgroundError: p.backgroundError,
			WriteStallBegin: func(pebble.WriteStallBeginInfo) { p.stalls.Add(1) },
			FlushEnd:        p.room.flushEnded,
			CompactionBegin: p.room.compactionBegan,
			CompactionEnd:   p.compactionEnded,
			DataCorruption:  p.readDamage,
		},
	}
	if p.opts.NoWriteStalls {
		const unreachable = 1 << 20
		o.MemTableStopWritesThreshold, o.L0StopWritesThreshold = unreachable, unreachable
	}
	o.Experimental.SpanPolicyFunc = p.huge.fileEnd
	for i := range o.Levels {
		o.Levels[i].FilterPolicy = bloom.FilterPolicy(10)
		// Much of a compaction's cost is per block, and Pebble's default block size is only 4 KiB.
		o.Levels[i].BlockSize = 16 << 10
		// One index block for each file: a larger index has two levels, and each get reads both.
		o.Levels[i].IndexBlockSize = 256 << 10
	}
	// This is the file size of the base level. Files in each lower level are twice as large. So
	// MaxOpenFiles suffice for about 30 GiB. A get from a file that is not open must first read its
	// index again.
	o.TargetFileSizes[1] = 8 << 20
	// Flushed files are the same size, so that there are few of them to sync and to keep open.
	o.TargetFileSizes[0] = 8 << 20
	fitReserve(o, p.opts.Reserve)
	return o
}

// pebbleLogger forwards Pebble's messages.
type pebbleLogger struct{ p *Pebble }

func (l pebbleLogger) Infof(format string, args ...any) {
	l.p.opts.Log(fmt.Sprintf(format, args...))
}

func (l pebbleLogger) Errorf(format string, args ...any) {
	l.p.opts.Log(fmt.Sprintf(format, args...))
}

// Fatalf must not return: Pebble calls it where it cannot continue, for example after a failed
// write of its manifest, with locks held. If OnFailure is set, its owner gets time to shut down
// gracefully. Otherwise the process panics here. While the database is being opened, openDB returns
// the failure.
func (l pebbleLogger) Fatalf(format string, args ...any) {
	err := l.p.fail(newFatalError(format, args))
	// A panic below openHere is recovered, unlike one in Pebble's own goroutines.
	if calledFrom(").openHere") || l.p.ready.Load() && !l.p.heard {
		panic(err)
	}
	l.p.wedge.Do(func() { close(l.p.wedged) })
	select {}
}

// calledFrom reports whether the caller runs below a function whose name has this suffix.
func calledFrom(suffix string) bool {
	callers := make([]uintptr, 64)
	frames := runtime.CallersFrames(callers[:runtime.Callers(1, callers)])
	for {
		frame, more := frames.Next()
		if strings.HasSuffix(frame.Function, suffix) {
			return true
		}
		if !more {
			return false
		}
	}
}

// fatalError keeps the errors among the arguments of Fatalf, so that a full disk can be
// distinguished from a damaged one.
type fatalError struct {
	text   string
	causes []error
}

func newFatalError(format string, args []any) error {
	e := &fatalError{text: fmt.Sprintf(format, args...)}
	for _, arg := range args {
		if err, ok := arg.(error); ok {
			e.causes = append(e.causes, err)
		}
	}
	return e
}

func (e *fatalError) Error() string   { return e.text }
func (e *fatalError) Unwrap() []error { return e.causes }
