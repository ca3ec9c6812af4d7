package snapfile

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"os"
	"runtime/debug"
	"slices"
	"syscall"
	"time"

	bolt "go.etcd.io/bbolt"
	bolterrors "go.etcd.io/bbolt/errors"
)

var (
	// ErrDamaged is wrapped by the errors about files that etcd cannot have written.
	ErrDamaged = errors.New("the snapshot is truncated or damaged")
	// ErrForeign means that the file is the database of another program.
	ErrForeign = errors.New("this is a bbolt database, but not a snapshot of etcd")
	// ErrInUse means that another process has the file open for writing.
	ErrInUse = errors.New("a running etcd is using this file")
)

const (
	// sectorSize divides the size of every database. That is how etcd recognizes a checksum.
	sectorSize = 512
	// pageHeaderSize is the size of the header of a page, and also of each element that follows it.
	pageHeaderSize = 16
	// releaseInterval is how many bytes are read between two calls of releasePages. It is small
	// because the kernel also maps the neighbors of each page.
	releaseInterval = 256 << 10
)

// File is a snapshot that is open for reading. It is not safe for concurrent use.
type File struct {
	// HasChecksum is false for a database that was copied from a data directory.
	HasChecksum bool

	file     *os.File
	db       *bolt.DB
	tx       *bolt.Tx
	progress Progress
	index
}

// Open verifies a snapshot, and finds its current keys. It takes over the file, also if it fails.
func Open(ctx context.Context, file *os.File, progress Progress) (*File, error) {
	f := &File{file: file, progress: progress}
	if err := guarded(func() error { return f.open(ctx) }); err != nil {
		f.Close()
		return nil, err
	}
	return f, nil
}

// Close releases the file. Nothing was written to it, so errors do not matter.
func (f *File) Close() {
	if f.tx != nil {
		_ = f.tx.Rollback()
	}
	if f.db != nil {
		_ = f.db.Close()
	}
	_ = f.file.Close()
}

// guarded turns the panics and the memory faults with which bbolt meets damage into errors.
func guarded(read func() error) (err error) {
	defer debug.SetPanicOnFault(debug.SetPanicOnFault(true))
	defer func() {
		if cause := recover(); cause != nil {
			err = fmt.Errorf("%w: %.200v", ErrDamaged, cause)
		}
	}()
	return read()
}

func (f *File) open(ctx context.Context) error {
	info, err := f.file.Stat()
	if err != nil {
		return err
	}
	size := info.Size()
	f.HasChecksum = size%sectorSize == sha256.Size
	if f.HasChecksum {
		size -= sha256.Size
		if err := f.verifyChecksum(ctx, size); err != nil {
			return err
		}
	}
	if size == 0 || size%sectorSize != 0 {
		return fmt.Errorf("%w: it ends after %d bytes, without a checksum", ErrDamaged, size)
	}
	if err := f.openDatabase(size); err != nil {
		return err
	}
	if err := f.checkBuckets(ctx); err != nil {
		return err
	}
	if err := f.checkVersion(); err != nil {
		return err
	}
	return f.buildIndex(ctx, keysPerPass)
}

func (f *File) verifyChecksum(ctx context.Context, size int64) error {
	sum, err := copyWithChecksum(ctx, io.Discard, f.file, size, func(done int64) { f.progress.report("verifying", done, size) })
	if err != nil {
		return err
	}
	stored := make([]byte, sha256.Size)
	if _, err := f.file.ReadAt(stored, size); err != nil {
		return err
	}
	if !bytes.Equal(sum, stored) {
		return fmt.Errorf("%w: its checksum does not match", ErrDamaged)
	}
	return nil
}

// chunkSize is the size of the pieces in which etcd sends a snapshot.
const chunkSize = 32 << 10

// copyWithChecksum copies the first bytes of a file in chunks, and returns their checksum.
func copyWithChecksum(ctx context.Context, to io.Writer, from io.ReaderAt, size int64, copied func(int64)) ([]byte, error) {
	hash := sha256.New()
	buffer := make([]byte, chunkSize)
	for at := int64(0); at < size; at += chunkSize {
		if err := ctx.Err(); err != nil {
			return nil, err
		}
		chunk := buffer[:min(chunkSize, size-at)]
		if _, err := from.ReadAt(chunk, at); err != nil {
			return nil, err
		}
		hash.Write(chunk)
		if _, err := to.Write(chunk); err != nil {
			return nil, err
		}
		copied(at + int64(len(chunk)))
	}
	return hash.Sum(nil), nil
}

// openBolt opens a database in a file that may have no name.
func openBolt(file *os.File, options bolt.Options) (*bolt.DB, error) {
	options.OpenFile = func(string, int, os.FileMode) (*os.File, error) { return file, nil }
	options.Timeout = time.Nanosecond // By default, bbolt waits forever for the lock on the file.
	return bolt.Open(file.Name(), 0, &options)
}

