package core

import (
	"fmt"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/kvpb"
)

// queueTest plays the cluster for one lock, whose client's key has version 5.
type queueTest struct {
	t   *testing.T
	l   *Lock
	now env.Instant
	// index is the log index of the latest result.
	index uint64
	// watch is the latest watch request.
	watch Op
}

// newQueueTest has a client that has joined the queue on a node that ignores lock queries.
func newQueueTest(t *testing.T) *queueTest { return joinQueue(t, false) }

// joinQueue has a client that has joined the queue. If the versions of a queue are given, the
// response had the client's place in it.
func joinQueue(t *testing.T, try bool, versions ...uint64) *queueTest {
	spec := LockSpec{Name: "job", Layout: Layout{&table{}}, Try: try, Lease: LeaseSpec{ID: testLease, TTL: testTTL}}
	q := &queueTest{t: t, now: 1, index: 10, l: NewLock(spec)}
	join := q.op(Batch)
	require.Equal(t, PutIfAbsent, join.Items[1].Kind)
	r := &Result{Items: []ItemResult{{}, {Version: 5}}}
	if len(versions) > 0 {
		r.lockPlace = q.place(join, versions)
	}
	q.done(join, r)
	return q
}

// key returns the queue key that was written at a version.
func (q *queueTest) key(version uint64) []byte {
	if version == 5 {
		return q.l.key
	}
	return fmt.Append(nil, "lock/{job}/", version)
}

// place answers the query of an operation for a queue with keys of these ascending versions.
func (q *queueTest) place(op Op, versions []uint64) *kvpb.LockPlace {
	place := &kvpb.LockPlace{Index: q.index}
	for _, v := range slices.Backward(versions) {
		switch {
		case v == 5:
			place.Version = v
		case v < 5 && len(place.Ahead) == int(op.lockQuery.Limit):
			place.More = true
		case v < 5:
			place.Ahead = append(place.Ahead, &kvpb.LockWaiter{Key: q.key(v), Version: v, Lease: 1<<63 | v})
		}
	}
	return place
}

// ops returns the next operations. It keeps a watch request in q.watch instead.
func (q *queueTest) ops() []Op {
	return slices.DeleteFunc(q.l.Ops(q.now), func(op Op) bool {
		if op.Kind == Watch {
			q.watch = op
		}
		return op.Kind == Watch
	})
}

// op returns the only next operation, which is of a kind.
func (q *queueTest) op(kind Kind) Op {
	q.t.Helper()
	ops := q.ops()
	require.Len(q.t, ops, 1)
	require.Equal(q.t, kind, ops[0].Kind)
	return ops[0]
}

// await advances the time, renewing the lease, until there is another operation.
func (q *queueTest) await(kind Kind) Op {
	q.t.Helper()
	for range 20 {
		q.now = q.l.Deadline()
		var found []Op
		for _, op := range q.ops() {
			if op.Kind == KeepLease {
				q.done(op, &Result{})
			} else {
				found = append(found, op)
			}
		}
		if len(found) > 0 {
			require.Equal(q.t, []any{1, kind}, []any{len(found), found[0].Kind})
			return found[0]
		}
	}
	q.t.Fatalf("the client sends no %s", kind)
	return Op{}
}

func (q *queueTest) done(op Op, r *Result) { q.l.Done(q.now, op.Tag, r, nil) }

// answer responds to a read of the queue with the client's place.
func (q *queueTest) answer(read Op, versions ...uint64) {
	q.done(read, &Result{lockPlace: q.place(read, versions)})
}

// page returns a page of a scan with keys of these versions.
func (q *queueTest) page(versions ...uint64) *Result {
	r := &Result{Index: q.index}
	for _, v := range versions {
		r.Pairs = append(r.Pairs, Pair{Key: q.key(v), Version: v, Value: fmt.Appendf(nil, "%016x of %d", 1<<63|v, v)})
	}
	return r
}

// changed notifies the watch that the key of a version was deleted or overwritten. Like a node, it
// ends the request when its credit is used up.
func (q *queueTest) changed(version uint64, deleted bool) {
	q.t.Helper()
	require.Empty(q.t, q.ops())
	w, key := q.watch.Watch, q.key(version)
	require.Contains(q.t, w.Keys, key)
	q.index++
	w.Credit -= len(key)
	change := &kvpb.Change{Key: key, Index: q.index, Version: q.index, Erased: deleted}
	q.done(q.watch, &Result{Index: q.index, Watched: &Watched{Changes: []*kvpb.Change{change}, More: w.Credit > 0}})
}

