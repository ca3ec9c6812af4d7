package snapfile

import (
	"context"
	"encoding/binary"
	"fmt"
	"hash/maphash"

	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"

	"github.com/holdfastdb/holdfast/kv/etcdpb"
)

// keysPerPass bounds the keys that buildIndex keeps in memory, to about 60 MB.
const keysPerPass = 1_500_000

// index says which records of keyBucket are current. The others are history.
type index struct {
	revision int64
	// bytes is the size of all records.
	bytes int64
	// newest has the number of the last record of each key.
	newest bitmap
}

// buildIndex finds the revision and the current records. The records are in the order of their
// revisions, so a file with many keys is read several times, each time for a share of the keys.
func (f *File) buildIndex(ctx context.Context, perPass int64) error {
	records, err := f.survey(ctx)
	if err != nil {
		return err
	}
	f.newest = newBitmap(records)
	passes := records/perPass + 1
	// A key is represented by a hash of 128 bits, whose seeds no file can know.
	seeds := [2]maphash.Seed{maphash.MakeSeed(), maphash.MakeSeed()}
	last := map[[2]uint64]int64{}
	var done int64
	for pass := range passes {
		clear(last)
		var n int64
		err := f.each(keyBucket, func(_, value []byte) error {
			key := keyOf(value)
			if hash := maphash.Bytes(seeds[0], key); hash%uint64(passes) == uint64(pass) {
				last[[2]uint64{hash, maphash.Bytes(seeds[1], key)}] = n
			}
			n++
			done += int64(len(value))
			if n%1024 == 0 {
				f.progress.report("indexing", done/passes, f.bytes)
			}
			return ctx.Err()
		})
		if err != nil {
			return err
		}
		for _, n := range last {
			f.newest.flip(n)
		}
	}
	return nil
}

// survey checks the order of the records, counts them, and finds the revision.
func (f *File) survey(ctx context.Context) (records int64, err error) {
	var last position
	f.bytes = 0
	err = f.each(keyBucket, func(key, value []byte) error {
		at, err := decodePosition(key)
		if err != nil {
			return err
		}
		if at.compare(last) <= 0 || len(value) > 0 && len(keyOf(value)) == 0 {
			return invalidRecord(at)
		}
		last = at
		records++
		f.bytes += int64(len(value))
		return ctx.Err()
	})
	if err != nil {
		return 0, err
	}
	// A compaction may have deleted all records of the last revisions.
	f.revision = max(last.revision, 1)
	for _, name := range compactionMarks {
		if mark := f.tx.Bucket([]byte(metaBucket)).Get([]byte(name)); mark != nil {
			at, err := decodePosition(mark)
			if err != nil {
				return 0, err
			}
			f.revision = max(f.revision, at.revision)
		}
	}
	return records, nil
}

func invalidRecord(at position) error {
	return fmt.Errorf("%w: a record of revision %d is invalid", ErrDamaged, at.revision)
}

// keyOf returns the key of an encoded etcdpb.KeyValue without reading its value, or nil. The key is
// the first field.
func keyOf(encoded []byte) []byte {
	field, kind, n := protowire.ConsumeTag(encoded)
	if field != 1 || kind != protowire.BytesType {
		return nil
	}
	key, _ := protowire.ConsumeBytes(encoded[n:])
	return key
}

var decoding = proto.UnmarshalOptions{DiscardUnknown: true}

// Records passes to add the revision, then the leases, and then the current keys together with the
// deletions of the last revision (SNAPFILE-1). step names the activity for the progress.
func (f *File) Records(ctx context.Context, step string, add func(*etcdpb.Record) error) error {
	if err := add(&etcdpb.Record{Revision: f.revision}); err != nil {
		return err
	}
	err := f.each(leaseBucket, func(key, value []byte) error {
		var l etcdpb.StoredLease
		if decoding.Unmarshal(value, &l) != nil || len(key) != 8 || uint64(l.ID) != binary.BigEndian.Uint64(key) {
			return fmt.Errorf("%w: lease %.8x is invalid", ErrDamaged, key)
		}
		return add(&etcdpb.Record{Lease: &etcdpb.LeaseGrantRequest{ID: l.ID, TTL: l.TTL}})
	})
	if err != nil {
		return err
	}
	var n, done int64
	return f.each(keyBucket, func(key, value []byte) error {
		newest := f.newest.has(n)
		n++
		done += int64(len(value))
		// An empty record only marks a revision, as after `etcdutl snapshot restore --bump-revision`.
		if !newest || len(value) == 0 || ctx.Err() != nil {
			return ctx.Err()
		}
		f.progress.report(step, done, f.bytes)
		record, err := f.decodeRecord(key, value)
		if record == nil {
			return err
		}
		return add(record)
	})
}

// decodeRecord decodes the last record of a key. It returns nil for an earlier revision's deletion.
func (f *File) decodeRecord(key, value []byte) (*etcdpb.Record, error) {
	at, err := decodePosition(key)
	if err != nil || at.tombstone && at.revision < f.revision {
		return nil, err
	}
	kv := &etcdpb.KeyValue{}
	switch {
	case decoding.Unmarshal(value, kv) != nil:
	case at.tombstone:
		return &etcdpb.Record{Deleted: &etcdpb.KeyValue{Key: kv.Key, ModRevision: at.revision}}, nil
	case kv.ModRevision == at.revision:
		return &etcdpb.Record{Kv: kv}, nil
	}
	return nil, invalidRecord(at)
}
