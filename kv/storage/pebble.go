package storage

import (
	"bytes"
	"errors"
	"fmt"
	"math"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/holdfastdb/holdfast/kv/env"
)

// Pebble is an env.Engine on a Pebble database without write-ahead log, for
// state larger than memory.
type Pebble struct {
	dir  string
	opts PebbleOptions
	db   *pebble.DB
	lock *pebble.Lock

	// failed is the first failure, or errClosed. It never clears.
	failed atomic.Pointer[error]
	// stopped is closed with the first failure.
	stopped chan struct{}
	// ready is set when OpenPebble has finished, and heard is set if its caller provided OnFailure.
	// wedged is closed when a goroutine of Pebble stopped with locks held.
	ready  atomic.Bool
	heard  bool
	wedged chan struct{}
	wedge  sync.Once

	buffer    *writeBuffer
	reclaimer *reclaimer
	chores    *chores
	pacer     pacer
	room      room
	huge      hugeValues
	gaps      gapIndex
	badBlocks badBlocks
	manifest  atomic.Pointer[manifestPrefix]

	// applied counts the applied batches, and flushed counts those that are known to be durable.
	applied, flushed atomic.Uint64
	spares           spareIterators
	stalls           atomic.Uint64
}

var (
	_ env.Engine = (*Pebble)(nil)
	_ env.Sizer  = (*Pebble)(nil)
)

// OpenPebble opens the engine in dir, which is created if necessary. It fails if another process
// has it open, if its files are damaged, or if a newer build wrote them.
func OpenPebble(dir string, fs env.FS, opts PebbleOptions) (*Pebble, error) {
	p := newPebble(dir, opts)
	if err := p.open(fs); err != nil {
		return nil, fmt.Errorf("storage: open %s: %w", dir, err)
	}
	// If level 0 has to stay small (fitReserve), writes slow down as much earlier.
	threshold := p.options(nil).L0CompactionThreshold
	p.pacer.depth = func() int { return p.chores.lastDepth() * l0Threshold / threshold }
	p.pacer.sleep = time.Sleep
	p.ready.Store(true)
	p.reclaimer.work.Go(p.reclaimAll)
	p.reclaimer.work.Go(func() { p.chores.run(p.reclaimer.ctx, p.db, &p.spares) })
	return p, nil
}

func newPebble(dir string, opts PebbleOptions) *Pebble {
	p := &Pebble{
		dir: dir, opts: opts, heard: opts.OnFailure != nil, stopped: make(chan struct{}), wedged: make(chan struct{}),
		reclaimer: newReclaimer(), chores: newChores(),
	}
	p.opts.setDefaults()
	return p
}

func (p *Pebble) open(files env.FS) error {
	if err := env.MakeDir(files, p.dir, 0o755); err != nil {
		return err
	}
	p.room.fs = pebbleFS(files)
	fs := markerFS{manifestFS{tableFS{roomFS{p.room.fs, p}, p.opts.RandomReads, &p.badBlocks}, &p.manifest}}
	lock, err := pebble.LockDirectory(p.dir, fs)
	if err != nil {
		return fmt.Errorf("the data directory is in use by another process, or cannot be locked; "+
			"stop the other process or choose another directory: %w", err)
	}
	p.lock = lock
	if err := p.openLocked(fs); err != nil {
		return errors.Join(err, lock.Close())
	}
	return nil
}

func (p *Pebble) openLocked(fs vfs.FS) error {
	desc, err := pebble.Peek(p.dir, fs)
	if err != nil {
		return readError(err)
	}
	if !desc.Exists {
		if err := checkNoTables(fs, p.dir); err != nil {
			return err
		}
		// Pebble applies a format's checks only to files that were written after opening in that
		// format. Reopening replaces the files that were written during creation.
		if err := p.openDB(fs); err != nil {
			return fmt.Errorf("create: %w", err)
		}
		if err := p.db.Close(); err != nil {
			return fmt.Errorf("close after creation: %w", err)
		}
		return p.openDB(fs)
	}
	// This manifest stays in use until the first flush.
	manifest, err := readManifest(fs, desc.ManifestFilename, math.MaxInt64)
	if err != nil {
		return readError(err)
	}
	p.manifest.Store(manifest)
	return p.openDB(fs)
}

// checkNoTables prevents creating a new database over the remains of another.
func checkNoTables(fs vfs.FS, dir string) error {
	names, err := fs.List(dir)
	if err != nil {
		return err
	}
	for _, name := range names {
		if isTable(name) {
			return corruptf("the directory holds data (%s) but no marker of a manifest: it is damaged; "+
				"move it away to start this node without data", name)
		}
	}
	return nil
}

