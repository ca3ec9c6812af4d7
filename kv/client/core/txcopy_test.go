package core

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// conflictedReader returns a transaction whose attempt has read keyA and keyB, took the given time,
// and failed its validation.
func conflictedReader(t *testing.T, run *TxnRun, took time.Duration) *TxnRun {
	beginAndRead(t, run, keyA, keyB)
	require.Equal(t, TxnValidate, run.Finish(nil).Action)
	require.Equal(t, TxnBackOff, run.Completed(txnStart.Add(took), succeeded(there("new", 2), there("old", 1))).Action)
	return run
}

// onCopy begins an attempt that runs on a copy with version 5 of keyA, and without keyB.
func onCopy(t *testing.T, took time.Duration) *TxnRun {
	run := conflictedReader(t, NewTxnRun(TxnSpec{Reserve: true, Copy: true}), took)
	run.Begin(txnStart)
	require.Equal(t, &ReadSet{Keys: [][]byte{keyA, keyB}}, run.ToCopy())
	require.Nil(t, run.ToCopy())
	var copied Tx
	copied.Read(keyA, there("copied", 5))
	copied.Read(keyB, &ItemResult{})
	run.UseCopy(&copied)
	step, err := run.Read(keyA, keyB)
	require.NoError(t, err)
	require.Equal(t, TxnResume, step.Action)
	value, _, _ := run.Tx().Get(keyA)
	require.Equal(t, "copied", string(value))
	return run
}

// CORE-41: only an attempt that depends on nothing but its copy ends without a check.
func TestTxnRunRetriesAReaderOnACopy(t *testing.T) {
	run := onCopy(t, time.Hour)
	require.Equal(t, TxnDone, run.Finish(nil).Action)
	require.Equal(t, OK, run.Result().Outcome)

	run = onCopy(t, 0)
	run.Tx().Put(keyC, nil, 0)
	require.Equal(t, []Item{{Kind: RequireVersion, Key: keyA, ExpectVersion: 5}, {Kind: RequireAbsent, Key: keyB}}, run.Finish(nil).Op.Items[:2])

	run = onCopy(t, 0)
	require.NoError(t, run.Tx().Require(Item{Kind: RequireAbsent, Key: keyC}))
	require.Len(t, run.Finish(nil).Op.Items, 3)

	run = onCopy(t, 0)
	require.Equal(t, TxnRead, run.ReadTTL(keyA).Action, "the copy has no TTLs")
	run.Completed(txnStart, succeeded(there("copied", 5)))
	require.Equal(t, TxnValidate, run.Finish(nil).Action)
}

// CORE-41: after a copy that lacked a key, the next attempt reserves its keys instead.
func TestTxnRunReservesIfACopyDoesNotSuffice(t *testing.T) {
	run := onCopy(t, 0)
	step, _ := run.Read(keyC)
	require.Nil(t, step.Op.Reservation)
	run.Completed(txnStart, succeeded(there("old", 1)))
	require.Len(t, run.Finish(nil).Op.Items, 3)
	require.Equal(t, TxnBackOff, run.Completed(txnStart, succeeded(there("new", 6), &ItemResult{}, there("old", 1))).Action)
	require.True(t, readStep(t, run, 0).Op.Reservation.Shared)
	require.Nil(t, run.turn.toCopy)
}

// CORE-40: a reader asks for twice the time that it took, however often it conflicts, but on
// fast links for no more than a second.
func TestAReaderReservesOnlyWhatItNeeds(t *testing.T) {
	for took, hold := range map[time.Duration]time.Duration{0: minHold, 300 * time.Millisecond: 600 * time.Millisecond, 2 * time.Second: maxHold} {
		run := NewTxnRun(TxnSpec{Reserve: true})
		conflictedReader(t, conflictedReader(t, run, took), took)
		for range 3 {
			run.Begin(txnStart)
			step, _ := run.Read(keyA, keyB)
			r := step.Op.Reservation
			require.Equal(t, &Reservation{ID: r.ID, Hold: hold, Shared: true}, r)
			run.Completed(txnStart, succeeded(there("old", 1), there("old", 1)))
			run.Finish(nil)
			run.Completed(txnStart.Add(took), succeeded(there("new", 2), there("old", 1)))
		}
	}
}
