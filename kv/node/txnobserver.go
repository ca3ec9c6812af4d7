package node

import (
	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/kv/machine"
	"github.com/holdfastdb/holdfast/kv/txn"
)

// TxnObserver is notified of everything on a node that concerns two-phase commit, so that a test
// can check each step. It is called on the event loop and on the lanes of state machines, so it
// suits only a host that runs them one at a time.
type TxnObserver interface {
	machine.Observer
	txn.Observer
	// KeyRead reports that a linearizable read has read a key from a state machine, and PrefixRead
	// that a linearizable scan has read the keys with a prefix.
	KeyRead(m *machine.Machine, key []byte)
	PrefixRead(m *machine.Machine, prefix []byte)
}

// observeRead reports a request that reads from a state machine.
func (q *request) observeRead(m *machine.Machine) {
	if q.node.deps.Observer == nil || q.req.Stale {
		return
	}
	o := q.node.deps.Observer.Transactions()
	if q.req.Kind == kvpb.RequestKind_SCAN {
		o.PrefixRead(m, q.req.ScanPrefix)
		return
	}
	for _, op := range q.req.Ops {
		o.KeyRead(m, op.Key)
	}
}
