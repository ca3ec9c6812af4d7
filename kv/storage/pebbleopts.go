package storage

import (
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
	// CacheBytes is the memory for blocks of the files, by default DefaultCache. What the memtables
	// do not need of theirs holds blocks, too.
	CacheBytes int64
	// MemTableBytes is how much is written before Pebble flushes by itself, by default
	// 32 MiB. Up to 4 such tables exist when the disk is slow; then Apply waits.
	MemTableBytes uint64
	// MaxOpenFiles bounds open table files, by default 1000.
	MaxOpenFiles int
	// ReclaimDelay is how long Reclaim gathers what is deleted, by default 5 seconds.
	ReclaimDelay time.Duration
	// RandomReads counts the bytes that gets and short scans read from files. The data that
	// compactions and long scans read is not counted.
	RandomReads *atomic.Int64
	// Log takes Pebble's messages; by default they are dropped.
	Log func(message string)
	// OnFailure is called once, from any goroutine, with the error that made the engine
	// stop. Calls of the engine may hang from then on, so the process should end soon.
	// It must not call the engine. Without it some failures panic.
	OnFailure func(err error)

	readOnly bool
}

const (
	// DefaultCache is the memory for blocks by default.
	DefaultCache = 64 << 20
	// DefaultMemTables is the most memory that the memtables take by default.
	DefaultMemTables = maxMemTables * defaultMemTable

	// Writes to a smaller memtable are a little faster, since the processor's cache holds more of
	// it. But compactions then rewrite as much old data for less new data.
	defaultMemTable = 32 << 20
	// stopWrites is the number of memtables at which writes wait, and maxMemTables the number that
	// exist at most: Pebble keeps one to use it again.
	stopWrites   = 4
	maxMemTables = stopWrites + 1
)

func (o *PebbleOptions) setDefaults() {
	if o.CacheBytes == 0 {
		o.CacheBytes = DefaultCache
	}
	if o.MemTableBytes == 0 {
		o.MemTableBytes = defaultMemTable
	}
	if o.MaxOpenFiles == 0 {
		o.MaxOpenFiles = 1000
	}
	if o.ReclaimDelay == 0 {
		o.ReclaimDelay = 5 * time.Second
	}
	if o.RandomReads == nil {
		o.RandomReads = new(atomic.Int64)
	}
	if o.Log == nil {
		o.Log = func(string) {}
	}
	if o.OnFailure == nil {
		o.OnFailure = func(error) {}
	}
}

// options translates to Pebble's.
func (p *Pebble) options(fs vfs.FS) *pebble.Options {
	o := &pebble.Options{
		FS:       fs,
		ReadOnly: p.opts.readOnly,
		// The Raft log is the redo log.
		DisableWAL: true,
		// Pebble's default is its oldest format. The newest notices damage of a log that the oldest
		// does not; for the manifest it makes no such difference (STO-4).
		FormatMajorVersion: pebble.FormatNewest,
		// Pebble takes the memory of the memtables from the cache.
		CacheSize:                   p.opts.CacheBytes + maxMemTables*int64(p.opts.MemTableBytes),
		MemTableSize:                p.opts.MemTableBytes,
		MemTableStopWritesThreshold: stopWrites,
		MaxOpenFiles:                p.opts.MaxOpenFiles,
		// Consensus must not starve on a small machine: one compaction at a time for four
		// processors. Writes slow down long before they stop (pacer), since a stall stops every
		// partition of the node.
		CompactionConcurrencyRange: func() (int, int) { return 1, max(1, runtime.GOMAXPROCS(0)/4) },
		L0StopWritesThreshold:      128,
		// Pebble's 4 compacts as soon as two flushed files overlap, and each time rewrites all that
		// they cover. Where keys are often written again, later compactions write less. A get looks
		// at up to sixteen more filters.
		L0CompactionThreshold: 32,
		// With Pebble's 64 MiB there is one level more, and each key is rewritten more often.
		LBaseMaxBytes: 512 << 20,
		Logger:        pebbleLogger{p},
		EventListener: &pebble.EventListener{
			BackgroundError: func(err error) { p.fail(fmt.Errorf("background work: %w", err)) },
			DataCorruption: func(info pebble.DataCorruptionInfo) {
				p.fail(fmt.Errorf("file %s is damaged: %w", info.Path, info.Details))
			},
		},
	}
	o.Experimental.SpanPolicyFunc = p.huge.fileEnd
	for i := range o.Levels {
		o.Levels[i].FilterPolicy = bloom.FilterPolicy(10)
		// Much of a compaction's work is for each block, and Pebble's have only 4 KiB.
		o.Levels[i].BlockSize = 16 << 10
		// One index block for each file: a larger index has two levels, and each get reads both.
		o.Levels[i].IndexBlockSize = 256 << 10
	}
	// The files of the base level; those of each level below are twice as large. So MaxOpenFiles
	// suffice for about 30 GiB. A get from a file that is not open must first read its index again.
	o.TargetFileSizes[1] = 8 << 20
	// Flushed files are as large, so that there are few of them to sync and to keep open.
	o.TargetFileSizes[0] = 8 << 20
	return o
}

// pebbleLogger hands Pebble's messages on.
type pebbleLogger struct{ p *Pebble }

func (l pebbleLogger) Infof(format string, args ...any) {
	l.p.opts.Log(fmt.Sprintf(format, args...))
}

func (l pebbleLogger) Errorf(format string, args ...any) {
	l.p.opts.Log(fmt.Sprintf(format, args...))
}

// Fatalf must not return: Pebble calls it where it cannot continue, for example after
// a failed write of its manifest, with locks held. Whoever listens to OnFailure is
// left the time to end the process gracefully; otherwise it ends here. While the database
// is opened, openDB returns the failure.
func (l pebbleLogger) Fatalf(format string, args ...any) {
	err := l.p.fail(newFatalError(format, args))
	if isOpening() || l.p.ready.Load() && !l.p.heard {
		panic(err)
	}
	l.p.wedge.Do(func() { close(l.p.wedged) })
	select {}
}

// isOpening reports whether the caller runs below openHere, where a panic is caught, and not in a
// goroutine of Pebble's own.
func isOpening() bool {
	callers := make([]uintptr, 64)
	frames := runtime.CallersFrames(callers[:runtime.Callers(1, callers)])
	for {
		frame, more := frames.Next()
		if strings.HasSuffix(frame.Function, ").openHere") {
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
