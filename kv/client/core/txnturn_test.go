package core

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// readStep starts an attempt at the given time, and returns its read of keyA.
func readStep(t *testing.T, run *TxnRun, at time.Duration) TxnStep {
	t.Helper()
	run.Begin(txnStart.Add(at))
	step, err := run.Read(keyA)
	require.NoError(t, err)
	return step
}

// contendedRun returns a transaction that has read keyA and keyB, and has skipped its commit
// because another transaction had reserved keyB.
func contendedRun(t *testing.T) *TxnRun {
	run := beginAndRead(t, NewTxnRun(TxnSpec{Reserve: true}), keyA)
	_, err := run.Read(keyB)
	require.NoError(t, err)
	done := succeeded(there("old", 1))
	done.Result.contended = true
	run.Completed(txnStart, done)
	run.Tx().Put(keyA, nil, 0)
	require.Equal(t, TxnStep{Action: TxnBackOff, Until: txnStart}, run.Finish(nil))
	return run
}

// CORE-40: the third attempt reserves its keys, and the time grows with what attempts have taken.
func TestTxnRunReservesAfterTwoConflicts(t *testing.T) {
	const ms = time.Millisecond
	run, ids := NewTxnRun(TxnSpec{Reserve: true, WallTime: 77}), map[uint64]bool{}
	for i, hold := range []time.Duration{0, 0, 300 * ms, 600 * ms, time.Second, time.Second} {
		at := time.Duration(i) * 150 * ms
		reservation := readStep(t, run, at).Op.Reservation
		if hold == 0 {
			require.Nil(t, reservation)
		} else {
			require.Equal(t, &Reservation{ID: reservation.ID, Since: 77, Hold: hold}, reservation)
			require.False(t, ids[reservation.ID])
			ids[reservation.ID] = true
		}
		run.Completed(txnStart.Add(at), succeeded(there("old", 1)))
		run.Tx().Put(keyA, nil, 0)
		require.Same(t, reservation, run.Finish(nil).Op.Reservation)
		require.Equal(t, TxnBackOff, run.Completed(txnStart.Add(at), conditionFailed("")).Action)
		_, needed := run.Release()
		require.False(t, needed, "the commit has ended the reservation")
	}
}

// CORE-40: slow links allow a longer reservation, but a slow function does not.
func TestTxnRunReservesLongerOnSlowLinks(t *testing.T) {
	const ms, work = time.Millisecond, time.Minute
	for roundTrip, hold := range map[time.Duration]time.Duration{10 * ms: time.Second, 400 * ms: (8 + 2*2) * 400 * ms} {
		run, at := NewTxnRun(TxnSpec{Reserve: true}), time.Duration(0)
		for range reserveAfter {
			readStep(t, run, at)
			run.Completed(txnStart.Add(at+roundTrip), succeeded(there("old", 1)))
			run.Tx().Put(keyA, nil, 0)
			run.Finish(nil)
			at += work
			run.Completed(txnStart.Add(at), conditionFailed(""))
		}
		require.Equal(t, hold, readStep(t, run, at).Op.Reservation.Hold)
	}
}

// CORE-40: a retry claims all keys of the previous attempt at once. Those that it does not read
// again are no conditions, and must be released.
func TestTxnRunClaimsTheKeysOfTheLastAttempt(t *testing.T) {
	run := contendedRun(t)
	read := readStep(t, run, 0).Op
	require.Equal(t, []Item{{Kind: Get, Key: keyA}, {Kind: Get, Key: keyB}}, read.Items)
	run.Completed(txnStart, succeeded(there("old", 1), there("old", 1)))
	run.Tx().Put(keyA, nil, 0)
	require.Len(t, run.Finish(nil).Op.Items, 1)
	require.Equal(t, TxnDone, run.Completed(txnStart, succeeded()).Action)
	release, needed := run.Release()
	require.True(t, needed)
	require.Equal(t, Op{Kind: MultiGet, Items: read.Items[1:], Reservation: &Reservation{ID: read.Reservation.ID, Release: true}}, release)
}

// Goal: a node that rejects the fields of a reservation does not fail the transaction.
func TestTxnRunGoesOnWithoutARejectedReservation(t *testing.T) {
	run := contendedRun(t)
	require.NotNil(t, readStep(t, run, 0).Op.Reservation)
	refused := &Completion{Outcome: Failed, Err: &Error{Outcome: Failed, Reason: ReasonRefused}}
	run.Completed(txnStart, refused)
	require.Equal(t, TxnBackOff, run.Finish(refused.Err).Action)
	require.Nil(t, readStep(t, run, 0).Op.Reservation)
	run.Completed(txnStart, refused)
	require.Equal(t, TxnDone, run.Finish(nil).Action)
	require.Same(t, refused.Err, run.Result().Err)
}