// openDB opens the database. If one of Pebble's own goroutines fails meanwhile, as with a full
// disk, then pebble.Open may never return, and is abandoned.
func (p *Pebble) openDB(fs vfs.FS) error {
	type opened struct {
		db  *pebble.DB
		err error
	}
	done := make(chan opened, 1)
	go func() {
		db, err := p.openHere(fs)
		done <- opened{db, err}
	}()
	select {
	case o := <-done:
		p.db = o.db
		if o.err == nil {
			p.buffer = newWriteBuffer(p.db, int(p.opts.MemTableBytes/bufferShare), p.commit)
		}
		return readError(o.err)
	case <-p.wedged:
		return errors.Unwrap(p.failure()) // the wrapper's message is about a running engine
	}
}

func (p *Pebble) openHere(fs vfs.FS) (db *pebble.DB, err error) {
	// Pebble panics through its logger when it finds its manifest inconsistent.
	defer func() {
		if r := recover(); r != nil {
			if err = p.failure(); err == nil {
				panic(r)
			}
		}
	}()
	o := p.options(fs)
	o.Lock = p.lock
	return pebble.Open(p.dir, o)
}

// fail makes err the engine's final error unless there is one already, and
// returns the final one.
func (p *Pebble) fail(err error) error {
	err = fmt.Errorf("storage: %s stopped: %w", p.dir, workError(err))
	if p.failed.CompareAndSwap(nil, &err) {
		close(p.stopped)
		p.reclaimer.stop()
		p.opts.OnFailure(err)
	}
	return *p.failed.Load()
}

// failure returns the final error, or nil if the engine is healthy.
func (p *Pebble) failure() error {
	if e := p.failed.Load(); e != nil {
		return *e
	}
	return nil
}

// Get implements env.Reader.
func (p *Pebble) Get(key []byte) ([]byte, bool, error) {
	if err := p.failure(); err != nil {
		return nil, false, err
	}
	if value, found, known := p.buffer.get(key); known {
		return value, found, nil
	}
	return pebbleGet(p.db, key)
}

func pebbleGet(r pebble.Reader, key []byte) ([]byte, bool, error) {
	value, closer, err := r.Get(key)
	if errors.Is(err, pebble.ErrNotFound) {
		return nil, false, nil
	}
	if err != nil {
		return nil, false, fmt.Errorf("storage: read key %x: %w", key, readError(err))
	}
	value = slices.Clone(value)
	if err := closer.Close(); err != nil {
		return nil, false, fmt.Errorf("storage: read key %x: %w", key, err)
	}
	return value, true, nil
}

// Scan implements env.Reader.
func (p *Pebble) Scan(lo, hi []byte, fn func(key, value []byte) bool) error {
	if err := p.drain(); err != nil {
		return err
	}
	return p.scanNewest(lo, hi, false, fn)
}

// NewBatch implements env.Engine.
func (p *Pebble) NewBatch() env.Batch { return &pebbleBatch{engine: p, b: p.db.NewBatch()} }

// Apply implements env.Engine.
func (p *Pebble) Apply(batch env.Batch) error {
	b, ok := batch.(*pebbleBatch)
	if !ok || b.engine != p {
		panic("storage: a batch of another engine, or one that was applied before")
	}
	b.engine = nil
	if err := p.failure(); err != nil {
		return err
	}
	size := b.b.Len()
	if err := errors.Join(p.write(b), b.b.Close()); err != nil {
		return p.fail(fmt.Errorf("apply a batch of %d writes: %w", b.writes, err))
	}
	p.applied.Add(1)
	p.reclaimer.written.Add(uint64(size))
	if p.opts.OnApply != nil {
		p.opts.OnApply(size)
	}
	p.pacer.wrote(size)
	return nil
}

// write passes a batch to the buffer, or else to Pebble, after everything in the buffer (STO-2).
func (p *Pebble) write(b *pebbleBatch) error {
	if b.err != nil {
		return b.err
	}
	if !b.ranges && p.buffer.takes(b.b) {
		return p.buffer.add(b.b)
	}
	if err := p.drain(); err != nil {
		return err
	}
	return p.commit(b.b)
}

// commit applies a batch to Pebble, unless an earlier one has failed.
func (p *Pebble) commit(b *pebble.Batch) error {
	if err := p.failure(); err != nil {
		return err
	}
	p.room.unflushed.Add(int64(b.Len()))
	if err := p.gaps.apply(p.db, b); err != nil {
		return p.fail(fmt.Errorf("apply a batch of %d writes: %w", b.Count(), err))
	}
	return nil
}

