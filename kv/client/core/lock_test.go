package core

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/kvpb"
)

// queueTest plays the cluster for one lock.
type queueTest struct {
	t   *testing.T
	l   *Lock
	now env.Instant
}

// newQueueTest has a client whose queue key has version 5.
func newQueueTest(t *testing.T) *queueTest { return joinQueue(t, false) }

func joinQueue(t *testing.T, try bool) *queueTest {
	layout := Layout{&table{}}
	q := &queueTest{t: t, now: 1, l: NewLock(LockSpec{Name: "job", Layout: layout, Try: try, Lease: LeaseSpec{ID: testLease, TTL: testTTL}})}
	join := q.op(Batch)
	require.Equal(t, PutIfAbsent, join.Items[1].Kind)
	q.done(join, &Result{Items: []ItemResult{{}, {Version: 5}}})
	return q
}

// key returns the queue key that was written at a version.
func (q *queueTest) key(version uint64) []byte {
	if version == 5 {
		return q.l.key
	}
	return fmt.Append(nil, "lock/{job}/", version)
}

// op returns the next operation, which is of a kind.
func (q *queueTest) op(kind Kind) Op {
	q.t.Helper()
	ops := q.l.Ops(q.now)
	require.Len(q.t, ops, 1)
	require.Equal(q.t, kind, ops[0].Kind)
	return ops[0]
}

func (q *queueTest) done(op Op, r *Result) { q.l.Done(q.now, op.Tag, r, nil) }

// queue responds to a read of the queue with keys of these versions.
func (q *queueTest) queue(versions ...uint64) {
	q.t.Helper()
	r := &Result{}
	for _, v := range versions {
		r.Pairs = append(r.Pairs, Pair{Key: q.key(v), Version: v, Value: fmt.Appendf(nil, "%016x ", 1<<63|v)})
	}
	q.done(q.op(Scan), r)
}

// watch responds to the watcher's operations until it has the state of a queue key.
func (q *queueTest) watch(version uint64) {
	q.t.Helper()
	q.done(q.op(Watch), &Result{Watched: &Watched{Layout: q.l.spec.Layout}})
	q.done(q.op(Watch), &Result{Watched: &Watched{}, Index: 10})
	read := q.op(Batch)
	require.Equal(q.t, []Item{{Kind: Get, Key: q.key(version)}, {Kind: Get, Key: q.l.key}}, read.Items)
	q.done(read, &Result{Index: 10, Items: []ItemResult{{Found: true, Version: version}, {Found: true, Version: 5}}})
}

// deleted notifies the watcher that a queue key is gone.
func (q *queueTest) deleted(version uint64) {
	q.t.Helper()
	q.changed(q.key(version), 11, true)
}

// changed notifies the watcher that a key was overwritten or deleted.
func (q *queueTest) changed(key []byte, index uint64, deleted bool) {
	q.t.Helper()
	change := &kvpb.Change{Key: key, Index: index, Version: index, Erased: deleted}
	q.done(q.op(Watch), &Result{Index: index, Watched: &Watched{Changes: []*kvpb.Change{change}}})
}

// CORE-24: a client waits for the key just ahead of its own, and rereads the queue when that key is
// gone. Here the middle one of three clients leaves.
func TestLocksAreReadAgainBeforeTheyAreHeld(t *testing.T) {
	q := newQueueTest(t)
	q.queue(2, 3, 5, 8)
	q.watch(3)
	require.False(t, q.l.Held(q.now))
	q.deleted(3)
	require.False(t, q.l.Held(q.now))
	q.queue(2, 5)
	q.watch(2)
	q.deleted(2)
	q.queue(5, 8)
	require.True(t, q.l.Held(q.now))
	require.EqualValues(t, 5, q.l.Token())
	require.Equal(t, Item{Kind: RequireVersion, Key: q.l.key, ExpectVersion: 5}, q.l.Guard())
}

// A client whose own key is gone does not get the lock, even if no other client is ahead.
func TestClientsWithoutAQueueKeyGetNoLock(t *testing.T) {
	q := newQueueTest(t)
	q.queue(8)
	require.True(t, q.l.Ended(q.now))
	require.ErrorIs(t, q.l.Err(), ErrLockKeyLost)
}

// CORE-24: only keys without a lease are removed. Here the previous client's lease first exists,
// and then does not.
func TestOnlyAbandonedQueueKeysAreRemoved(t *testing.T) {
	q := newQueueTest(t)
	q.queue(3, 5)
	q.watch(3)
	changes := q.op(Watch) // stays open
	renew := func() {
		for _, op := range q.l.Ops(q.now) {
			require.Equal(t, KeepLease, op.Kind)
			q.done(op, &Result{})
		}
	}
	check := func() Op {
		for end := q.now.Add(lockProbeTTLs * testTTL); q.now < end; q.now += second {
			renew()
		}
		for _, op := range q.l.Ops(q.now) {
			if op.Kind == Batch {
				require.Equal(t, uint64(1<<63|3), op.Items[0].Lease)
				return op
			}
			q.done(op, &Result{})
		}
		t.Fatal("the client does not ask for the lease")
		return Op{}
	}
	q.done(check(), &Result{})
	renew()
	q.done(check(), &Result{ConditionFailed: true})
	remove := q.op(Batch)
	require.Equal(t, []Item{{Kind: RequireVersion, Key: q.key(3), ExpectVersion: 3}, {Kind: Delete, Key: q.key(3)}}, remove.Items)
	q.done(remove, &Result{})
	q.done(changes, &Result{Index: 11, Watched: &Watched{Changes: []*kvpb.Change{{Key: q.key(3), Index: 11, Version: 11, Erased: true}}}})
	q.queue(5)
	require.True(t, q.l.Held(q.now))
}

// In a restored cluster, only the first key without a lease costs a wait: once it is removed, the
// client checks the lease of the next key at once.
func TestQueueKeysOfARestoredClusterAreRemovedTogether(t *testing.T) {
	q := newQueueTest(t)
	q.queue(2, 3, 5)
	q.watch(3)
	q.l.next = q.now // as if it had waited
	ops := q.l.Ops(q.now)
	q.done(ops[0], &Result{ConditionFailed: true})
	q.done(q.op(Batch), &Result{})
	gone := &kvpb.Change{Key: q.key(3), Index: 11, Version: 11, Erased: true}
	q.done(ops[1], &Result{Index: 11, Watched: &Watched{Changes: []*kvpb.Change{gone}}})
	q.queue(2, 5)
	require.Equal(t, uint64(1<<63|2), q.l.Ops(q.now)[0].Items[0].Lease)
}

// A temporary failure does not end the wait, but a permanent one does.
func TestWaitsSurviveTemporaryFailures(t *testing.T) {
	q := newQueueTest(t)
	q.l.Done(q.now, q.op(Scan).Tag, nil, &Error{Outcome: Failed, Reason: ReasonOverloaded})
	require.Empty(t, q.l.Ops(q.now))
	q.now = q.l.Deadline()
	read := q.op(Scan)
	require.False(t, q.l.Ended(q.now))
	closed := &Error{Outcome: Failed, Reason: ReasonClosed}
	q.l.Done(q.now, read.Tag, nil, closed)
	require.True(t, q.l.Ended(q.now))
	require.Equal(t, closed, q.l.Err())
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
