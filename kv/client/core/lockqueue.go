package core

import (
	"bytes"
	"cmp"
	"slices"

	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/kvop"
	"github.com/holdfastdb/holdfast/kv/kvpb"
)

// QueueOf returns the prefix of the keys in a lock's queue. These keys are all in the prefix's own
// partition, so a scan should also pass the prefix as Op.Key.
func QueueOf(name string) []byte { return kvop.LockQueue(name) }

// InQueue reports whether a key belongs to the queue with the given prefix. The prefix alone does
// not decide that: the keys of the lock "a}/b" also begin with the prefix of the lock "a".
func InQueue(queue, key []byte) bool {
	member, found := bytes.CutPrefix(key, queue)
	return found && !bytes.Contains(member, []byte("}/"))
}

// queueScan returns the operation that reads a page of a queue. The first page carries the query,
// and a node that answers it needs no further pages.
func queueScan(queue, cursor []byte, query *kvpb.LockQuery) Op {
	op := Op{Kind: Scan, Prefix: queue, Key: queue, Cursor: cursor}
	if cursor == nil {
		op.lockQuery = query
	}
	return op
}

// placeRead finds a client's place in the queue of a lock. Normally the node returns the place.
// Otherwise the read computes it from the pages of a scan.
type placeRead struct {
	queue []byte
	query *kvpb.LockQuery
	token uint64
	// next is when the next page is due. busy is set while one is being read.
	next env.Instant
	busy bool
	// cursor is where the next page starts. place has the keys of the pages so far, and is nil
	// before the first page.
	cursor []byte
	place  *kvpb.LockPlace
}

// op returns the operation that reads the next page.
func (p *placeRead) op() Op {
	p.busy = true
	op := queueScan(p.queue, p.cursor, p.query)
	op.Tag = p
	return op
}

// done consumes a page, and returns the place once it is complete.
//
// The pages are not a consistent snapshot, but that is safe: every key ahead of the client's own
// was written earlier, and never reappears once it is gone. The place has the index of the first
// page, so a watch from there misses no change of any page.
func (p *placeRead) done(r *Result) *kvpb.LockPlace {
	p.busy = false
	if r.lockPlace != nil {
		return r.lockPlace
	}
	if p.place == nil {
		p.place = &kvpb.LockPlace{Index: r.Index}
	}
	for i := range r.Pairs {
		if pair := &r.Pairs[i]; InQueue(p.queue, pair.Key) {
			p.add(pair)
		}
	}
	p.cursor = r.Cursor
	if p.cursor != nil {
		return nil
	}
	return p.place
}

// add adds a key of the queue to the place, which keeps only the nearest keys ahead.
func (p *placeRead) add(pair *Pair) {
	place := p.place
	switch {
	case bytes.Equal(pair.Key, p.query.Key):
		place.Version = pair.Version
	case pair.Version < p.token:
		i, _ := slices.BinarySearchFunc(place.Ahead, pair.Version, func(w *kvpb.LockWaiter, v uint64) int { return cmp.Compare(v, w.Version) })
		place.Ahead = slices.Insert(place.Ahead, i, &kvpb.LockWaiter{Key: pair.Key, Version: pair.Version, Lease: kvop.LockLease(pair.Value)})
		if len(place.Ahead) > int(p.query.Limit) {
			place.Ahead, place.More = place.Ahead[:p.query.Limit], true
		}
	}
}

// HolderRead finds the holder of a distributed lock. It takes one operation, unless the node makes
// it scan the queue.
type HolderRead struct {
	queue, cursor []byte
	holder        Pair
}

// NewHolderRead returns a read of the named lock.
func NewHolderRead(name string) *HolderRead { return &HolderRead{queue: QueueOf(name)} }

// Op returns the next operation to submit.
func (h *HolderRead) Op() Op { return queueScan(h.queue, h.cursor, &kvpb.LockQuery{}) }

// Done consumes the result of a successful operation, and reports whether the read is complete.
func (h *HolderRead) Done(r *Result) bool {
	if r.lockPlace != nil {
		first := r.lockPlace.Holder
		h.holder = Pair{Value: first.GetValue(), Version: first.GetVersion()}
		return true
	}
	for _, p := range r.Pairs {
		if InQueue(h.queue, p.Key) && (h.holder.Version == 0 || p.Version < h.holder.Version) {
			h.holder = p
		}
	}
	h.cursor = r.Cursor
	return h.cursor == nil
}

// Holder returns the LockSpec.Value and the fencing token of the holder. The token is 0 if the lock
// is free.
func (h *HolderRead) Holder() (value []byte, token uint64) {
	_, value, _ = bytes.Cut(h.holder.Value, []byte(" "))
	return value, h.holder.Version
}