func TestAFreeLockTakesOneRequest(t *testing.T) {
	q := joinQueue(t, false, 5, 8)
	require.True(t, q.l.Held(q.now))
	require.Empty(t, q.l.Ops(q.now), "a lock that is held briefly costs no further requests")
	require.EqualValues(t, 5, q.l.Token())
	require.Equal(t, Item{Kind: RequireVersion, Key: q.l.key, ExpectVersion: 5}, q.l.Guard())
}

// CORE-24: a client that knows all keys ahead of it holds the lock when they are gone, in any
// order, and needs no read for that.
func TestAHandOverTakesOneEvent(t *testing.T) {
	for _, order := range [][]uint64{{2, 3, 4}, {4, 3, 2}, {3, 2, 4}} {
		q := joinQueue(t, false, 2, 3, 4, 5)
		for _, version := range order {
			require.True(t, q.l.Blocked())
			require.False(t, q.l.Held(q.now))
			q.changed(version, true)
		}
		require.True(t, q.l.Held(q.now))
		require.EqualValues(t, 10, q.watch.Watch.After, "one watch from the index of the place")
		require.Zero(t, q.watch.Watch.Credit, "the watch has ended on the node")
		require.Empty(t, q.l.Ops(q.now))
	}
}

// CORE-24: a client that knows only some keys ahead reads again when the first of them leaves. The
// watch may overtake that read.
func TestLongQueuesAreReadBeforeTheHandOver(t *testing.T) {
	q := joinQueue(t, false, 1, 2, 3, 4, 5)
	q.changed(2, true)
	read := q.op(Scan)
	q.changed(3, true)
	q.answer(read, 3, 4, 5)
	q.changed(4, true)
	require.True(t, q.l.Held(q.now))
	require.EqualValues(t, 10, q.watch.Watch.After, "the first watch has continued")
}

// CORE-24: here all the clients that a waiter knows give up, but the holder stays.
func TestWaitersFindKeysBeyondThoseThatTheyKnow(t *testing.T) {
	q := joinQueue(t, false, 1, 2, 3, 4, 5)
	q.changed(4, true)
	read := q.op(Scan)
	q.changed(3, true)
	q.changed(2, true)
	require.False(t, q.l.Held(q.now))
	q.answer(read, 1, 5)
	require.False(t, q.l.Held(q.now))
	q.changed(1, true)
	require.True(t, q.l.Held(q.now))
}

// If the node ignores the query, the client scans the queue, and watches from the first page on.
func TestQueuesAreScannedOnOlderNodes(t *testing.T) {
	q := newQueueTest(t)
	first := q.page(3, 8, 1)
	first.Cursor = []byte("next")
	q.done(q.op(Scan), first)
	second := q.op(Scan)
	require.Nil(t, second.lockQuery)
	q.index++
	q.done(second, q.page(4, 5, 2))
	require.Empty(t, q.ops())
	require.Equal(t, [][]byte{q.key(5), q.key(4), q.key(3), q.key(2)}, q.watch.Watch.Keys)
	require.EqualValues(t, 10, q.watch.Watch.After)
	q.changed(2, true)
	q.done(q.op(Scan), q.page(5, 8))
	require.True(t, q.l.Held(q.now))
}

// A client whose own key is gone does not get the lock, even if no other client is ahead.
func TestClientsWithoutAQueueKeyGetNoLock(t *testing.T) {
	scanned := newQueueTest(t)
	scanned.done(scanned.op(Scan), scanned.page(8))
	for _, q := range []*queueTest{scanned, joinQueue(t, false, 8)} {
		require.True(t, q.l.Ended(q.now))
		require.ErrorIs(t, q.l.Err(), ErrLockKeyLost)
		require.ErrorIs(t, q.l.Err(), ErrLeaseLost, "released programs join the queue again after this error")
	}
}

// CORE-24: only keys without a lease are removed. Here the previous client's lease first exists,
// and then does not.
func TestOnlyAbandonedQueueKeysAreRemoved(t *testing.T) {
	q := joinQueue(t, false, 3, 5)
	require.Empty(t, q.ops())
	for _, missing := range []bool{false, true} {
		start := q.now
		probe := q.await(Batch)
		require.Equal(t, lockProbeTTLs*testTTL, q.now.Sub(start))
		require.Equal(t, uint64(1<<63|3), probe.Items[0].Lease)
		q.done(probe, &Result{ConditionFailed: missing})
	}
	remove := q.op(Batch)
	require.Equal(t, []Item{{Kind: RequireVersion, Key: q.key(3), ExpectVersion: 3}, {Kind: Delete, Key: q.key(3)}}, remove.Items)
	q.done(remove, &Result{})
	q.changed(3, true)
	require.True(t, q.l.Held(q.now))
}

