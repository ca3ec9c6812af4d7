package etcdtest

import (
	"bytes"
	"context"
	"errors"
	"io"

	"github.com/holdfastdb/holdfast/kv/etcd/snapfile"
	"github.com/holdfastdb/holdfast/kv/etcdpb"
)

// Snapshot is the method that streams a snapshot file.
var Snapshot = Method{"Maintenance/Snapshot", "maintenance/snapshot"}

// SaveSnapshot returns the file that `etcdctl snapshot save` would write.
func (c Client) SaveSnapshot(ctx context.Context) (file []byte, _ error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	next, err := c.Open(ctx, Snapshot, &etcdpb.Empty{})
	for err == nil {
		resp := &etcdpb.SnapshotResponse{}
		err = next(resp)
		file = append(file, resp.Blob...)
	}
	if err != io.EOF {
		return nil, err
	}
	return file, nil
}

// ReadSnapshot returns the records of a snapshot file. The first one has the revision.
func ReadSnapshot(content []byte) (records []*etcdpb.Record, _ error) {
	file, err := snapfile.Scratch{}.Copy(bytes.NewReader(content), nil)
	if err != nil {
		return nil, err
	}
	f, err := snapfile.Open(context.Background(), file, nil)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	if !f.HasChecksum {
		return nil, errors.New("the snapshot has no checksum")
	}
	err = f.Records(context.Background(), "", func(r *etcdpb.Record) error {
		records = append(records, r)
		return nil
	})
	return records, err
}
