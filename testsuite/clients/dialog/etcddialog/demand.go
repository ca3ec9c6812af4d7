package etcddialog

import (
	"slices"

	"google.golang.org/protobuf/proto"

	"github.com/holdfastdb/holdfast/checker/etcdmodel"
	"github.com/holdfastdb/holdfast/kv/etcdpb"
	"github.com/holdfastdb/holdfast/testsuite/clients/dialog"
)

// This file has the rules of docs/reference/security.md for permissions, and those of
// docs/reference/disk-space.md.

const (
	// smallRequest is the size up to which a put to a small keyspace is a small write.
	smallRequest = 64 << 10
	// Kubernetes writes a revision to compactorKey before it compacts, which needs no space.
	compactorKey, maxRevisionDigits = "compact_rev_key", 20
)

func (r Request) demand(m *etcdmodel.Model) dialog.Demand {
	d := demand{model: m}
	switch c, q := r.Command, r.Query; {
	case c.GetOp() != nil:
		d.operation(c.Op)
		if d.MayGrow != dialog.NoGrowth && proto.Size(c.Op) > smallRequest {
			d.MayGrow = dialog.BulkGrowth
		}
	case c.GetCompact() != nil:
		d.Need(dialog.Prefix(dialog.Write, ""))
	case c.GetGrant() != nil:
		d.MayGrow = dialog.SmallGrowth
	case c.GetRevoke() != nil:
		d.lease(dialog.Write, c.Revoke.ID)
	case c != nil:
		for _, id := range c.Renew {
			d.lease(dialog.Write, int64(id))
		}
	case q.Txn != nil:
		d.operation(&etcdpb.RequestOp{RequestTxn: q.Txn})
	case q.Page != nil:
		d.operation(&etcdpb.RequestOp{RequestRange: q.Page})
	case q.Leases:
		d.Need(dialog.Prefix(dialog.Read, ""))
	case q.Lease.GetKeys():
		d.lease(dialog.Read, q.Lease.ID)
	}
	return d.Demand
}

// demand collects the demand of a request in some state.
type demand struct {
	dialog.Demand
	model *etcdmodel.Model
}

// spanNeed returns the need for the keys that a request selects.
func spanNeed(p dialog.Permission, key, end []byte) dialog.Need {
	switch string(end) {
	case "":
		return dialog.Key(p, string(key))
	case "\x00":
		end = nil
	}
	return dialog.Need{Permission: p, From: string(key), To: string(end)}
}

func (d *demand) operation(op *etcdpb.RequestOp) {
	forWrite := map[bool]dialog.Permission{false: dialog.Write, true: dialog.ReadWrite}
	switch r, put, del := op.RequestRange, op.RequestPut, op.RequestDeleteRange; {
	case r != nil:
		d.Need(spanNeed(dialog.Read, r.Key, r.RangeEnd))
	case put != nil:
		d.Need(spanNeed(forWrite[put.PrevKv], put.Key, nil))
		d.lease(dialog.Write, put.Lease)
		if string(put.Key) != compactorKey || len(put.Value) > maxRevisionDigits || put.IgnoreValue {
			d.MayGrow = dialog.SmallGrowth
		}
	case del != nil:
		d.Need(spanNeed(forWrite[del.PrevKv], del.Key, del.RangeEnd))
	}
	for _, c := range op.RequestTxn.GetCompare() {
		d.Need(spanNeed(dialog.Read, c.Key, c.RangeEnd))
	}
	for _, nested := range slices.Concat(op.RequestTxn.GetSuccess(), op.RequestTxn.GetFailure()) {
		d.operation(nested)
	}
}

// lease adds a need for each key of a lease.
func (d *demand) lease(p dialog.Permission, id int64) {
	for _, key := range d.model.Query(&etcdpb.Query{Lease: &etcdpb.LeaseRequest{ID: id, Keys: true}}).Leases[0].Keys {
		d.Need(dialog.Key(p, string(key)))
	}
}
