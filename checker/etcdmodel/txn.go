package etcdmodel

import (
	"bytes"
	"cmp"
	"maps"
	"slices"

	"github.com/holdfastdb/holdfast/kv/etcdpb"
)

// selects reports whether a key is in the range that from and end describe.
func selects(from, end, key []byte) bool {
	if len(end) == 0 {
		return bytes.Equal(key, from)
	}
	return string(key) >= string(from) && (string(end) == "\x00" || string(key) < string(end))
}

// find returns the keys of a range in ascending order.
func (r *revision) find(from, end []byte) (kvs []*etcdpb.KeyValue) {
	for _, key := range slices.Sorted(maps.Keys(r.keys)) {
		if selects(from, end, []byte(key)) {
			kvs = append(kvs, r.keys[key])
		}
	}
	return kvs
}

// txn builds the next revision. The model does not change until commit.
type txn struct {
	*Model
	next revision
}

func (m *Model) begin() *txn {
	t := &txn{m, revision{keys: map[string]*etcdpb.KeyValue{}, written: m.now}}
	maps.Copy(t.next.keys, m.newest().keys)
	return t
}

func (t *txn) commit() {
	if len(t.next.events) > 0 {
		t.history = append(t.history, t.next)
	}
}

func (t *txn) header() *etcdpb.ResponseHeader {
	return &etcdpb.ResponseHeader{Revision: t.Revision() + int64(min(len(t.next.events), 1))}
}

// execute checks an operation completely, and only then runs it.
func (m *Model) execute(op *etcdpb.RequestOp) (*etcdpb.ResponseOp, etcdpb.Failure) {
	room := 65536
	if m.old {
		room = 128
	}
	if f := cmp.Or(checkForm(op, room), checkDuplicates(op), m.checkState(op)); f != etcdpb.Failure_SUCCESS {
		return nil, f
	}
	t := m.begin()
	resp := t.run(op)
	if m.full && slices.ContainsFunc(t.next.events, func(e *etcdpb.Event) bool { return e.Type == etcdpb.Event_PUT }) {
		return nil, etcdpb.Failure_QUOTA_EXCEEDED
	}
	t.commit()
	return resp, etcdpb.Failure_SUCCESS
}

func (t *txn) run(op *etcdpb.RequestOp) *etcdpb.ResponseOp {
	switch {
	case op.RequestRange != nil:
		return &etcdpb.ResponseOp{ResponseRange: t.read(op.RequestRange)}
	case op.RequestPut != nil:
		return &etcdpb.ResponseOp{ResponsePut: t.put(op.RequestPut)}
	case op.RequestDeleteRange != nil:
		return &etcdpb.ResponseOp{ResponseDeleteRange: t.delete(op.RequestDeleteRange)}
	}
	// The header of a transaction stays empty. The reply has the revision of the outermost one.
	ops, succeeded := t.branch(op.RequestTxn)
	resp := &etcdpb.TxnResponse{Header: &etcdpb.ResponseHeader{}, Succeeded: succeeded}
	for _, nested := range ops {
		resp.Responses = append(resp.Responses, t.run(nested))
	}
	return &etcdpb.ResponseOp{ResponseTxn: resp}
}

// branch evaluates the comparisons of a transaction, which never see the request's own changes.
func (m *Model) branch(req *etcdpb.TxnRequest) (ops []*etcdpb.RequestOp, succeeded bool) {
	for _, c := range req.Compare {
		kvs := m.newest().find(c.Key, c.RangeEnd)
		if len(kvs) == 0 && c.Target == etcdpb.Compare_VALUE {
			return req.Failure, false
		} else if len(kvs) == 0 {
			kvs = append(kvs, &etcdpb.KeyValue{})
		}
		for _, kv := range kvs {
			order := [...]int{
				cmp.Compare(kv.Version, c.Version), cmp.Compare(kv.CreateRevision, c.CreateRevision),
				cmp.Compare(kv.ModRevision, c.ModRevision), bytes.Compare(kv.Value, c.Value), cmp.Compare(kv.Lease, c.Lease),
			}[c.Target]
			if holds := [...]bool{order == 0, order > 0, order < 0, order != 0}[c.Result]; !holds {
				return req.Failure, false
			}
		}
	}
	return req.Success, true
}

