package core

import (
	"bytes"
	"slices"
	"time"

	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/kvpb"
)

// lockFirstWait and lockMaxWait bound WatchOp.Wait. The wait grows with the age of the watch,
// because a request to a node that was cut off is retried only after that time.
const lockFirstWait, lockMaxWait = time.Second, 30 * time.Second

// lockWatch keeps a client's place in the queue of a lock up to date. It follows the client's own
// key and the keys just ahead of it, from the log index at which they were read.
type lockWatch struct {
	partition int
	// keys are the client's own key, and then the keys that were ahead when the watch began.
	keys [][]byte
	// ahead are those of the keys that still block the client, the nearest first. more is set if
	// there may be others ahead of them, and moved if one of ahead has left since that was read.
	ahead       []*kvpb.LockWaiter
	more, moved bool
	// after is the index up to which all changes were seen. It is 0 once the watch is broken.
	after uint64
	wait  time.Duration
	// next is when the next request is due. busy is set while one is in progress.
	next env.Instant
	busy bool
}

// newLockWatch returns a watch that starts from a place. Its first request is due at next.
func newLockWatch(partition int, own []byte, place *kvpb.LockPlace, next env.Instant) *lockWatch {
	w := &lockWatch{partition: partition, ahead: place.Ahead, more: place.More, after: place.Index, wait: lockFirstWait, next: next}
	w.keys = append(make([][]byte, 0, 1+len(place.Ahead)), own)
	for _, other := range place.Ahead {
		w.keys = append(w.keys, other.Key)
	}
	return w
}

// first reports whether no key is ahead of the client.
func (w *lockWatch) first() bool { return len(w.ahead) == 0 && !w.more }

// needsRead reports whether a waiter should read its place again. A queue moves from its front, so
// when the farthest known key leaves, the keys beyond it have usually left too. Confirming that at
// once keeps the read out of the hand-over, which is still a few holders away.
func (w *lockWatch) needsRead() bool {
	return w.after == 0 || w.more && (w.moved || len(w.ahead) == 0)
}

// deadline returns when the next request is due.
func (w *lockWatch) deadline() env.Instant {
	if w.busy || w.after == 0 {
		return env.Never
	}
	return w.next
}

// op returns the next request. Its credit runs out with the deletion of the last key ahead, so the
// request does not stay on the node after a hand-over.
func (w *lockWatch) op() Op {
	w.busy = true
	op := &WatchOp{Partition: w.partition, Keys: w.keys, After: w.after, Wait: w.wait}
	for _, other := range w.ahead {
		op.Credit += len(other.Key)
	}
	return Op{Kind: Watch, Watch: op, Tag: w}
}

// update consumes a result of the watch. It returns ErrLockKeyLost if the client's own key was
// deleted or overwritten.
func (w *lockWatch) update(r *Result) error {
	w.busy = r.Watched.More
	if r.Watched.HistoryGone {
		w.after = 0
		return nil
	}
	w.after = r.Index
	// A request that continues has only reported progress, which a busy partition does at any rate.
	if len(r.Watched.Changes) == 0 && !r.Watched.More {
		w.wait = min(2*w.wait, lockMaxWait)
	}
	for _, c := range r.Watched.Changes {
		switch i := indexOfWaiter(w.ahead, c.Key); {
		case bytes.Equal(c.Key, w.keys[0]):
			return ErrLockKeyLost
		case i == 0 && !c.Erased:
			// Overwriting a key moves it to the end of the queue, but its owner may still be
			// working. The next client waits until the owner removes the key, or the owner's lease
			// ends.
			w.ahead[0].Version = c.Version
		case i >= 0:
			w.ahead, w.moved = slices.Delete(w.ahead, i, i+1), true
		}
	}
	return nil
}

// adopt takes over a newer place, and reports whether it could. It cannot if the watch is broken,
// or does not follow all keys of the place. The watch may have seen changes after the place was
// read, so only the keys that both have are still ahead.
func (w *lockWatch) adopt(place *kvpb.LockPlace) bool {
	for _, other := range place.Ahead {
		if !slices.ContainsFunc(w.keys, func(key []byte) bool { return bytes.Equal(key, other.Key) }) {
			return false
		}
	}
	if w.after == 0 {
		return false
	}
	w.ahead = slices.DeleteFunc(w.ahead, func(other *kvpb.LockWaiter) bool { return indexOfWaiter(place.Ahead, other.Key) < 0 })
	w.more, w.moved = place.More, false
	return true
}

func indexOfWaiter(waiters []*kvpb.LockWaiter, key []byte) int {
	return slices.IndexFunc(waiters, func(w *kvpb.LockWaiter) bool { return bytes.Equal(w.Key, key) })
}
