package snapfile

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"hash"
	"io"
	"maps"
	"slices"

	"google.golang.org/protobuf/proto"

	"github.com/holdfastdb/holdfast/kv/etcdpb"
)

// sentChunk is the size of the pieces in which a Snapshot is sent. Those of etcd are smaller, which
// costs both ends more time.
const sentChunk = 512 << 10

// Entry is a key or a deletion in a snapshot.
type Entry struct {
	// Sub orders the entries of one Revision.
	Revision, Sub int64
	Deleted       bool
	// Value is an encoded etcdpb.KeyValue of Size bytes. A deletion has only the key.
	Size  int
	Value []byte
}

func (e *Entry) position() position { return position{e.Revision, e.Sub, e.Deleted} }

// Lease is a lease with the TTL that it was granted.
type Lease struct{ ID, TTL int64 }

// Contents are what a Snapshot is made of.
type Contents struct {
	Revision int64
	// Leases may be in any order.
	Leases []Lease
	// Entries visits the entries in order, and stops at the first error. They must be the same in each
	// call, but need a Value only if withValues is set. visit does not keep it.
	Entries func(withValues bool, visit func(Entry) error) error
	// Close releases the contents.
	Close func()
}

// Snapshot is a new snapshot. Its file is never stored, but written while it is sent.
type Snapshot struct {
	Revision     int64
	Keys, Leases int
	// Size is the size of the database, which the checksum follows.
	Size int64
	// UsesDisk is set if the contents are in a temporary file.
	UsesDisk bool
	// ChunkBytes may be set to the size of the chunks that Send writes.
	ChunkBytes int

	contents Contents
	layout   layout
	progress Progress
}

// New returns a snapshot, which the caller must close. It takes over the contents, also if it
// fails.
func New(ctx context.Context, c Contents, progress Progress) (_ *Snapshot, err error) {
	slices.SortFunc(c.Leases, func(a, b Lease) int { return cmp.Compare(uint64(a.ID), uint64(b.ID)) })
	c.Leases = slices.CompactFunc(c.Leases, func(a, b Lease) bool { return a.ID == b.ID })
	s := &Snapshot{Revision: c.Revision, Leases: len(c.Leases), contents: c, progress: progress}
	// The file is sent while it is written, but its first page must have the positions of the last
	// ones. A first pass therefore writes blank values of the same sizes to nowhere, to learn them.
	var blank []byte
	s.layout, err = s.write(ctx, io.Discard, func(visit func(Entry) error) error {
		return c.Entries(false, func(e Entry) error {
			if !e.Deleted {
				s.Keys++
			}
			blank = slices.Grow(blank, e.Size)
			e.Value = blank[:e.Size]
			return visit(e)
		})
	})
	if err != nil {
		s.Close()
		return nil, err
	}
	s.Size = int64(s.layout.pages) * pageSize
	return s, nil
}

// Close releases the contents. It must not be called during Send.
func (s *Snapshot) Close() { s.contents.Close() }

// Send writes the database in chunks, and then its checksum with a separate call.
func (s *Snapshot) Send(ctx context.Context, w io.Writer) error {
	out := &chunker{snapshot: s, to: w, hash: sha256.New()}
	written, err := s.write(ctx, out, func(visit func(Entry) error) error { return s.contents.Entries(true, visit) })
	if err != nil {
		return err
	}
	if written != s.layout {
		return errors.New("the contents of the snapshot have changed while it was sent")
	}
	if err := out.flush(); err != nil {
		return err
	}
	_, err = w.Write(out.hash.Sum(nil))
	return err
}

// write writes the database with s.layout in its first pages, and returns its actual layout.
func (s *Snapshot) write(ctx context.Context, out io.Writer, entries func(visit func(Entry) error) error) (layout, error) {
	pages := &pageWriter{out: out}
	pages.begin(s.layout)
	buckets := map[string]*treeWriter{}
	for _, name := range append([]string{keyBucket, leaseBucket, metaBucket}, otherBuckets...) {
		buckets[name] = &treeWriter{pages: pages}
	}

	keys := buckets[keyBucket]
	var newest int64
	err := entries(func(e Entry) error {
		newest = e.Revision
		keys.add(e.position().encode(), e.Value)
		return cmp.Or(ctx.Err(), pages.err)
	})
	if err != nil {
		return layout{}, err
	}
	// etcdutl takes the revision from the last record. No client can see one without a key.
	if newest < s.Revision {
		keys.add(position{revision: s.Revision, tombstone: true}.encode(), nil)
	}
	for _, l := range s.contents.Leases {
		value, err := proto.Marshal(&etcdpb.StoredLease{ID: l.ID, TTL: l.TTL})
		if err != nil {
			return layout{}, err
		}
		buckets[leaseBucket].add(binary.BigEndian.AppendUint64(nil, uint64(l.ID)), value)
	}
	// Without these marks, etcd would serve old revisions from an incomplete history.
	for _, name := range slices.Sorted(slices.Values(compactionMarks)) {
		buckets[metaBucket].add([]byte(name), position{revision: s.Revision}.encode())
	}

	top := &treeWriter{pages: pages, flags: bucketElement}
	for _, name := range slices.Sorted(maps.Keys(buckets)) {
		const sequence = 0
		top.add([]byte(name), native.AppendUint64(native.AppendUint64(nil, buckets[name].finish()), sequence))
	}
	root := top.finish()
	return layout{root: root, pages: pages.next}, pages.err
}

// chunker divides the database of a snapshot into chunks, and computes its checksum.
type chunker struct {
	snapshot *Snapshot
	to       io.Writer
	hash     hash.Hash
	chunk    []byte
	sent     int64
}

func (c *chunker) Write(b []byte) (int, error) {
	size := cmp.Or(c.snapshot.ChunkBytes, sentChunk)
	for rest := b; len(rest) > 0; {
		if len(c.chunk) == size {
			if err := c.flush(); err != nil {
				return 0, err
			}
		}
		n := min(len(rest), size-len(c.chunk))
		c.chunk = append(c.chunk, rest[:n]...)
		rest = rest[n:]
	}
	return len(b), nil
}

func (c *chunker) flush() error {
	c.hash.Write(c.chunk)
	if _, err := c.to.Write(c.chunk); err != nil {
		return err
	}
	c.sent += int64(len(c.chunk))
	c.chunk = c.chunk[:0]
	c.snapshot.progress.report("writing", c.sent, c.snapshot.Size)
	return nil
}