// CORE-24: the missing lease of a client that has just left says nothing about the next key ahead.
func TestALateProbeRemovesNoOtherKey(t *testing.T) {
	q := joinQueue(t, false, 2, 3, 5)
	require.Empty(t, q.ops())
	probe := q.await(Batch)
	q.changed(3, true)
	q.done(probe, &Result{ConditionFailed: true})
	require.Equal(t, Item{Kind: Put, Key: []byte("lock/{job}/probe"), Lease: 1<<63 | 2}, q.await(Batch).Items[0])
}

// In a restored cluster, only the first key without a lease costs a wait: once it is removed, the
// client checks the lease of the next key at once.
func TestQueueKeysOfARestoredClusterAreRemovedTogether(t *testing.T) {
	q := joinQueue(t, false, 2, 3, 5)
	require.Empty(t, q.ops())
	q.done(q.await(Batch), &Result{ConditionFailed: true})
	q.done(q.op(Batch), &Result{})
	q.changed(3, true)
	require.Equal(t, uint64(1<<63|2), q.op(Batch).Items[0].Lease)
}

// A temporary failure does not end the wait, but a permanent one does.
func TestWaitsSurviveTemporaryFailures(t *testing.T) {
	q := newQueueTest(t)
	q.l.Done(q.now, q.op(Scan).Tag, nil, &Error{Outcome: Failed, Reason: ReasonOverloaded})
	require.Empty(t, q.l.Ops(q.now))
	read := q.await(Scan)
	require.False(t, q.l.Ended(q.now))
	closed := &Error{Outcome: Failed, Reason: ReasonClosed}
	q.l.Done(q.now, read.Tag, nil, closed)
	require.True(t, q.l.Ended(q.now))
	require.Equal(t, closed, q.l.Err())
}

func TestTheHolderIsReadWithOrWithoutAScan(t *testing.T) {
	q := newQueueTest(t)
	first := q.page(4, 2)
	first.Cursor = []byte("next")
	first.Pairs = append(first.Pairs, Pair{Key: append(QueueOf("job}/b"), '1'), Version: 1})
	for name, results := range map[string][]*Result{
		"scan":  {first, q.page(3)},
		"query": {{lockPlace: &kvpb.LockPlace{Holder: &kvpb.Pair{Value: first.Pairs[1].Value, Version: 2}}}},
	} {
		read := NewHolderRead("job")
		for i, r := range results {
			require.Equal(t, i == 0, read.Op().lockQuery != nil, name)
			require.Equal(t, i == len(results)-1, read.Done(r), name)
		}
		value, token := read.Holder()
		require.Equal(t, []any{"of 2", uint64(2)}, []any{string(value), token}, name)
	}
}

// A client that leaves removes its key, unless it has not yet tried to write it.
func TestLeavingRemovesTheQueueKey(t *testing.T) {
	l := NewLock(LockSpec{Name: "job", Layout: Layout{&table{}}, Lease: LeaseSpec{ID: testLease, TTL: testTTL}})
	_, needed := l.Leave()
	require.False(t, needed)
	q := newQueueTest(t)
	op, needed := q.l.Leave()
	require.True(t, needed)
	require.Equal(t, []Kind{Delete, EndLease}, []Kind{op.Items[0].Kind, op.Items[1].Kind})
	require.True(t, q.l.Ended(q.now))
	require.NoError(t, q.l.Err())
	require.Empty(t, q.l.Ops(q.now))
}

// All keys of a queue are in the queue's partition. They need a suffix for that only if the cluster
// has no key tags.
func TestQueueKeysShareAPartition(t *testing.T) {
	for _, tags := range []bool{false, true} {
		layout := Layout{&table{partitions: 16, seed: 3, tags: tags}}
		queue, endings := QueueOf("job"), 0
		for i := range 50 {
			key := fmt.Appendf(nil, "lock/{job}/%d", i)
			near := layout.Near(key, queue)
			require.Equal(t, layout.table.partitionOf(queue), layout.table.partitionOf(near))
			if string(near) != string(key) {
				endings++
			}
		}
		require.Equal(t, tags, endings == 0)
	}
}

// The wait of a watch is also how long a silent node holds it up, so it grows only with time.
func TestProgressDoesNotLengthenTheWaitOfALocksWatch(t *testing.T) {
	q := joinQueue(t, false, 4, 5)
	q.now = q.l.Deadline()
	q.ops()
	require.Equal(t, lockFirstWait, q.watch.Watch.Wait)
	for _, continues := range []bool{true, true, true, true, false} {
		q.index++
		q.done(q.watch, &Result{Index: q.index, Watched: &Watched{More: continues}})
	}
	q.ops()
	require.Equal(t, 2*lockFirstWait, q.watch.Watch.Wait)
}
