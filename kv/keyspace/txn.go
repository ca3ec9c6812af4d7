package keyspace

import (
	"bytes"
	"cmp"

	"github.com/holdfastdb/holdfast/kv/etcdpb"
)

// txn executes one request. All its changes have the same revision (ETCD-1).
type txn struct {
	*space
	// base is the revision before the request.
	base int64
	// outcomes are the results of the comparisons of the transactions that are still to be
	// executed, in that order.
	outcomes []bool
	changes  int
	// hasPut is set once a put has been executed.
	hasPut bool
	// unburied are the tombstones that the request has written.
	unburied []keyHead
	// The remaining fields count against the limits.
	deleted, examined, result int
}

func (k *space) begin() *txn { return &txn{space: k, base: k.revision} }

// execute executes a put, a deletion or a transaction.
func (k *space) execute(op *etcdpb.RequestOp) (*etcdpb.ResponseOp, error) {
	maxOps := DefaultTxnOps
	if k.upgraded {
		maxOps = MaxTxnOps
	}
	if f := Check(op, maxOps); f != etcdpb.Failure_SUCCESS {
		return nil, failure(f)
	}
	t := k.begin()
	if err := t.decide(op.RequestTxn); err != nil {
		return nil, err
	}
	wasFull := k.full()
	resp, err := t.run(op)
	if err != nil {
		return nil, err
	}
	if wasFull && t.hasPut {
		return nil, errQuota
	}
	t.finish()
	return resp, nil
}

// finish buries the tombstones of the request. Until then its own ranges have to step over the keys
// that it has deleted, and the tombstones make that count against the limit (ETCD-6).
func (t *txn) finish() {
	for _, h := range t.unburied {
		t.bury(h)
	}
}

// decide evaluates the comparisons of a transaction, which may be nil, and of those nested in the
// chosen branch. They all see the state before the request.
func (t *txn) decide(req *etcdpb.TxnRequest) (err error) {
	if req == nil {
		return nil
	}
	holds := true
	for i := 0; i < len(req.Compare) && holds; i++ {
		if holds, err = t.compare(req.Compare[i]); err != nil {
			return err
		}
	}
	t.outcomes = append(t.outcomes, holds)
	for _, op := range branch(req, holds) {
		if err := t.decide(op.RequestTxn); err != nil {
			return err
		}
	}
	return nil
}

func branch(req *etcdpb.TxnRequest, succeeded bool) []*etcdpb.RequestOp {
	if succeeded {
		return req.Success
	}
	return req.Failure
}

// compare reports whether a comparison holds for all keys of its range. Without keys, the numbers
// are compared with 0, and a comparison of values fails.
func (t *txn) compare(c *etcdpb.Compare) (holds bool, err error) {
	found, holds := false, true
	err = t.eachKey(c.Key, c.RangeEnd, func(key []byte, h head) error {
		kv := h.keyValue(key, nil)
		if c.Target == etcdpb.Compare_VALUE && holds {
			if kv, err = t.read(key, h); err != nil {
				return err
			}
		}
		found, holds = true, holds && satisfies(kv, c)
		return nil
	})
	if !found {
		holds = c.Target != etcdpb.Compare_VALUE && satisfies(&etcdpb.KeyValue{}, c)
	}
	return holds, err
}

func satisfies(kv *etcdpb.KeyValue, c *etcdpb.Compare) bool {
	order := 0
	switch c.Target {
	case etcdpb.Compare_VERSION:
		order = cmp.Compare(kv.Version, c.Version)
	case etcdpb.Compare_CREATE:
		order = cmp.Compare(kv.CreateRevision, c.CreateRevision)
	case etcdpb.Compare_MOD:
		order = cmp.Compare(kv.ModRevision, c.ModRevision)
	case etcdpb.Compare_VALUE:
		order = bytes.Compare(kv.Value, c.Value)
	case etcdpb.Compare_LEASE:
		order = cmp.Compare(kv.Lease, c.Lease)
	}
	switch c.Result {
	case etcdpb.Compare_EQUAL:
		return order == 0
	case etcdpb.Compare_GREATER:
		return order > 0
	case etcdpb.Compare_LESS:
		return order < 0
	case etcdpb.Compare_NOT_EQUAL:
		return order != 0
	}
	return true
}

// charge counts work against the limits (ETCD-6).
func (t *txn) charge(examined, result int) error {
	t.examined, t.result = t.examined+examined, t.result+result
	switch {
	case t.examined > t.limits.Examined:
		return failure(etcdpb.Failure_TOO_MANY_KEYS)
	case t.result > t.limits.Result:
		return failure(etcdpb.Failure_RESULT_TOO_LARGE)
	}
	return nil
}

// eachKey calls fn for the existing keys of a range, in order.
func (t *txn) eachKey(key, end []byte, fn func(key []byte, h head) error) error {
	for len(key) > 0 {
		heads, next, err := t.heads(key, end, pageRecords)
		if err != nil {
			return err
		}
		if err := t.charge(max(len(heads), 1), 0); err != nil {
			return err
		}
		for _, h := range heads {
			if !h.exists() {
				continue
			}
			if err := fn(h.key, h.head); err != nil {
				return err
			}
		}
		key = next
	}
	return nil
}

// read returns an existing key with its value.
func (t *txn) read(key []byte, h head) (*etcdpb.KeyValue, error) {
	if err := t.charge(0, len(key)+int(h.size)); err != nil {
		return nil, err
	}
	return t.withValue(key, h)
}

func (t *txn) header() *etcdpb.ResponseHeader { return &etcdpb.ResponseHeader{Revision: t.revision} }

