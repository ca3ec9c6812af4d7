package clients

import (
	"context"
	"fmt"
	"slices"

	"google.golang.org/protobuf/proto"

	"github.com/holdfastdb/holdfast/kv/backup"
	"github.com/holdfastdb/holdfast/kv/client"
	"github.com/holdfastdb/holdfast/kv/etcdpb"
	"github.com/holdfastdb/holdfast/kv/keyspace"
	"github.com/holdfastdb/holdfast/testsuite/sim/workload/backups"
)

// savedRecord is a record of a keyspace in a cluster snapshot.
type savedRecord struct {
	name string
	*etcdpb.Record
	// entry is the record as a backup has it.
	entry backup.Entry
}

// recordOf decodes a copy of an entry.
func recordOf(e backup.Entry) (savedRecord, error) {
	e.Key = slices.Clone(e.Key)
	e.Value = slices.Clone(e.Value)
	r := savedRecord{keyspace.NameOf(e.Key), &etcdpb.Record{}, e}
	return r, proto.Unmarshal(e.Value, r.Record)
}

// sameRecords compares the keyspaces of a backup with those of its snapshot.
func sameRecords(got, want []savedRecord) error {
	if !slices.EqualFunc(got, want, func(a, b savedRecord) bool { return a.name == b.name && proto.Equal(a.Record, b.Record) }) {
		return fmt.Errorf("its keyspaces have %v in place of %v", got, want)
	}
	return nil
}

// Revision returns the revision at which a keyspace was saved. It is 1, as for a new keyspace, if
// the backup does not have it.
func (b *Backup) Revision(name string) int64 {
	for _, r := range b.keyspaces {
		if r.name == name && r.Revision != 0 {
			return r.Revision
		}
	}
	return 1
}

// keyspacesOf reads the records of all keyspaces, in pages of at most limit records.
func keyspacesOf(ctx context.Context, s *client.Snapshot, limit int) (all []savedRecord, err error) {
	for _, part := range s.Parts() {
		page := client.SnapshotPage{Partition: part.Partition, Keyspaces: true, Limit: limit}
		for more := true; more; {
			var pairs []client.Pair
			if pairs, more, err = s.Page(ctx, page); err != nil {
				return nil, err
			}
			for _, p := range pairs {
				r, err := recordOf(backup.Entry{Partition: part.Partition | backup.KeyspaceBit, Key: p.Key, Value: p.Value, Version: p.Version})
				if err != nil {
					return nil, err
				}
				all, page.From = append(all, r), p.Key
			}
		}
	}
	return all, nil
}

// restoreKeyspaces loads the keyspaces of a backup. It repeats the first step of a load before each
// record, which must change nothing.
func restoreKeyspaces(ctx context.Context, restore *client.Restore, b *Backup) error {
	for _, r := range b.keyspaces {
		for _, load := range []*etcdpb.Load{{Id: b.id, Step: etcdpb.Load_BEGIN}, {Id: b.id, Records: []*etcdpb.Record{r.Record}}} {
			encoded, err := proto.Marshal(&etcdpb.Command{Load: load})
			if err == nil {
				encoded, err = restore.Keyspace(ctx, []byte(r.name), encoded)
			}
			if err != nil {
				return err
			}
			if reply := (&etcdpb.Reply{}); proto.Unmarshal(encoded, reply) != nil || reply.Failure != etcdpb.Failure_SUCCESS {
				return fmt.Errorf("keyspace %s has responded to {%v} with {%v}", r.name, load, reply)
			}
		}
	}
	return nil
}

// checkKeyspaces requires that a restored cluster has the keys of the backup's keyspaces and no
// others, at higher revisions (ETCD-7). Leases may have expired since.
func (r *Run) checkKeyspaces(ctx context.Context, c *client.Client, b *Backup) error {
	if len(b.keyspaces) == 0 {
		return nil
	}
	s, err := c.Snapshot(ctx)
	if err != nil {
		return err
	}
	defer s.Close()
	got, err := keyspacesOf(ctx, s, 0)
	if err != nil {
		return err
	}
	restoredAs := func(old, is savedRecord) bool {
		return old.name == is.name && (old.Revision != 0 && is.Revision > old.Revision || old.Revision == 0 && proto.Equal(old.Record, is.Record))
	}
	for _, old := range b.keyspaces {
		if old.Lease == nil && old.Kv.GetLease() == 0 && !slices.ContainsFunc(got, func(is savedRecord) bool { return restoredAs(old, is) }) {
			r.violate(backups.Oracle, "keyspaces", "keyspace %s has lost {%v} in a restore, or its revision has not risen", old.name, old.Record)
		}
	}
	for _, is := range got {
		if is.Revision == 0 && !slices.ContainsFunc(b.keyspaces, func(old savedRecord) bool { return restoredAs(old, is) }) {
			r.violate(backups.Oracle, "keyspaces", "keyspace %s has {%v} after a restore, but not in the backup", is.name, is.Record)
		}
	}
	r.count("records of keyspaces restored", len(b.keyspaces))
	return nil
}
