package snapfile

import (
	"context"
	"encoding/binary"
	"io"
	"os"

	bolt "go.etcd.io/bbolt"
	"google.golang.org/protobuf/proto"

	"github.com/holdfastdb/holdfast/internal/tempfile"
	"github.com/holdfastdb/holdfast/kv/etcdpb"
)

const (
	// runBytes is how much is sorted in memory at a time.
	runBytes = 16 << 20
	// commitBytes bounds a transaction of bbolt, which keeps its pages in memory.
	commitBytes = 2 << 20
)

// Source passes the records of a keyspace to add, and stops at the first error.
type Source func(add func(*etcdpb.Record) error) error

// Snapshot is a new snapshot in a temporary file.
type Snapshot struct {
	Revision     int64
	Keys, Leases int
	// Size is the size of the database, which the checksum follows.
	Size int64

	file     *os.File
	db       *bolt.DB
	progress Progress
}

// Build makes a snapshot of the records. The caller must close it.
func Build(ctx context.Context, scratch Scratch, source Source, progress Progress) (*Snapshot, error) {
	return build(ctx, &sorter{scratch: scratch, runBytes: runBytes}, source, progress)
}

func build(ctx context.Context, keys *sorter, source Source, progress Progress) (*Snapshot, error) {
	defer keys.close()
	if err := keys.scratch.CheckRoom(0); err != nil {
		return nil, err
	}
	file, err := tempfile.Create(keys.scratch.Dir)
	if err != nil {
		return nil, err
	}
	db, err := openBolt(file, bolt.Options{NoSync: true, NoGrowSync: true})
	if err != nil {
		return nil, err // bbolt has closed the file.
	}
	b := &builder{Snapshot: &Snapshot{Revision: 1, file: file, db: db, progress: progress}, keys: keys}
	err = source(b.add)
	if err == nil {
		err = b.finish(ctx)
	}
	if err != nil {
		b.Close()
		return nil, err
	}
	return b.Snapshot, nil
}

// Close deletes the temporary file. It may be called during Send, which then fails.
func (s *Snapshot) Close() {
	_ = s.db.Close() // Its content is no longer needed.
}

// Send writes the database in chunks, and then its checksum with a separate call.
func (s *Snapshot) Send(ctx context.Context, w io.Writer) error {
	sum, err := copyWithChecksum(ctx, w, s.file, s.Size, func(done int64) { s.progress.report("writing", done, s.Size) })
	if err != nil {
		return err
	}
	_, err = w.Write(sum)
	return err
}

// builder fills the database of a Snapshot.
type builder struct {
	*Snapshot
	keys *sorter
	// added and bytes count the entries of keys, and newest is their highest revision.
	added, bytes, newest int64
	// pending are the records for the next transaction.
	pending      []pendingPut
	pendingBytes int
}

type pendingPut struct {
	bucket     string
	key, value []byte
}

func (b *builder) add(r *etcdpb.Record) error {
	switch {
	case r.Kv != nil:
		b.Keys++
		return b.addKey(position{revision: r.Kv.ModRevision}, r.Kv)
	case r.Deleted != nil:
		return b.addKey(position{revision: r.Deleted.ModRevision, tombstone: true}, &etcdpb.KeyValue{Key: r.Deleted.Key})
	case r.Lease != nil:
		b.Leases++
		value, err := proto.Marshal(&etcdpb.StoredLease{ID: r.Lease.ID, TTL: r.Lease.TTL})
		if err != nil {
			return err
		}
		return b.put(leaseBucket, binary.BigEndian.AppendUint64(nil, uint64(r.Lease.ID)), value)
	}
	b.Revision = max(b.Revision, r.Revision)
	return nil
}

func (b *builder) addKey(at position, kv *etcdpb.KeyValue) error {
	value, err := proto.Marshal(kv)
	if err != nil {
		return err
	}
	at.sub = b.added // Any number will do that is unique within the revision.
	b.added++
	b.bytes += int64(len(value))
	b.newest = max(b.newest, at.revision)
	b.progress.report("reading", b.bytes, 0)
	return b.keys.add(entry{at, value})
}

func (b *builder) finish(ctx context.Context) error {
	var done int64
	err := b.keys.merge(func(e entry) error {
		if err := ctx.Err(); err != nil {
			return err
		}
		done += int64(len(e.value))
		b.progress.report("building", done, b.bytes)
		return b.put(keyBucket, e.at.encode(), e.value)
	})
	if err != nil {
		return err
	}
	// etcdutl takes the revision from the last record. No client can see one without a key.
	if b.newest < b.Revision {
		b.pending = append(b.pending, pendingPut{keyBucket, position{revision: b.Revision, tombstone: true}.encode(), nil})
	}
	// Without these marks, etcd would serve old revisions from an incomplete history.
	for _, name := range compactionMarks {
		b.pending = append(b.pending, pendingPut{metaBucket, []byte(name), position{revision: b.Revision}.encode()})
	}
	if err := b.commit(); err != nil {
		return err
	}
	return b.db.View(func(tx *bolt.Tx) error {
		b.Size = tx.Size()
		return nil
	})
}

func (b *builder) put(bucket string, key, value []byte) error {
	b.pending = append(b.pending, pendingPut{bucket, key, value})
	b.pendingBytes += len(value) + entryOverhead
	if b.pendingBytes < commitBytes {
		return nil
	}
	return b.commit()
}

func (b *builder) commit() error {
	// A page may be only half full.
	if err := b.keys.scratch.CheckRoom(2 * b.pendingBytes); err != nil {
		return err
	}
	err := b.db.Update(func(tx *bolt.Tx) error {
		releasePages(tx)
		for _, name := range append([]string{keyBucket, leaseBucket, metaBucket}, otherBuckets...) {
			bucket, err := tx.CreateBucketIfNotExists([]byte(name))
			if err != nil {
				return err
			}
			bucket.FillPercent = 1 // Records are only appended.
		}
		for _, p := range b.pending {
			if err := tx.Bucket([]byte(p.bucket)).Put(p.key, p.value); err != nil {
				return err
			}
		}
		return nil
	})
	b.pending = nil
	b.pendingBytes = 0
	return err
}
