package core

import (
	"testing"

	"github.com/stretchr/testify/require"
)

var ownKey = ItemResult{Found: true, Version: 5}

// newHolderTest returns a client that holds the lock, has read its key once, and watches it.
func newHolderTest(t *testing.T) *queueTest {
	q := joinQueue(t, false, 5)
	q.done(q.await(Get), &Result{ItemResult: ownKey})
	require.True(t, q.l.Held(q.now))
	require.EqualValues(t, 10, q.watch.Watch.After, "the watch covers the time since the lock was acquired")
	return q
}

// CORE-24: a holder loses the lock with its key, also if its watch never responds or has lost its
// history.
func TestHoldersNoticeThatTheirKeyIsGone(t *testing.T) {
	for name, state := range map[string]ItemResult{"deleted": {}, "overwritten": {Found: true, Version: 9}} {
		for when, notice := range map[string]func(*queueTest){
			"during the watch":    func(q *queueTest) { q.changed(5, !state.Found) },
			"with a silent watch": func(q *queueTest) { q.done(q.await(Get), &Result{ItemResult: state}) },
			"after a reset": func(q *queueTest) {
				q.done(q.watch, &Result{Watched: &Watched{HistoryGone: true}})
				q.done(q.op(Get), &Result{ItemResult: ownKey, Index: 20})
				q.changed(5, !state.Found)
				require.EqualValues(q.t, 20, q.watch.Watch.After)
			},
		} {
			t.Run(name+" "+when, func(t *testing.T) {
				q := newHolderTest(t)
				notice(q)
				require.False(t, q.l.Held(q.now))
				require.ErrorIs(t, q.l.Err(), ErrLockKeyLost)
			})
		}
	}
}

func TestFailedChecksDoNotEndALock(t *testing.T) {
	q := newHolderTest(t)
	q.l.Done(q.now, q.watch.Tag, nil, &Error{Outcome: Failed, Reason: ReasonRefused})
	q.l.Done(q.now, q.await(Get).Tag, nil, &Error{Outcome: Failed, Reason: ReasonRefused})
	check := q.await(Get)
	require.True(t, q.l.Held(q.now))
	q.l.Done(q.now, check.Tag, nil, &Error{Outcome: Failed, Reason: ReasonWrongCluster})
	require.False(t, q.l.Held(q.now), "the cluster that replaced the client's may have another holder")
}

func TestWaitersNoticeThatTheirKeyIsGone(t *testing.T) {
	for _, deleted := range []bool{false, true} {
		q := joinQueue(t, false, 3, 5)
		q.changed(5, deleted)
		require.True(t, q.l.Ended(q.now))
		require.True(t, CanRequeue(q.l.Err()))
	}
}

// A waiter whose watch has failed, or has lost its history, reads its place and watches from there.
func TestBrokenWatchesOfWaitersStartAgain(t *testing.T) {
	for _, fails := range []bool{false, true} {
		q := joinQueue(t, false, 2, 3, 5)
		require.Empty(t, q.ops())
		if fails {
			q.l.Done(q.now, q.watch.Tag, nil, &Error{Outcome: Failed, Reason: ReasonOverloaded})
		} else {
			q.done(q.watch, &Result{Watched: &Watched{HistoryGone: true}})
		}
		q.index = 20
		q.answer(q.await(Scan), 3, 5)
		q.changed(3, true)
		require.EqualValues(t, 20, q.watch.Watch.After)
		require.True(t, q.l.Held(q.now))
	}
}

// The owner of an overwritten key may still be working, so the next client waits for its release.
func TestOverwrittenKeysKeepBlockingTheNextWaiter(t *testing.T) {
	q := joinQueue(t, false, 3, 5)
	q.changed(3, false)
	require.True(t, q.l.Blocked())
	require.EqualValues(t, 11, q.l.previous.Version, "the version that a removal must require")
	q.changed(3, true)
	require.True(t, q.l.Held(q.now))
}

func TestTryingALockFailsOnlyForALiveClient(t *testing.T) {
	q := joinQueue(t, true, 2, 3, 5)
	q.done(q.op(Batch), &Result{ConditionFailed: true}) // the lease of 3 does not exist
	remove := q.op(Batch)
	require.Equal(t, Item{Kind: Delete, Key: q.key(3)}, remove.Items[1])
	q.done(remove, &Result{})
	q.answer(q.op(Scan), 2, 5)
	q.done(q.op(Batch), &Result{})
	require.ErrorIs(t, q.l.Err(), ErrLocked)
	require.False(t, CanRequeue(q.l.Err()))
	require.Nil(t, q.watch.Watch)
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
		require.Equal(t, reason == ReasonInvalid, CanRequeue(&Error{Outcome: Unknown, Reason: reason}), reason)
	}
}
