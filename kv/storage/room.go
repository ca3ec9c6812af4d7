package storage

import (
	"errors"
	"slices"
	"sync/atomic"
	"time"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/holdfastdb/holdfast/internal/sleep"
)

// AmpleReserve is the free disk space in which the engine can compact with its usual sizes.
const AmpleReserve = 1536 << 20

// DefaultReserve returns the disk reserve for a disk of the given size.
func DefaultReserve(size uint64) uint64 { return min(size/4, AmpleReserve) }

const (
	// compactionWrites is the category with which Pebble creates the tables of a compaction.
	compactionWrites vfs.DiskWriteCategory = "pebble-compaction"
	// After a canceled or failed compaction, the next one waits for retryFactor times as long as
	// that attempt took, within these bounds.
	retryFactor        = 10
	minRetry, maxRetry = time.Second, 10 * time.Second
	// stoppedPause precedes each table that a stopped engine opens for a flush or a compaction.
	stoppedPause = 10 * time.Millisecond
	// maxShortFloor bounds what compactions leave free while the node rejects growth.
	maxShortFloor = 16 << 20
)

// errNoRoom cancels a compaction. Pebble deletes what it has written, and avoids its tables for 30
// seconds, so that smaller compactions get their turn. After pebble.ErrCancelledCompaction it would
// choose the same tables forever.
var errNoRoom = errors.New("the disk has no room for this compaction")

// room keeps track of the disk space that the engine is about to take or to return.
type room struct {
	fs vfs.FS
	// short is set while the node is short of space.
	short atomic.Bool
	// unflushed is about the size of the memtables.
	unflushed atomic.Int64
	// compacting is what the running compactions have written. They will delete at least as much.
	compacting atomic.Int64
	// tables is the size of all tables at the time counted. Both belong to the caller of Space.
	tables  uint64
	counted time.Time
	// pause is how long the next compaction waits, and paused how long the current one has.
	pause, paused atomic.Int64
	// running counts the compactions. Pebble's mutex guards it.
	running int
}

// fitReserve shrinks the levels and the files, so that a compaction fits into a small reserve. The
// largest ones merge all of level 0 with the base level, or a file with ten files below it.
func fitReserve(o *pebble.Options, reserve uint64) {
	if reserve == 0 || reserve >= AmpleReserve {
		return
	}
	level := int64(reserve / 4)
	file := min(o.TargetFileSizes[0], int64(reserve/64))
	o.LBaseMaxBytes = level
	o.MaxManifestFileSize = file
	// The threshold is twice the number of sublevels.
	o.L0CompactionThreshold = min(o.L0CompactionThreshold, 2*max(int(level/int64(o.MemTableSize)), 1))
	o.L0CompactionFileThreshold = int(level / file)
	for i := range o.TargetFileSizes {
		o.TargetFileSizes[i] = file
	}
}

// Deleted returns about how many bytes have been deleted since the engine was opened.
func (p *Pebble) Deleted() uint64 { return p.reclaimer.deleted.Load() }

// Space returns the bytes that the disk will have free when the flushes and compactions are done,
// and a recent size of the engine's tables. Its calls must not overlap.
func (p *Pebble) Space() (free, tables uint64, err error) {
	r := &p.room
	if time.Since(r.counted) >= p.opts.ReclaimDelay/2 {
		all, err := p.tables()
		if err != nil {
			return 0, 0, err
		}
		r.tables = sizeOf(all)
		r.counted = time.Now()
	}
	compacting := r.compacting.Load()
	available, err := p.available()
	return uint64(max(available+compacting, 0)), r.tables, err
}

// available returns the free bytes of the disk that the memtables do not need.
func (p *Pebble) available() (int64, error) {
	usage, err := p.room.fs.GetDiskUsage(p.dir)
	if p.opts.CorrectFree != nil {
		usage.AvailBytes = p.opts.CorrectFree(usage.AvailBytes)
	}
	return int64(usage.AvailBytes) - p.room.unflushed.Load(), err
}

// SetShort tells the engine whether its node is short of space. If so, it rewrites more data to
// drop the same garbage.
func (p *Pebble) SetShort(short bool) {
	if was := p.room.short.Swap(short); short && !was {
		sleep.Wake(p.reclaimer.wake)
	}
}

func (r *room) flushEnded(info pebble.FlushInfo) {
	subtract(&r.unflushed, int64(info.InputBytes)) // This includes the overhead of the memtables.
}

func (r *room) compactionBegan(pebble.CompactionInfo) { r.running++ }

// compactionEnded is called with Pebble's mutex held. From now on the replaced tables count as used
// space, so nothing idle may keep them.
func (p *Pebble) compactionEnded(info pebble.CompactionInfo) {
	p.room.compactionEnded(info)
	sleep.Wake(p.chores.compacted)
}

func (r *room) compactionEnded(info pebble.CompactionInfo) {
	for _, t := range info.Output.Tables {
		subtract(&r.compacting, int64(t.Size))
	}
	r.running--
	if r.running == 0 || info.Err != nil {
		r.compacting.Store(0)
	}
	worked := info.Duration - time.Duration(r.paused.Swap(0))
	if info.Err != nil {
		r.pause.Store(int64(min(max(retryFactor*worked, minRetry), maxRetry)))
	}
}

// subtract lowers a counter, but not below 0.
func subtract(counter *atomic.Int64, n int64) { counter.Add(-min(n, counter.Load())) }

// roomFS cancels the compactions that would fill the disk (STO-7), and spaces out the retries of
// failed work.
type roomFS struct {
	vfs.FS
	engine *Pebble
}

// Create implements vfs.FS.
func (f roomFS) Create(name string, category vfs.DiskWriteCategory) (vfs.File, error) {
	p := f.engine
	f.pauseIfStopped(name)
	if category != compactionWrites {
		return f.FS.Create(name, category)
	}
	if pause := p.room.pause.Swap(0); pause > 0 {
		p.room.paused.Store(pause)
		sleep.For(p.reclaimer.ctx, time.Duration(pause))
	}
	file, err := f.FS.Create(name, category)
	if err != nil || p.opts.Reserve == 0 {
		return file, err
	}
	return &compactionFile{File: file, engine: p}, nil
}

// Open implements vfs.FS. Compactions read their input sequentially.
func (f roomFS) Open(name string, opts ...vfs.OpenOption) (vfs.File, error) {
	if slices.Contains(opts, vfs.SequentialReadsOption) {
		f.pauseIfStopped(name)
	}
	return f.FS.Open(name, opts...)
}

// pauseIfStopped keeps a stopped engine from spinning. Pebble repeats a failed flush or compaction
// at once, until it is closed.
func (f roomFS) pauseIfStopped(name string) {
	if isTable(name) && f.engine.reclaimer.ctx.Err() != nil {
		time.Sleep(stoppedPause)
	}
}

// Unwrap implements vfs.FS.
func (f roomFS) Unwrap() vfs.FS { return f.FS }

// compactionFile is a table that a compaction writes, in the large pieces of a tableWriter.
type compactionFile struct {
	vfs.File
	engine *Pebble
}

// Write implements vfs.File.
func (f *compactionFile) Write(b []byte) (int, error) {
	p := f.engine
	floor := int64(p.opts.Reserve / 8)
	if p.room.short.Load() { // Little else is written now, and compactions are the way out.
		floor = min(floor/2, maxShortFloor)
	}
	if available, err := p.available(); err == nil && available-int64(len(b)) < floor {
		return 0, errNoRoom
	}
	n, err := f.File.Write(b)
	p.room.compacting.Add(int64(n))
	return n, err
}