func (t *txn) run(op *etcdpb.RequestOp) (resp *etcdpb.ResponseOp, err error) {
	resp = &etcdpb.ResponseOp{}
	switch {
	case op.RequestRange != nil:
		resp.ResponseRange, err = t.rangeKeys(op.RequestRange)
	case op.RequestPut != nil:
		resp.ResponsePut, err = t.put(op.RequestPut)
	case op.RequestDeleteRange != nil:
		resp.ResponseDeleteRange, err = t.deleteRange(op.RequestDeleteRange)
	default:
		resp.ResponseTxn, err = t.runBranch(op.RequestTxn)
	}
	return resp, err
}

func (t *txn) runBranch(req *etcdpb.TxnRequest) (*etcdpb.TxnResponse, error) {
	resp := &etcdpb.TxnResponse{Header: &etcdpb.ResponseHeader{}, Succeeded: t.outcomes[0]}
	t.outcomes = t.outcomes[1:]
	for _, op := range branch(req, resp.Succeeded) {
		result, err := t.run(op)
		if err != nil {
			return nil, err
		}
		resp.Responses = append(resp.Responses, result)
	}
	return resp, nil
}

func (t *txn) rangeKeys(req *etcdpb.RangeRequest) (*etcdpb.RangeResponse, error) {
	switch {
	case req.Revision > t.base:
		return nil, failure(etcdpb.Failure_FUTURE_REVISION)
	case req.Revision != 0 && req.Revision < t.compacted:
		return nil, failure(etcdpb.Failure_COMPACTED)
	}
	cursor := newCursor(req)
	for !cursor.Done() {
		page, next, examined, err := t.txnPage(cursor.Page())
		if err != nil {
			return nil, err
		}
		if err := t.charge(examined, sizeOf(page.Kvs)); err != nil {
			return nil, err
		}
		cursor.Add(t.revision, page, next)
	}
	return cursor.Response(), nil
}

func (t *txn) put(req *etcdpb.PutRequest) (*etcdpb.PutResponse, error) {
	if req.Lease != 0 {
		if _, err := t.lease(req.Lease); err != nil {
			return nil, err
		}
	}
	old, err := t.head(req.Key)
	switch {
	case err != nil:
		return nil, err
	case !old.exists() && (req.IgnoreValue || req.IgnoreLease):
		return nil, failure(etcdpb.Failure_KEY_NOT_FOUND)
	}
	resp := &etcdpb.PutResponse{}
	c := change{key: req.Key, value: req.Value, head: head{create: t.base + 1, version: 1, lease: req.Lease}}
	if old.exists() {
		c.previous, c.head.create, c.head.version = old, old.create, old.version+1
	}
	if req.IgnoreLease {
		c.head.lease = old.lease
	}
	if old.exists() && (req.PrevKv || req.IgnoreValue) {
		previous, err := t.read(req.Key, old)
		if err != nil {
			return nil, err
		}
		if req.PrevKv {
			resp.PrevKv = previous
		}
		if req.IgnoreValue {
			c.value = previous.Value
		}
	}
	t.hasPut = true
	err = t.write(&c)
	resp.Header = t.header()
	return resp, err
}

func (t *txn) deleteRange(req *etcdpb.DeleteRangeRequest) (*etcdpb.DeleteRangeResponse, error) {
	resp := &etcdpb.DeleteRangeResponse{}
	err := t.eachKey(req.Key, req.RangeEnd, func(key []byte, h head) error {
		t.deleted++
		if t.deleted > t.limits.Deleted {
			return failure(etcdpb.Failure_TOO_MANY_KEYS)
		}
		if req.PrevKv {
			previous, err := t.read(key, h)
			if err != nil {
				return err
			}
			resp.PrevKvs = append(resp.PrevKvs, previous)
		} else if err := t.charge(0, len(key)); err != nil {
			return err
		}
		resp.Deleted++
		return t.write(&change{key: key, previous: h})
	})
	resp.Header = t.header()
	return resp, err
}

// write gives a change the next position in the request's revision, and stores it.
func (t *txn) write(c *change) error {
	t.revision = t.base + 1
	c.head.at = position{t.revision, int64(t.changes)}
	t.changes++
	if t.sweeping() {
		t.debt++
	}
	if t.upgraded && !c.head.exists() {
		t.unburied = append(t.unburied, keyHead{c.key, c.head})
	}
	if c.head.exists() != c.previous.exists() {
		t.churn.add(c)
	}
	return t.store(c)
}

// store writes the records of a change, and moves its key from one lease to another.
func (k *space) store(c *change) error {
	c.head.size = int64(len(c.value))
	if k.upgraded && !c.head.exists() {
		k.setTemporary(headKey(c.key), c.head.encode())
	} else {
		k.set(headKey(c.key), c.head.encode())
	}
	k.set(c.head.at.key(), c.encode())
	if c.previous.exists() {
		k.set(replacedKey(c.key, c.head.at.revision), c.previous.encode())
		k.cache.evict(c.previous.at)
		k.keys, k.bytes = k.keys-1, k.bytes-int64(len(c.key))-c.previous.size
	}
	if c.head.exists() {
		k.keys, k.bytes = k.keys+1, k.bytes+int64(len(c.key))+c.head.size
	}
	k.historyBytes += c.garbage()
	if c.previous.lease == c.head.lease {
		return nil
	}
	if err := k.detach(c.previous.lease, c.key); err != nil {
		return err
	}
	return k.attach(c.head.lease, c.key)
}
