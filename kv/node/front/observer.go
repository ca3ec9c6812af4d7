package front

import (
	"github.com/holdfastdb/holdfast/kv/kvop"
	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/kv/machine"
	"github.com/holdfastdb/holdfast/kv/replica"
	"github.com/holdfastdb/holdfast/kv/txn"
)

// Observer is notified of the steps that a node takes for transactions and reads, so that a test
// can check each of them. It is called on the event loop and on the lanes, so it only works with a
// host that runs them one at a time.
type Observer interface {
	txn.Observer
	// KeyRead is called when a linearizable read reads a key from a state machine.
	KeyRead(m *machine.Machine, key []byte)
	// PrefixRead is called when a linearizable scan reads the keys with a prefix.
	PrefixRead(m *machine.Machine, prefix []byte)
	// RangeRead is called when a linearizable read checks a range.
	RangeRead(m *machine.Machine, r kvop.Range)
	// RangeUnchanged is called when a RANGE_CHECK finds that a state machine has written no key of
	// the request's range after the entry at index.
	RangeUnchanged(req *kvpb.Request, m *machine.Machine, index uint64)
	// CutBegan is called at the instant of a cut of these replicas.
	CutBegan(led []*replica.Replica) CutObserver
}

// CutObserver follows one cut. The views are in the order of its replicas.
type CutObserver interface {
	// Ended is called when the cut has been taken, or with nil if it has failed.
	Ended(views machine.Cut)
	// PageRead is called when a page of a list is read from the cut.
	PageRead(views machine.Cut)
}

// RequestOf returns the client's request that a writer of a replica stands for, or nil.
func RequestOf(w replica.Writer) *kvpb.Request {
	if q, ok := w.(*request); ok {
		return q.req
	}
	return nil
}

// observeRead notifies the observer of a linearizable read.
func (q *request) observeRead(m *machine.Machine) {
	if q.Observer == nil || q.req.Stale {
		return
	}
	if q.req.Kind == kvpb.RequestKind_SCAN {
		q.Observer.PrefixRead(m, q.req.ScanPrefix)
		return
	}
	for _, op := range q.req.Ops {
		if isRangeCheck(op) {
			q.Observer.RangeRead(m, kvop.WireRange(op))
		} else {
			q.Observer.KeyRead(m, op.Key)
		}
	}
}
