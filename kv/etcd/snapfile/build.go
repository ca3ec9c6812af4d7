package snapfile

import (
	"context"

	"google.golang.org/protobuf/proto"

	"github.com/holdfastdb/holdfast/kv/etcdpb"
)

// RunBytes is how much Build sorts in memory at a time. Larger contents need a temporary file.
const RunBytes = 16 << 20

// Source passes the records of a keyspace to add, and stops at the first error.
type Source func(add func(*etcdpb.Record) error) error

// Build makes a snapshot of records that come in any order. The caller must close it.
func Build(ctx context.Context, scratch Scratch, source Source, progress Progress) (*Snapshot, error) {
	return build(ctx, &sorter{scratch: scratch, runBytes: RunBytes}, source, progress)
}

func build(ctx context.Context, keys *sorter, source Source, progress Progress) (*Snapshot, error) {
	b := &builder{Contents: Contents{Revision: 1, Entries: keys.each, Close: keys.close}, keys: keys, progress: progress}
	err := source(b.add)
	if err == nil {
		err = keys.finish()
	}
	if err != nil {
		keys.close()
		return nil, err
	}
	s, err := New(ctx, b.Contents, progress)
	if err != nil {
		return nil, err
	}
	s.UsesDisk = keys.file != nil
	return s, nil
}

// builder collects the contents of a Snapshot.
type builder struct {
	Contents
	keys     *sorter
	progress Progress
	// added and bytes count the entries of keys.
	added, bytes int64
}

func (b *builder) add(r *etcdpb.Record) error {
	switch {
	case r.Kv != nil:
		return b.addKey(Entry{Revision: r.Kv.ModRevision}, r.Kv)
	case r.Deleted != nil:
		return b.addKey(Entry{Revision: r.Deleted.ModRevision, Deleted: true}, &etcdpb.KeyValue{Key: r.Deleted.Key})
	case r.Lease != nil:
		b.Leases = append(b.Leases, Lease{r.Lease.ID, r.Lease.TTL})
	default:
		b.Revision = max(b.Revision, r.Revision)
	}
	return nil
}

func (b *builder) addKey(e Entry, kv *etcdpb.KeyValue) (err error) {
	e.Value, err = proto.Marshal(kv)
	if err != nil {
		return err
	}
	e.Size = len(e.Value)
	e.Sub = b.added // Any number will do that is unique within the revision.
	b.added++
	b.bytes += int64(e.Size)
	b.progress.report("reading", b.bytes, 0)
	return b.keys.add(e)
}
