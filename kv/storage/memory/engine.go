package memory

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"slices"

	"github.com/tidwall/btree"

	"github.com/holdfastdb/holdfast/kv/env"
)

// errClosed is returned by calls after Close.
var errClosed = errors.New("memory engine: it is closed")

// Options configure Open.
type Options struct {
	// FlushEvery makes the engine flush automatically after this many batches. 0 disables that.
	FlushEvery int
}

// Engine is an env.Engine that keeps its state in memory.
type Engine struct {
	files env.FS
	dir   string
	opts  Options

	pairs *btree.BTreeG[pair]
	// checkpoint numbers the newest checkpoint file, 0 before the first.
	checkpoint uint64
	// unflushed counts the batches since then.
	unflushed int
	failed    error  // final
	buf       []byte // scratch space for writing checkpoints
}

var _ env.Engine = (*Engine)(nil)

type pair struct{ key, value []byte }

func newEngine(files env.FS, dir string) *Engine {
	before := func(a, b pair) bool { return bytes.Compare(a.key, b.key) < 0 }
	return &Engine{files: files, dir: dir, pairs: btree.NewBTreeGOptions(before, btree.Options{NoLocks: true})}
}

// Open opens the engine whose checkpoints are in dir, which is created if necessary. It fails if
// the newest checkpoint is damaged or of an unknown version.
func Open(files env.FS, dir string, opts Options) (*Engine, error) {
	if opts.FlushEvery < 0 {
		return nil, fmt.Errorf("memory engine: FlushEvery is %d, it must not be negative", opts.FlushEvery)
	}
	e := newEngine(files, dir)
	e.opts = opts
	if err := e.load(); err != nil {
		return nil, fmt.Errorf("memory engine: open %s: %w", dir, err)
	}
	return e, nil
}

// Read opens the durable state of an engine for reading; it changes no file. An error that matches
// fs.ErrNotExist means that there is no engine.
func Read(files env.FS, dir string) (env.Snapshot, error) {
	e := newEngine(files, dir)
	newest, _, err := e.find()
	if err == nil && newest == 0 {
		err = fmt.Errorf("there is no data: %w", fs.ErrNotExist)
	}
	if err == nil {
		err = e.read(newest)
	}
	if err != nil {
		return nil, fmt.Errorf("memory engine: read %s: %w", dir, err)
	}
	return &snapshot{e}, nil
}

// Get implements env.Reader.
func (e *Engine) Get(key []byte) ([]byte, bool, error) {
	if e.failed != nil {
		return nil, false, e.failed
	}
	p, found := e.pairs.Get(pair{key: key})
	return slices.Clone(p.value), found, nil
}

// Scan implements env.Reader.
func (e *Engine) Scan(lo, hi []byte, fn func(key, value []byte) bool) error {
	if e.failed != nil {
		return e.failed
	}
	e.pairs.Ascend(pair{key: lo}, func(p pair) bool { return bytes.Compare(p.key, hi) < 0 && fn(p.key, p.value) })
	return nil
}

// NewBatch implements env.Engine.
func (e *Engine) NewBatch() env.Batch { return &batch{engine: e} }

// Apply implements env.Engine.
func (e *Engine) Apply(b env.Batch) error {
	own, ok := b.(*batch)
	if !ok || own.engine != e {
		panic("memory engine: a batch of another engine, or one that was applied before")
	}
	own.engine = nil
	if e.failed != nil {
		return e.failed
	}
	for i := range own.writes {
		w := &own.writes[i]
		switch w.kind {
		case writeSet:
			e.pairs.Set(w.pair)
		case writeDelete:
			e.pairs.Delete(w.pair)
		case writeDeleteRange:
			e.pairs.DeleteRange(pair{key: w.key}, pair{key: w.value}, &btree.DeleteRangeOptions{NoReturn: true})
		}
	}
	e.unflushed++
	if e.opts.FlushEvery > 0 && e.unflushed >= e.opts.FlushEvery {
		return e.Flush()
	}
	return nil
}

// Snapshot implements env.Engine.
func (e *Engine) Snapshot() (env.Snapshot, error) {
	if e.failed != nil {
		return nil, e.failed
	}
	return &snapshot{&Engine{pairs: e.pairs.Copy()}}, nil
}

// Flush implements env.Engine.
func (e *Engine) Flush() error {
	if e.failed != nil || e.unflushed == 0 {
		return e.failed
	}
	if err := e.save(); err != nil {
		e.failed = fmt.Errorf("memory engine: flush %s: %w", e.dir, err)
		return e.failed
	}
	e.unflushed = 0
	return nil
}

// Close implements env.Engine.
func (e *Engine) Close() error {
	if errors.Is(e.failed, errClosed) {
		return e.failed
	}
	e.failed, e.pairs = errClosed, nil
	return nil
}

// snapshot is an engine that only reads.
type snapshot struct{ *Engine }

// ScanBack implements env.Snapshot.
func (s *snapshot) ScanBack(lo, hi []byte, fn func(key, value []byte) bool) error {
	if s.failed != nil {
		return s.failed
	}
	s.pairs.Descend(pair{key: hi}, func(p pair) bool {
		return bytes.Equal(p.key, hi) || bytes.Compare(p.key, lo) >= 0 && fn(p.key, p.value)
	})
	return nil
}

type writeKind uint8

const (
	writeSet writeKind = iota
	writeDelete
	writeDeleteRange // from key to value
)

type write struct {
	kind writeKind
	pair
}

// batch implements env.Batch.
type batch struct {
	engine *Engine // nil once applied
	writes []write
}

func (b *batch) add(kind writeKind, key, value []byte) {
	// One allocation for both: they stay in the tree together.
	buf := make([]byte, len(key)+len(value))
	n := copy(buf, key)
	copy(buf[n:], value)
	b.writes = append(b.writes, write{kind, pair{buf[:n:n], buf[n:]}})
}

// Set implements env.Batch.
func (b *batch) Set(key, value []byte) { b.add(writeSet, key, value) }

// Delete implements env.Batch.
func (b *batch) Delete(key []byte) { b.add(writeDelete, key, nil) }

// DeleteRange implements env.Batch.
func (b *batch) DeleteRange(lo, hi []byte) {
	if bytes.Compare(lo, hi) < 0 {
		b.add(writeDeleteRange, lo, hi)
	}
}

// Len implements env.Batch.
func (b *batch) Len() int { return len(b.writes) }
