package keyspace

import (
	"fmt"
	"maps"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"google.golang.org/protobuf/proto"

	"github.com/holdfastdb/holdfast/kv/etcdpb"
)

func (b *bench) upgrade() *bench {
	require.NoError(b, b.set.Upgrade(b.records))
	b.set.EndBatch()
	return b
}

func (b *bench) advance(elapsed time.Duration) {
	b.now.Lease += elapsed
	require.NoError(b, b.set.Advance(b.now, 8, b.records))
	b.set.EndBatch()
}

// settle waits until all background work is done.
func (b *bench) settle() {
	for b.set.Due() != never {
		b.advance(time.Second)
	}
}

func (b *bench) delete(key, end string) *etcdpb.Reply {
	return b.apply(&etcdpb.Command{Op: &etcdpb.RequestOp{RequestDeleteRange: &etcdpb.DeleteRangeRequest{Key: []byte(key), RangeEnd: []byte(end)}}})
}

// ETCD-8: a prefix whose deleted keys exceed the limit works again after the upgrade, and for good.
func TestDeletedKeysDoNotWearOutARange(t *testing.T) {
	b := newBench(t)
	b.set.Limits.Examined = 10
	wear := func(prefix string) {
		for i := range 100 {
			b.put(fmt.Sprint(prefix, i), "", 0)
			b.delete(fmt.Sprint(prefix, i), "")
		}
	}
	all := &etcdpb.RangeRequest{Key: []byte("a"), RangeEnd: []byte("z")}
	lock := &etcdpb.Command{Op: &etcdpb.RequestOp{RequestTxn: &etcdpb.TxnRequest{
		Compare: []*etcdpb.Compare{{Key: all.Key, RangeEnd: all.RangeEnd}}, Success: []*etcdpb.RequestOp{{RequestRange: all}},
	}}}
	wear("old")
	require.Equal(t, etcdpb.Failure_TOO_MANY_KEYS, b.apply(lock).Failure)
	b.upgrade().settle()
	wear("new")
	require.Zero(t, b.apply(lock).Failure)

	// This is a later page of a range, whose revision has just passed.
	all.Revision = b.put("recent", "", 0).Revision
	b.delete("recent", "")
	reply := b.query(b.set, &etcdpb.Query{Page: all, PageSize: 10})
	require.Len(t, reply.Op.ResponseRange.Kvs, 1)
	require.Empty(t, reply.NextKey)
}

// ETCD-6: the ranges of a request step over the keys that it has deleted itself, so those count.
func TestOwnDeletionsCountAsExamined(t *testing.T) {
	b := newBench(t).upgrade()
	b.set.Limits.Examined = 15
	for i := range 10 {
		b.put(fmt.Sprint("a", i), "", 0)
	}
	all := &etcdpb.RequestOp{RequestDeleteRange: &etcdpb.DeleteRangeRequest{Key: []byte("a"), RangeEnd: []byte("b")}}
	twice := &etcdpb.RequestOp{RequestTxn: &etcdpb.TxnRequest{Success: []*etcdpb.RequestOp{all, all}}}
	require.Equal(t, etcdpb.Failure_TOO_MANY_KEYS, b.apply(&etcdpb.Command{Op: twice}).Failure)
}

func TestCompactionFreesWhatWasJustDeleted(t *testing.T) {
	b := newBench(t).upgrade()
	for i := range 20 {
		b.put(fmt.Sprint("a", i), "deleted value", 0)
	}
	b.apply(&etcdpb.Command{Compact: &etcdpb.CompactionRequest{Revision: b.delete("a", "b").Revision}})
	b.settle()
	for _, value := range b.records {
		require.NotContains(t, string(value), "deleted value")
	}
}

// ETCD-9: a client that only overwrites a key is never rejected, although it never compacts.
func TestHistoryIsCompactedBeforeItFillsTheQuota(t *testing.T) {
	b := newBench(t).upgrade()
	b.apply(&etcdpb.Command{Quota: proto.Int64(20_000)})
	for range 1000 {
		require.Zero(t, b.put("a", strings.Repeat("v", 100), 0).Failure)
		b.advance(200 * time.Millisecond)
	}
}

// Goal: the names of dropped keyspaces do not use up the limit, and their revisions never go back.
// Method: use three names in turn where there is room for one, in one batch and in many.
func TestDroppedKeyspacesMakeRoomForOthers(t *testing.T) {
	put := &etcdpb.Command{Op: &etcdpb.RequestOp{RequestPut: &etcdpb.PutRequest{Key: []byte("a"), PrevKv: true}}}
	run := func(oneBatch bool) records {
		b := newBench(t).upgrade()
		b.set.Limits.Keyspaces = 2
		b.applyTo("limited", &etcdpb.Command{Quota: proto.Int64(1000)}, b.records)
		revision := b.apply(put).Revision
		batch := b.records
		if oneBatch {
			batch = maps.Clone(b.records)
		}
		names := []string{"k", "a", "z", "k", "a"}
		for i, next := range names[1:] {
			require.Equal(t, etcdpb.Failure_TOO_MANY_KEYSPACES, b.applyTo(next, put, batch).Failure, "it has a key")
			b.applyTo(names[i], &etcdpb.Command{Announce: &etcdpb.Member{ID: 1}}, batch)
			b.applyTo(names[i], &etcdpb.Command{Drop: true}, batch)
			require.Equal(t, etcdpb.Failure_TOO_MANY_KEYSPACES, b.applyTo(next, put, batch).Failure, "it is served")
			b.now.Log += int64(memberTTL) + 1
			reply := b.applyTo(next, put, batch)
			require.Zero(t, reply.Failure)
			require.Nil(t, reply.Op.ResponsePut.PrevKv)
			if next == "k" {
				require.Greater(t, reply.Revision, revision+2)
			}
			if !oneBatch {
				b.set.EndBatch()
			}
		}
		reopened, err := Open(batch, []byte{0x20})
		require.NoError(t, err)
		require.Equal(t, []string{"a", "limited"}, reopened.Names())
		return batch
	}
	require.Equal(t, run(false), run(true))
}
