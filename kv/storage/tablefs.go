package storage

import (
	"bufio"
	"errors"
	"io"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// tableFS writes and reads Pebble's table files in large pieces. Pebble makes a system call for
// each block, which is a large part of the cost of flushes and compactions.
type tableFS struct {
	vfs.FS
	randomReads *atomic.Int64 // PebbleOptions.RandomReads
	badBlocks   *badBlocks
}

const (
	tableWriteBytes = 256 << 10
	// A compaction reads many files at once, each with a buffer of this size.
	tableReadBytes = 64 << 10
)

var (
	tableWriters = sync.Pool{New: func() any { return bufio.NewWriterSize(nil, tableWriteBytes) }}
	tableBuffers = sync.Pool{New: func() any { return new([tableReadBytes]byte) }}
)

func isTable(name string) bool { return strings.HasSuffix(name, ".sst") }

// Create implements vfs.FS.
func (f tableFS) Create(name string, category vfs.DiskWriteCategory) (vfs.File, error) {
	file, err := f.FS.Create(name, category)
	if err != nil || !isTable(name) {
		return file, err
	}
	buffer := tableWriters.Get().(*bufio.Writer)
	buffer.Reset(file)
	return &tableWriter{file, buffer}, nil
}

// Open implements vfs.FS. Pebble opens a table once more, with SequentialReadsOption, for each
// compaction or long scan that reads it.
func (f tableFS) Open(name string, opts ...vfs.OpenOption) (vfs.File, error) {
	file, err := f.FS.Open(name, opts...)
	if err != nil || !isTable(name) {
		return file, err
	}
	if !slices.Contains(opts, vfs.SequentialReadsOption) {
		file = countedFile{file, f.randomReads}
	} else {
		file = &tableReader{File: file, buffer: tableBuffers.Get().(*[tableReadBytes]byte)}
	}
	return checkedTable{file, name, f.badBlocks}, nil
}

// Unwrap implements vfs.FS.
func (f tableFS) Unwrap() vfs.FS { return f.FS }

// tableWriter is a new table. Pebble only appends to it, and reads it after it is closed. Once a
// write has failed, so do all later writes and syncs.
type tableWriter struct {
	vfs.File
	buffer *bufio.Writer // nil once closed
}

// Write implements vfs.File.
func (w *tableWriter) Write(p []byte) (int, error) { return w.buffer.Write(p) }

// Sync implements vfs.File.
func (w *tableWriter) Sync() error {
	if err := w.buffer.Flush(); err != nil {
		return err
	}
	return w.File.Sync()
}

// SyncData implements vfs.File.
func (w *tableWriter) SyncData() error {
	if err := w.buffer.Flush(); err != nil {
		return err
	}
	return w.File.SyncData()
}

// SyncTo implements vfs.File.
func (w *tableWriter) SyncTo(length int64) (full bool, err error) {
	if err := w.buffer.Flush(); err != nil {
		return false, err
	}
	return w.File.SyncTo(length)
}

// Close implements vfs.File.
func (w *tableWriter) Close() (err error) {
	if w.buffer != nil {
		err = w.buffer.Flush()
		w.buffer.Reset(nil)
		tableWriters.Put(w.buffer)
		w.buffer = nil
	}
	return errors.Join(err, w.File.Close())
}

// tableReader is a table that one goroutine reads, mostly in order. Tables never change.
type tableReader struct {
	vfs.File
	buffer *[tableReadBytes]byte // nil once closed
	// The buffer holds the bytes of the file in [from, to).
	from, to int64
}

// ReadAt implements vfs.File.
func (r *tableReader) ReadAt(p []byte, offset int64) (int, error) {
	end := offset + int64(len(p))
	if end > r.to && len(p) <= tableReadBytes/2 {
		n, err := r.File.ReadAt(r.buffer[:], offset)
		if err != nil && !errors.Is(err, io.EOF) {
			n = 0 // The error may concern a later block than the one that is needed.
		}
		r.from, r.to = offset, offset+int64(n)
	}
	if offset < r.from || end > r.to {
		return r.File.ReadAt(p, offset)
	}
	return copy(p, r.buffer[offset-r.from:]), nil
}

// Close implements vfs.File.
func (r *tableReader) Close() error {
	if r.buffer != nil {
		tableBuffers.Put(r.buffer)
		r.buffer = nil
	}
	return r.File.Close()
}

// countedFile counts the bytes that are read.
type countedFile struct {
	vfs.File
	read *atomic.Int64
}

// ReadAt implements vfs.File.
func (f countedFile) ReadAt(p []byte, offset int64) (int, error) {
	f.read.Add(int64(len(p)))
	return f.File.ReadAt(p, offset)
}
