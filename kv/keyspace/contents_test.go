package keyspace_test

import (
	"bytes"
	"cmp"
	"slices"

	"github.com/stretchr/testify/require"
	"google.golang.org/protobuf/proto"

	"github.com/holdfastdb/holdfast/kv/etcdpb"
	"github.com/holdfastdb/holdfast/kv/keyspace"
)

// checkContents compares what a snapshot file would get with the model.
func (r *modelRun) checkContents(k modelSpace) {
	r.endBatch()
	contents := r.set.Contents(k.name)
	contents.SetBatchSize(1 << r.IntN(6))
	var leases []int64
	require.NoError(r.t, contents.EachLease(func(id, _ int64) { leases = append(leases, id) }))
	require.ElementsMatch(r.t, k.Model.Leases(), leases)

	var planned, read []keyspace.Version
	require.NoError(r.t, contents.EachVersion(false, func(v keyspace.Version) error {
		planned = append(planned, v)
		return nil
	}))
	got := &etcdpb.RangeResponse{}
	var deleted []string
	require.NoError(r.t, contents.EachVersion(true, func(v keyspace.Version) error {
		kv := &etcdpb.KeyValue{}
		require.NoError(r.t, proto.Unmarshal(v.Value, kv))
		if v.Deleted {
			deleted = append(deleted, string(kv.Key))
		} else {
			require.Equal(r.t, kv.ModRevision, v.Revision)
			got.Kvs = append(got.Kvs, kv)
		}
		v.Value = nil
		read = append(read, v)
		return nil
	}))
	require.Equal(r.t, planned, read)
	require.True(r.t, slices.IsSortedFunc(read, func(a, b keyspace.Version) int {
		return cmp.Or(cmp.Compare(a.Revision, b.Revision), cmp.Compare(a.Sub, b.Sub))
	}))

	slices.SortFunc(got.Kvs, func(a, b *etcdpb.KeyValue) int { return bytes.Compare(a.Key, b.Key) })
	got.Count = int64(len(got.Kvs))
	all := &etcdpb.Query{Page: &etcdpb.RangeRequest{Key: []byte{0}, RangeEnd: []byte{0}}}
	r.requireEqual(all, &etcdpb.RangeResponse{Kvs: k.Model.Query(all).Op.ResponseRange.Kvs, Count: contents.Summary().Keys}, got)
	var wantDeleted []string
	revision := k.Model.Revision()
	for _, e := range k.Model.Events(&etcdpb.WatchCreateRequest{Key: []byte{0}, RangeEnd: []byte{0}}, revision, revision) {
		if e.Type == etcdpb.Event_DELETE {
			wantDeleted = append(wantDeleted, string(e.Kv.Key))
		}
	}
	require.Equal(r.t, wantDeleted, deleted)
}
