package operations

import (
	"context"
	"fmt"

	"github.com/holdfastdb/holdfast/kv/etcd"
	"github.com/holdfastdb/holdfast/kv/etcd/etcdtest"
	"github.com/holdfastdb/holdfast/kv/etcdpb"
	"github.com/holdfastdb/holdfast/testsuite/clients/dialog"
	"github.com/holdfastdb/holdfast/testsuite/inprocess"
	"github.com/holdfastdb/holdfast/testsuite/inprocess/activity/etcdapi"
)

// quota fills a keyspace of the healed cluster up to a quota, and requires that it makes room by
// itself. The dialogs check which writes are rejected.
type quota struct{ *operated }

func NewQuota(r *inprocess.Run) *inprocess.Activity {
	q := quota{newOperated(r, "quota")}
	if q.operated == nil {
		return nil
	}
	return q.finale(q.play)
}

func (q quota) set(ctx context.Context, bytes int64) error {
	return inprocess.Persist(ctx, func(ctx context.Context) error {
		return inprocess.ErrorOf(etcd.Send(ctx, q.native, operatedKeyspace, &etcdpb.Command{Quota: &bytes}))
	})
}

func (q quota) play(ctx context.Context) error {
	if err := q.fill(ctx); err != nil {
		return fmt.Errorf("filling a keyspace up to its quota: %w", err)
	}
	q.mayRestart()
	if err := q.requireAlarm(ctx, true); err != nil {
		return err
	}
	put := &etcdpb.PutRequest{Key: []byte("quota/last")}
	erase := &etcdpb.DeleteRangeRequest{Key: []byte("quota/"), RangeEnd: []byte(dialog.PrefixEnd("quota/"))}
	if err := q.insist(ctx, etcdtest.DeleteRange, erase, &etcdpb.Empty{}); err != nil {
		return fmt.Errorf("deleting keys at the quota: %w", err)
	}
	// The keyspace has to compact its history by itself.
	if err := q.insist(ctx, etcdtest.Put, put, &etcdpb.Empty{}); err != nil {
		return fmt.Errorf("the keys were deleted, but a put fails: %w", err)
	}
	if err := q.requireAlarm(ctx, false); err != nil {
		return err
	}
	q.run.Count("quotas reached and left", 1)
	return q.set(ctx, 0)
}

// fill sets a quota, and writes until the keys and values alone have reached it. None of the writes
// may be rejected for longer than a compaction takes.
func (q quota) fill(ctx context.Context) error {
	listed := &etcdpb.RangeResponse{}
	if err := q.insist(ctx, etcdtest.Range, etcdapi.AllKeys(), listed); err != nil {
		return err
	}
	var size int64
	for _, kv := range listed.Kvs {
		size += int64(len(kv.Key) + len(kv.Value))
	}
	limit := size + 2000 + q.random.Int64N(4000)
	if err := q.set(ctx, limit); err != nil {
		return err
	}
	for size < limit {
		put := &etcdpb.PutRequest{Key: fmt.Append(nil, "quota/", size), Value: make([]byte, q.random.IntN(2000))}
		// An earlier attempt may have reached the quota.
		once := &etcdpb.TxnRequest{Compare: []*etcdpb.Compare{{Key: put.Key}}, Success: []*etcdpb.RequestOp{{RequestPut: put}}}
		if err := q.insist(ctx, etcdtest.Txn, once, &etcdpb.Empty{}); err != nil {
			return err
		}
		size += int64(len(put.Key) + len(put.Value))
	}
	return nil
}
