package front

import (
	"github.com/holdfastdb/holdfast/kv/kvop"
	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/kv/machine"
	"github.com/holdfastdb/holdfast/kv/txn"
)

// TxnObserver is notified of everything on a node that concerns two-phase commit, so that a test
// can check each step. It is called on the event loop and on the lanes of state machines, so it
// only works with a host that runs them one at a time.
type TxnObserver interface {
	machine.Observer
	txn.Observer
	// KeyRead is called when a linearizable read reads a key from a state machine.
	KeyRead(m *machine.Machine, key []byte)
	// PrefixRead is called when a linearizable scan reads the keys with a prefix.
	PrefixRead(m *machine.Machine, prefix []byte)
	// RangeRead is called when a linearizable read checks a range.
	RangeRead(m *machine.Machine, r kvop.Range)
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
