package etcdmodel

import (
	"cmp"
	"slices"

	"github.com/holdfastdb/holdfast/kv/etcdpb"
)

// Valid reports whether an operation is within etcd's default limits, and can ever succeed.
func Valid(op *etcdpb.RequestOp) bool {
	return cmp.Or(checkForm(op, 128), checkDuplicates(op)) == etcdpb.Failure_SUCCESS
}

// checkForm returns why an operation is invalid in any state. It may have room more operations.
func checkForm(op *etcdpb.RequestOp, room int) (f etcdpb.Failure) {
	r, put, del, txn := op.RequestRange, op.RequestPut, op.RequestDeleteRange, op.RequestTxn
	switch {
	case r != nil && len(r.Key) == 0, put != nil && len(put.Key) == 0, del != nil && len(del.Key) == 0:
		return etcdpb.Failure_EMPTY_KEY
	case r != nil && (uint32(r.SortOrder) > 2 || uint32(r.SortTarget) > 4):
		return etcdpb.Failure_INVALID_SORT
	case put != nil && put.IgnoreValue && len(put.Value) > 0:
		return etcdpb.Failure_VALUE_PROVIDED
	case put != nil && put.IgnoreLease && put.Lease != 0:
		return etcdpb.Failure_LEASE_PROVIDED
	case r != nil || put != nil || del != nil:
		return etcdpb.Failure_SUCCESS
	case txn == nil:
		return etcdpb.Failure_KEY_NOT_FOUND
	}
	if room -= max(len(txn.Compare), len(txn.Success), len(txn.Failure)); room < 0 {
		return etcdpb.Failure_TOO_MANY_OPS
	}
	for _, c := range txn.Compare {
		if len(c.Key) == 0 {
			return etcdpb.Failure_EMPTY_KEY
		}
	}
	for _, nested := range slices.Concat(txn.Success, txn.Failure) {
		f = cmp.Or(f, checkForm(nested, room))
	}
	return f
}

// Width returns the lowest limit on operations that allows a transaction, which may be nil.
func Width(txn *etcdpb.TxnRequest) (width int) {
	for _, op := range slices.Concat(txn.GetSuccess(), txn.GetFailure()) {
		width = max(width, Width(op.RequestTxn))
	}
	return width + max(len(txn.GetCompare()), len(txn.GetSuccess()), len(txn.GetFailure()))
}

// leaves returns the operations without nested ones that an operation has in any branch.
func leaves(op *etcdpb.RequestOp) (all []*etcdpb.RequestOp) {
	if op.RequestTxn == nil {
		return append(all, op)
	}
	for _, nested := range slices.Concat(op.RequestTxn.Success, op.RequestTxn.Failure) {
		all = append(all, leaves(nested)...)
	}
	return all
}

// overwrites reports whether a may put a key that b may put or delete.
func overwrites(a, b *etcdpb.RequestOp) bool {
	for _, x := range leaves(a) {
		for _, y := range leaves(b) {
			put, del := y.RequestPut, y.RequestDeleteRange
			if x.RequestPut != nil && (put != nil && selects(put.Key, nil, x.RequestPut.Key) ||
				del != nil && selects(del.Key, del.RangeEnd, x.RequestPut.Key)) {
				return true
			}
		}
	}
	return false
}

// checkDuplicates rejects an operation in which two operations of one branch overwrite each other.
func checkDuplicates(op *etcdpb.RequestOp) etcdpb.Failure {
	for _, ops := range [][]*etcdpb.RequestOp{op.RequestTxn.GetSuccess(), op.RequestTxn.GetFailure()} {
		for i, a := range ops {
			clashes := func(b *etcdpb.RequestOp) bool { return overwrites(a, b) || overwrites(b, a) }
			if checkDuplicates(a) != etcdpb.Failure_SUCCESS || slices.ContainsFunc(ops[:i], clashes) {
				return etcdpb.Failure_DUPLICATE_KEY
			}
		}
	}
	return etcdpb.Failure_SUCCESS
}

// checkState returns why the current state does not allow an operation.
func (m *Model) checkState(op *etcdpb.RequestOp) (f etcdpb.Failure) {
	switch put := op.RequestPut; {
	case op.RequestRange != nil:
		return m.checkRevision(op.RequestRange.Revision)
	case put != nil:
		if _, exists := m.leases[put.Lease]; !exists && put.Lease != 0 {
			return etcdpb.Failure_LEASE_NOT_FOUND
		}
		if (put.IgnoreValue || put.IgnoreLease) && m.newest().keys[string(put.Key)] == nil {
			return etcdpb.Failure_KEY_NOT_FOUND
		}
	case op.RequestTxn != nil:
		ops, _ := m.branch(op.RequestTxn)
		for _, nested := range ops {
			f = cmp.Or(f, m.checkState(nested))
		}
	}
	return f
}

func (m *Model) checkRevision(revision int64) etcdpb.Failure {
	switch {
	case revision > m.Revision():
		return etcdpb.Failure_FUTURE_REVISION
	case revision != 0 && revision < m.compacted:
		return etcdpb.Failure_COMPACTED
	}
	return etcdpb.Failure_SUCCESS
}