func (t *txn) put(req *etcdpb.PutRequest) *etcdpb.PutResponse {
	old, next := t.next.keys[string(req.Key)], t.Revision()+1
	kv := &etcdpb.KeyValue{
		Key: req.Key, Value: req.Value, Lease: req.Lease,
		CreateRevision: cmp.Or(old.GetCreateRevision(), next), ModRevision: next, Version: old.GetVersion() + 1,
	}
	if req.IgnoreValue {
		kv.Value = old.Value
	}
	if req.IgnoreLease {
		kv.Lease = old.Lease
	}
	t.next.keys[string(req.Key)], t.next.events = kv, append(t.next.events, &etcdpb.Event{Kv: kv, PrevKv: old})
	if !req.PrevKv {
		old = nil
	}
	return &etcdpb.PutResponse{Header: t.header(), PrevKv: old}
}

func (t *txn) delete(req *etcdpb.DeleteRangeRequest) *etcdpb.DeleteRangeResponse {
	kvs := t.next.find(req.Key, req.RangeEnd)
	for _, old := range kvs {
		delete(t.next.keys, string(old.Key))
		kv := &etcdpb.KeyValue{Key: old.Key, ModRevision: t.Revision() + 1}
		t.next.events = append(t.next.events, &etcdpb.Event{Type: etcdpb.Event_DELETE, Kv: kv, PrevKv: old})
	}
	resp := &etcdpb.DeleteRangeResponse{Header: t.header(), Deleted: int64(len(kvs))}
	if req.PrevKv {
		resp.PrevKvs = kvs
	}
	return resp
}

func (t *txn) read(req *etcdpb.RangeRequest) *etcdpb.RangeResponse {
	at := &t.next
	if req.Revision > 0 {
		at = &t.history[req.Revision-t.first]
	}
	kvs := at.find(req.Key, req.RangeEnd)
	resp := &etcdpb.RangeResponse{Header: t.header(), Count: int64(len(kvs))}
	if req.CountOnly {
		return resp
	}
	outside := func(n, least, most int64) bool { return least != 0 && n < least || most != 0 && n > most }
	kvs = slices.DeleteFunc(kvs, func(kv *etcdpb.KeyValue) bool {
		return outside(kv.ModRevision, req.MinModRevision, req.MaxModRevision) ||
			outside(kv.CreateRevision, req.MinCreateRevision, req.MaxCreateRevision)
	})
	resp.More = req.Limit > 0 && int64(len(kvs)) > req.Limit
	// Without an order or a filter, etcd sorts only the first keys: one more than the limit.
	filtered := cmp.Or(req.MinModRevision, req.MaxModRevision, req.MinCreateRevision, req.MaxCreateRevision) != 0
	if resp.More && req.SortOrder == etcdpb.RangeRequest_NONE && !filtered {
		kvs = kvs[:req.Limit+1]
	}
	slices.SortStableFunc(kvs, func(a, b *etcdpb.KeyValue) int {
		return [...]int{1, 1, -1}[req.SortOrder] * [...]int{
			bytes.Compare(a.Key, b.Key), cmp.Compare(a.Version, b.Version), cmp.Compare(a.CreateRevision, b.CreateRevision),
			cmp.Compare(a.ModRevision, b.ModRevision), bytes.Compare(a.Value, b.Value),
		}[req.SortTarget]
	})
	if resp.More {
		kvs = kvs[:req.Limit]
	}
	for i := 0; req.KeysOnly && i < len(kvs); i++ {
		kv := kvs[i]
		kvs[i] = &etcdpb.KeyValue{Key: kv.Key, CreateRevision: kv.CreateRevision, ModRevision: kv.ModRevision, Version: kv.Version}
		if req.SortTarget == etcdpb.RangeRequest_VALUE { // otherwise etcd reads only its index
			kvs[i].Lease = kv.Lease
		}
	}
	resp.Kvs = kvs
	return resp
}