// drain waits until all applied batches have reached Pebble, or returns the final error.
func (p *Pebble) drain() error {
	if err := p.failure(); err != nil {
		return err
	}
	return p.buffer.drain()
}

// Snapshot implements env.Engine.
func (p *Pebble) Snapshot() (env.Snapshot, error) {
	if err := p.drain(); err != nil {
		return nil, err
	}
	s := &pebbleSnapshot{engine: p}
	s.gaps = p.gaps.at(func() { s.s = p.db.NewSnapshot() })
	return s, nil
}

// Flush implements env.Engine.
func (p *Pebble) Flush() error {
	if err := p.failure(); err != nil {
		return err
	}
	applied := p.applied.Load()
	if p.flushed.Load() >= applied {
		return nil
	}
	if err := p.drain(); err != nil {
		return err
	}
	flushed, err := p.db.AsyncFlush()
	if err != nil {
		return p.fail(fmt.Errorf("flush: %w", err))
	}
	// Pebble retries a failed flush forever, but here the first failure is final.
	select {
	case <-flushed:
	case <-p.stopped:
	}
	if err := p.failure(); err != nil {
		return err
	}
	for was := p.flushed.Load(); was < applied && !p.flushed.CompareAndSwap(was, applied); {
		was = p.flushed.Load()
	}
	return nil
}

// Size implements env.Sizer.
func (p *Pebble) Size(lo, hi []byte) (uint64, error) {
	_, size, err := p.tablesIn(lo, hi)
	return size, err
}

// tablesIn returns the tables that overlap [lo, hi), and how many of their bytes are in that range.
// Pebble's EstimateDiskUsage is quicker, but its cache has a data race with compactions (v2.1.7).
func (p *Pebble) tablesIn(lo, hi []byte) (tables []pebble.SSTableInfo, size uint64, err error) {
	if err := p.failure(); err != nil {
		return nil, 0, err
	}
	if lo == nil {
		lo = []byte{} // Pebble takes nil for a missing filter.
	}
	tables, err = p.tables(pebble.WithKeyRangeFilter(lo, hi), pebble.WithApproximateSpanBytes())
	if err != nil {
		return nil, 0, fmt.Errorf("storage: size of [%x, %x): %w", lo, hi, readError(err))
	}
	for i := range tables {
		size += tables[i].ApproximateSpanBytes
	}
	return tables, size, nil
}

// WriteStalls returns how often Pebble has stopped all writes, because flushes or compactions were
// too far behind. It never blocks.
func (p *Pebble) WriteStalls() uint64 { return p.stalls.Load() }

// Close implements env.Engine. Snapshots must have been closed before. After some
// failures the directory stays locked until the process ends.
func (p *Pebble) Close() error {
	select {
	case <-p.wedged:
		return p.failure()
	default:
	}
	if err := p.failure(); errors.Is(err, errClosed) {
		return err
	}
	p.reclaimer.end()
	p.buffer.wait()
	p.spares.closeAll()
	p.chores.closeSnapshots()
	closed := errClosed
	p.failed.Store(&closed)
	if err := errors.Join(p.db.Close(), p.lock.Close()); err != nil {
		return fmt.Errorf("storage: close %s: %w", p.dir, err)
	}
	return nil
}

// pebbleBatch implements env.Batch for Pebble.
type pebbleBatch struct {
	engine *Pebble // nil once applied
	b      *pebble.Batch
	writes int
	ranges bool  // some of the writes delete ranges
	err    error // the first error of a write, reported by Apply
}

func (b *pebbleBatch) wrote(err error) {
	b.writes++
	if b.err == nil {
		b.err = err
	}
}

// Set implements env.Batch.
func (b *pebbleBatch) Set(key, value []byte) {
	b.engine.huge.note(key, value)
	b.wrote(b.b.Set(key, value, nil))
}

// Delete implements env.Batch.
func (b *pebbleBatch) Delete(key []byte) {
	b.engine.noteDelete(key)
	b.wrote(b.b.Delete(key, nil))
}

// DeleteRange implements env.Batch.
func (b *pebbleBatch) DeleteRange(lo, hi []byte) {
	if bytes.Compare(lo, hi) < 0 {
		b.ranges = true
		b.engine.noteRange(lo, hi, math.MaxUint64)
		b.wrote(b.b.DeleteRange(lo, hi, nil))
	}
}

// Len implements env.Batch.
func (b *pebbleBatch) Len() int { return b.writes }

var (
	// errClosed is returned by calls after Close.
	errClosed         = errors.New("storage: the engine is closed")
	errSnapshotClosed = errors.New("storage: the snapshot is closed")
)
