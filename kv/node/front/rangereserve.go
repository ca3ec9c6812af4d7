package front

import (
	"github.com/holdfastdb/holdfast/kv/kvop"
	"github.com/holdfastdb/holdfast/kv/machine"
	"github.com/holdfastdb/holdfast/kv/replica"
)

// reserveRanges reserves the range of a RANGE in all its partitions that the node leads. It calls
// ready once the writes and transactions that were in progress on the range have ended, or if that
// cannot be achieved.
func (v *reservations) reserveRanges(q *request, ready func()) {
	led, _ := v.node.ledReplicas(q.req.Range.Partitions)
	keys, waiting := rangeOf(q.req), len(led)
	waiter := &rangeUnlockWaiter{keys: keys, done: func() {
		waiting--
		if waiting == 0 {
			ready()
		}
	}}
	for _, r := range led {
		v.reserveRange(q.req, r, keys.From, keys.To, func() {
			if leads(r) {
				v.node.Replicas.Use(r).ReadStale(waiter)
			} else {
				waiter.done()
			}
		})
	}
}

// rangeUnlockWaiter is a replica.Reader that waits until no prepared transaction will write a key
// in a range. Several replicas may share it.
type rangeUnlockWaiter struct {
	keys kvop.Range
	done func()
}

// Read implements replica.Reader.
func (w *rangeUnlockWaiter) Read(m *machine.Machine) int {
	if m.RangeBlocked(w.keys) {
		return replica.Blocked
	}
	return 0
}

// ReadDone implements replica.Reader.
func (w *rangeUnlockWaiter) ReadDone(uint64) { w.done() }

// ReadDropped implements replica.Reader.
func (w *rangeUnlockWaiter) ReadDropped(replica.Drop) { w.done() }
