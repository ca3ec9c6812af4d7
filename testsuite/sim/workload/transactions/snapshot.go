package transactions

import (
	"slices"

	"github.com/holdfastdb/holdfast/checker/history"
	"github.com/holdfastdb/holdfast/kv/client/core"
	"github.com/holdfastdb/holdfast/kv/kvpb"
)

// SnapshotRead records a cluster snapshot in the history, as a transaction that reads the keys of
// all transactions. The snapshot must contain each transaction completely or not at all. A nil
// *SnapshotRead records nothing.
type SnapshotRead struct {
	driver *Driver
	id     history.OpID
	ops    []history.TxnOp
	ended  bool
}

// BeginSnapshotRead records the call. It returns nil if the plan has no transactions.
func (d *Driver) BeginSnapshotRead(client uint64) *SnapshotRead {
	if len(d.keys) == 0 {
		return nil
	}
	r := &SnapshotRead{driver: d}
	for _, key := range d.keys {
		r.ops = append(r.ops, history.TxnOp{Kind: history.Get, Key: key})
	}
	r.id = d.run.Recorder.InvokeTxn(client, r.ops, int64(d.run.World.Now()))
	return r
}

// Add adds pairs that were read from the snapshot.
func (r *SnapshotRead) Add(pairs []*kvpb.Pair) {
	if r == nil {
		return
	}
	for _, x := range pairs {
		if i := slices.Index(r.driver.keys, string(x.Key)); i >= 0 {
			r.ops[i] = r.driver.readOp(r.ops[i].Key, &core.ItemResult{Found: true, Value: x.Value, Version: x.Version})
		}
	}
}

// End records the reads if the snapshot was read completely, and a failure otherwise. Only the
// first call counts.
func (r *SnapshotRead) End(complete bool) {
	if r == nil || r.ended {
		return
	}
	r.ended = true
	run := r.driver.run
	if now := int64(run.World.Now()); complete {
		run.Recorder.CompleteTxn(r.id, history.OK, r.ops, "", now)
	} else {
		run.Recorder.CompleteTxn(r.id, history.Failed, nil, "the snapshot was not read completely", now)
	}
}