func (f *File) openDatabase(size int64) (err error) {
	f.db, err = openBolt(f.file, bolt.Options{ReadOnly: true})
	if errors.Is(err, bolterrors.ErrTimeout) {
		return ErrInUse
	}
	if _, fromSystem := errors.AsType[syscall.Errno](err); fromSystem {
		return err
	}
	if err != nil {
		return fmt.Errorf("%w: %w", ErrDamaged, err)
	}
	f.tx, err = f.db.Begin(false)
	if err != nil {
		return err
	}
	if want := f.tx.Size(); want > size || want <= 0 {
		return fmt.Errorf("%w: it has %d of %d bytes", ErrDamaged, size, want)
	}
	return nil
}

// checkBuckets checks that each bucket is a tree, and that those of etcd are among them.
func (f *File) checkBuckets(ctx context.Context) error {
	seen := newBitmap(f.tx.Size() / int64(f.db.Info().PageSize))
	if err := f.checkTree(ctx, uint64(f.tx.Cursor().Bucket().Root()), seen); err != nil {
		return err
	}
	err := f.tx.ForEach(func(name []byte, b *bolt.Bucket) error {
		if b != nil && b.Root() != 0 {
			return f.checkTree(ctx, uint64(b.Root()), seen)
		}
		// A small bucket is stored within its parent, and must be a single leaf.
		if b == nil || b.Stats().InlineBucketInuse == 0 {
			return fmt.Errorf("%w: bucket %.40q is invalid", ErrDamaged, name)
		}
		return nil
	})
	if err != nil {
		return err
	}
	for _, name := range []string{keyBucket, leaseBucket, metaBucket} {
		if f.tx.Bucket([]byte(name)) == nil {
			return ErrForeign
		}
	}
	return nil
}

// checkTree checks that no page is reached twice. Both a cursor and bbolt's own check would follow
// a cycle until the process has no more memory (SNAPFILE-2).
func (f *File) checkTree(ctx context.Context, root uint64, seen bitmap) error {
	const branchFlag, leafFlag = 1, 2
	pageSize := int64(f.db.Info().PageSize)
	header := make([]byte, pageHeaderSize)
	for pending := []uint64{root}; len(pending) > 0 && ctx.Err() == nil; {
		id := int64(pending[len(pending)-1])
		pending = pending[:len(pending)-1]
		if id < 0 || id >= f.tx.Size()/pageSize || seen.has(id) {
			return fmt.Errorf("%w: a reference to page %d is invalid", ErrDamaged, id)
		}
		seen.flip(id)
		if _, err := f.file.ReadAt(header, id*pageSize); err != nil {
			return err
		}
		flags := binary.NativeEndian.Uint16(header[8:])
		if flags == leafFlag {
			continue
		}
		elements := make([]byte, pageHeaderSize*int(binary.NativeEndian.Uint16(header[10:])))
		_, err := f.file.ReadAt(elements, id*pageSize+pageHeaderSize)
		if flags != branchFlag || len(elements) == 0 || err != nil {
			return fmt.Errorf("%w: page %d is invalid", ErrDamaged, id)
		}
		for element := range slices.Chunk(elements, pageHeaderSize) {
			pending = append(pending, binary.NativeEndian.Uint64(element[8:]))
		}
	}
	return ctx.Err()
}

// checkVersion rejects the files of later versions of etcd, whose records may mean something else.
func (f *File) checkVersion() error {
	version := f.tx.Bucket([]byte(metaBucket)).Get([]byte("storageVersion"))
	if version == nil {
		return nil // etcd has written it since 3.6.
	}
	var minor int
	if _, err := fmt.Sscanf(string(version[:min(len(version), 40)]), "3.%d", &minor); err != nil || minor > 7 {
		return fmt.Errorf("the snapshot is of etcd %.40q, and this program reads those of 3.4 to 3.7", version)
	}
	return nil
}

// each visits the records of a bucket in order, if it exists. They are valid only during the call.
func (f *File) each(bucket string, visit func(key, value []byte) error) error {
	return guarded(func() error {
		b := f.tx.Bucket([]byte(bucket))
		if b == nil {
			return nil
		}
		read := 0
		return b.ForEach(func(key, value []byte) error {
			read += len(key) + len(value)
			if int64(read) > f.tx.Size() {
				return fmt.Errorf("%w: a record is larger than the file", ErrDamaged)
			}
			if read > releaseInterval {
				read = 0
				releasePages(f.tx)
			}
			return visit(key, value)
		})
	})
}

// bitmap is a set of numbers from 0 up to a fixed size.
type bitmap []byte

func newBitmap(size int64) bitmap { return make(bitmap, size/8+1) }

func (b bitmap) has(n int64) bool { return b[n/8]&(1<<(n%8)) != 0 }

func (b bitmap) flip(n int64) { b[n/8] ^= 1 << (n % 8) }
