package core

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// newHolderTest returns a client that holds the lock and has read its key once, and the first
// operation of its watch.
func newHolderTest(t *testing.T) (*queueTest, Op) {
	q := newQueueTest(t)
	q.queue(5)
	require.Empty(t, q.l.Ops(q.now), "a lock that is held briefly costs no further requests")
	q.now = q.l.Deadline()
	ops := q.l.Ops(q.now)
	require.Len(t, ops, 2)
	q.done(ops[0], &Result{ItemResult: ItemResult{Found: true, Version: 5}})
	require.True(t, q.l.Held(q.now))
	return q, ops[1]
}

// watchOwnKey serves the holder's watch up to the initial state of its key.
func (q *queueTest) watchOwnKey(first Op, state ItemResult) {
	q.t.Helper()
	q.done(first, &Result{Watched: &Watched{Layout: q.l.spec.Layout}})
	q.done(q.op(Watch), &Result{Watched: &Watched{}, Index: 10})
	q.done(q.op(Batch), &Result{Index: 10, Items: []ItemResult{state}})
}

// nextCheck advances the time, renewing the lease, until the holder reads its key.
func (q *queueTest) nextCheck() Op {
	q.t.Helper()
	for range 3 {
		q.now = q.l.Deadline()
		for _, op := range q.l.Ops(q.now) {
			if op.Kind == Get {
				return op
			}
			q.done(op, &Result{})
		}
	}
	q.t.Fatal("the holder does not read its key")
	return Op{}
}

// CORE-24: a holder loses the lock with its key, before or after its watch has started, and also if
// the watch never responds.
func TestHoldersNoticeThatTheirKeyIsGone(t *testing.T) {
	for name, state := range map[string]ItemResult{"deleted": {}, "overwritten": {Found: true, Version: 9}} {
		for when, notice := range map[string]func(*queueTest, Op){
			"before the watch": func(q *queueTest, watch Op) { q.watchOwnKey(watch, state) },
			"during the watch": func(q *queueTest, watch Op) {
				q.watchOwnKey(watch, ItemResult{Found: true, Version: 5})
				require.True(q.t, q.l.Held(q.now))
				q.changed(q.l.key, 11, !state.Found)
			},
			"with a silent watch": func(q *queueTest, _ Op) { q.done(q.nextCheck(), &Result{ItemResult: state}) },
		} {
			t.Run(name+" "+when, func(t *testing.T) {
				q, watch := newHolderTest(t)
				notice(q, watch)
				require.False(t, q.l.Held(q.now))
				require.ErrorIs(t, q.l.Err(), ErrLockKeyLost)
			})
		}
	}
}

func TestFailedChecksDoNotEndALock(t *testing.T) {
	q, watch := newHolderTest(t)
	q.l.Done(q.now, watch.Tag, nil, &Error{Outcome: Failed, Reason: ReasonRefused})
	check := q.nextCheck()
	require.True(t, q.l.Held(q.now))
	q.l.Done(q.now, check.Tag, nil, &Error{Outcome: Failed, Reason: ReasonWrongCluster})
	require.False(t, q.l.Held(q.now), "the cluster that replaced the client's may have another holder")
}

func TestWaitersNoticeThatTheirKeyIsGone(t *testing.T) {
	for _, deleted := range []bool{false, true} {
		q := newQueueTest(t)
		q.queue(3, 5)
		q.watch(3)
		q.changed(q.l.key, 11, deleted)
		require.True(t, q.l.Ended(q.now))
		require.True(t, CanRequeue(q.l.Err()))
	}
}

// The owner of an overwritten key may still be working, so the next client waits for its release.
func TestOverwrittenKeysKeepBlockingTheNextWaiter(t *testing.T) {
	q := newQueueTest(t)
	q.queue(3, 5)
	q.watch(3)
	q.changed(q.key(3), 11, false)
	require.True(t, q.l.Blocked())
	require.EqualValues(t, 11, q.l.previous.Version, "the version that a removal must require")
	q.changed(q.key(3), 12, true)
	q.queue(5)
	require.True(t, q.l.Held(q.now))
}

func TestTryingALockFailsOnlyForALiveClient(t *testing.T) {
	q := joinQueue(t, true)
	q.queue(2, 3, 5)
	q.done(q.op(Batch), &Result{ConditionFailed: true}) // the lease of 3 does not exist
	remove := q.op(Batch)
	require.Equal(t, Item{Kind: Delete, Key: q.key(3)}, remove.Items[1])
	q.done(remove, &Result{})
	q.queue(2, 5)
	q.done(q.op(Batch), &Result{})
	require.ErrorIs(t, q.l.Err(), ErrLocked)
	require.False(t, CanRequeue(q.l.Err()))
}

func TestLocksWithNestedNamesAreIndependent(t *testing.T) {
	q := newQueueTest(t)
	nested := append(QueueOf("job}/b"), "8000000000000002"...)
	require.True(t, InQueue(QueueOf("job}/b"), nested))
	q.done(q.op(Scan), &Result{Pairs: []Pair{{Key: q.l.key, Version: 5}, {Key: nested, Version: 2}}})
	require.True(t, q.l.Held(q.now))
}

func TestWaitersRequeueUnlessTheFailureIsPermanent(t *testing.T) {
	require.True(t, CanRequeue(ErrLeaseLost))
	require.True(t, CanRequeue(&Error{Outcome: Unknown, Reason: ReasonDeadline}))
	for _, reason := range []Reason{ReasonInvalid, ReasonClosed, ReasonWrongCluster, ReasonRefused} {
		require.False(t, CanRequeue(&Error{Outcome: Failed, Reason: reason}), reason)
	}
}
