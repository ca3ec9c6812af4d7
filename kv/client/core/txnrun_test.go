package core

import (
	"errors"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/kv/env"
)

const txnStart = env.Instant(time.Hour)

var (
	keyA, keyB, keyC = []byte("a"), []byte("b"), []byte("c")
	errOfFunction    = errors.New("insufficient funds")
)

func succeeded(results ...*ItemResult) *Completion {
	done := &Completion{Outcome: OK}
	for _, r := range results {
		done.Result.Items = append(done.Result.Items, *r)
	}
	if len(results) > 0 {
		done.Result.ItemResult = *results[0]
	}
	return done
}

func conditionFailed(message string) *Completion {
	return &Completion{Outcome: OK, Result: Result{ConditionFailed: true, Message: message}}
}

func timedOut(outcome Outcome) *Completion {
	return &Completion{Outcome: outcome, Err: &Error{Outcome: outcome, Reason: ReasonDeadline}}
}

// beginAndRead starts an attempt that reads version 1 of each key.
func beginAndRead(t *testing.T, run *TxnRun, keys ...[]byte) *TxnRun {
	t.Helper()
	require.Equal(t, TxnExecute, run.Begin(txnStart).Action)
	for _, key := range keys {
		step, err := run.Read(key)
		require.NoError(t, err)
		require.Equal(t, TxnRead, step.Action)
		require.Equal(t, TxnResume, run.Completed(txnStart, succeeded(there("old", 1))).Action)
	}
	return run
}

// CORE-27: each way in which an attempt can end. The attempt reads version 1 of its keys.
func TestTxnRunDecidesAfterEachAttempt(t *testing.T) {
	same, newer := there("old", 1), there("new", 2)
	one, two := [][]byte{keyA}, [][]byte{keyA, keyB}
	guard := Item{Kind: RequireAbsent, Key: keyC}
	const commit, validate, retry, done = TxnCommit, TxnValidate, TxnBackOff, TxnDone
	type results = []*Completion
	type steps = []TxnAction
	for _, c := range []struct {
		name             string
		reads            [][]byte
		writes, requires bool
		funcErr          error
		results          results
		steps            steps
		want             TxnResult
	}{
		{name: "empty", steps: steps{done}, want: TxnResult{Outcome: OK}},
		{name: "one read needs no validation", reads: one, steps: steps{done}, want: TxnResult{Outcome: OK}},
		{name: "consistent reads", reads: two, results: results{succeeded(same, same)}, steps: steps{validate, done}, want: TxnResult{Outcome: OK}},
		{name: "inconsistent reads", reads: two, results: results{succeeded(newer, same)}, steps: steps{validate, retry}},
		{name: "validation fails", reads: two, results: results{timedOut(Failed)}, steps: steps{validate, done}, want: TxnResult{Outcome: Failed, Err: timedOut(Failed).Err}},
		{name: "commit", reads: two, writes: true, results: results{succeeded()}, steps: steps{commit, done}, want: TxnResult{Outcome: OK}},
		{name: "conflict", reads: two, writes: true, results: results{conditionFailed("")}, steps: steps{commit, retry}},
		{name: "unknown commit", reads: one, writes: true, results: results{timedOut(Unknown)}, steps: steps{commit, done}, want: TxnResult{Outcome: Unknown, Err: timedOut(Unknown).Err}},
		{name: "error after one read", reads: one, writes: true, funcErr: errOfFunction, steps: steps{done}, want: TxnResult{Outcome: Failed, FuncErr: errOfFunction}},
		{name: "error after consistent reads", reads: two, writes: true, funcErr: errOfFunction, results: results{succeeded(same, same)}, steps: steps{validate, done}, want: TxnResult{Outcome: Failed, FuncErr: errOfFunction}},
		{name: "error after inconsistent reads", reads: two, funcErr: errOfFunction, results: results{succeeded(same, absent)}, steps: steps{validate, retry}},
		{name: "error wins over a condition", requires: true, funcErr: errOfFunction, results: results{succeeded(same)}, steps: steps{validate, done}, want: TxnResult{Outcome: Failed, FuncErr: errOfFunction}},
		{name: "read-only condition fails", requires: true, results: results{succeeded(same)}, steps: steps{validate, done}, want: TxnResult{Outcome: Failed, FailedCondition: &guard}},
		{name: "condition fails", reads: one, writes: true, requires: true, results: results{conditionFailed(""), succeeded(same, same)}, steps: steps{commit, validate, done}, want: TxnResult{Outcome: Failed, FailedCondition: &guard}},
		{name: "conflict wins over a condition", reads: one, writes: true, requires: true, results: results{conditionFailed(""), succeeded(newer, same)}, steps: steps{commit, validate, retry}},
		{name: "condition holds again", reads: one, writes: true, requires: true, results: results{conditionFailed(""), succeeded(same, absent)}, steps: steps{commit, validate, retry}},
		{name: "impossible write", writes: true, results: results{conditionFailed("overflow")}, steps: steps{commit, done}, want: TxnResult{Outcome: Failed, Err: txnError(ReasonInvalid, "overflow")}},
		{name: "impossible write, same read", reads: one, writes: true, results: results{conditionFailed("overflow"), succeeded(same)}, steps: steps{commit, validate, done}, want: TxnResult{Outcome: Failed, Err: txnError(ReasonInvalid, "overflow")}},
		{name: "impossible write, newer read", reads: one, writes: true, results: results{conditionFailed("overflow"), succeeded(newer)}, steps: steps{commit, validate, retry}},
	} {
		t.Run(c.name, func(t *testing.T) {
			run := beginAndRead(t, NewTxnRun(TxnSpec{}), c.reads...)
			if c.writes {
				run.Tx().Put(keyA, []byte("v"), 0)
			}
			if c.requires {
				require.NoError(t, run.Tx().Require(guard))
			}
			got := steps{run.Finish(c.funcErr).Action}
			for _, result := range c.results {
				got = append(got, run.Completed(txnStart, result).Action)
			}
			require.Equal(t, c.steps, got)
			c.want.Attempts = 1
			require.Equal(t, c.want, run.Result())
		})
	}
}

// CORE-27: a retry starts with an empty Tx, and commits on the condition of its own reads.
func TestTxnRunReadsAgainAfterAConflict(t *testing.T) {
	run := beginAndRead(t, NewTxnRun(TxnSpec{}), keyA)
	run.Tx().Put(keyB, nil, 0)
	run.Finish(nil)
	step := run.Completed(txnStart, conditionFailed(""))
	require.Equal(t, TxnBackOff, step.Action)
	require.Equal(t, TxnExecute, run.Begin(step.Until).Action)
	step, err := run.Read(keyA)
	require.NoError(t, err)
	require.Equal(t, TxnRead, step.Action)
	run.Completed(txnStart, succeeded(there("new", 2)))
	run.Tx().Put(keyA, keyC, 0)
	require.Equal(t, []Item{{Kind: CASVersion, Key: keyA, Value: keyC, ExpectVersion: 2}}, run.Finish(nil).Op.Items)
	run.Completed(txnStart, succeeded())
	require.Equal(t, TxnResult{Outcome: OK, Attempts: 2}, run.Result())
}

func TestTxnRunFetchesOnlyWhatItDoesNotKnow(t *testing.T) {
	run := beginAndRead(t, NewTxnRun(TxnSpec{}), keyA)
	run.Tx().Put(keyB, nil, time.Minute)
	step, err := run.Read(keyA, keyB)
	require.NoError(t, err)
	require.Equal(t, TxnResume, step.Action)
	require.Equal(t, TxnResume, run.ReadTTL(keyB).Action)
	step, _ = run.Read(keyA, keyC, keyB)
	require.Equal(t, Op{Kind: MultiGet, Items: []Item{{Kind: Get, Key: keyC}}}, step.Op)
	run.Completed(txnStart, succeeded(absent))

	require.Equal(t, Op{Kind: Get, Key: keyA, ReadTTL: true}, run.ReadTTL(keyA).Op)
	run.Completed(txnStart, succeeded(&ItemResult{Found: true, Version: 1, TTL: time.Second}))
	ttl, known := run.Tx().TTL(keyA)
	require.True(t, known)
	require.Equal(t, time.Second, ttl)

	run.Tx().Increment(keyC, 1)
	step, err = run.Read(keyC)
	require.ErrorContains(t, err, "after an increment")
	require.Equal(t, TxnResume, step.Action)
}

// CORE-27: a failed read prevents the commit, even if the function ignores the error.
func TestTxnRunFailsAfterAFailedRead(t *testing.T) {
	for _, funcErr := range []error{nil, errOfFunction} {
		run := beginAndRead(t, NewTxnRun(TxnSpec{}), keyA, keyB)
		_, _ = run.Read(keyC)
		failure := timedOut(Failed)
		require.Equal(t, TxnResume, run.Completed(txnStart, failure).Action)
		run.Tx().Put(keyA, nil, 0)
		require.Equal(t, TxnDone, run.Finish(funcErr).Action)
		want := TxnResult{Outcome: Failed, FuncErr: funcErr, Attempts: 1}
		if funcErr == nil {
			want.Err = failure.Err
		}
		require.Equal(t, want, run.Result())
	}
}

// conflict lets the next attempt of run conflict, and returns the resulting step.
func conflict(t *testing.T, run *TxnRun) TxnStep {
	t.Helper()
	beginAndRead(t, run, keyA).Tx().Delete(keyA)
	require.Equal(t, run.deadline, run.Finish(nil).Op.Deadline)
	return run.Completed(txnStart, conditionFailed(""))
}

func TestTxnRunBackoffIsBoundedAndDeterministic(t *testing.T) {
	backoffs := func(seed uint64) (all []time.Duration) {
		run := NewTxnRun(TxnSpec{Seed: seed})
		for range 30 {
			all = append(all, conflict(t, run).Until.Sub(txnStart))
		}
		return all
	}
	longest := time.Duration(0)
	for i, d := range backoffs(1) {
		require.GreaterOrEqual(t, d, time.Duration(0))
		require.Less(t, d, min(minConflictBackoff<<i, maxConflictBackoff))
		longest = max(longest, d)
	}
	require.Greater(t, longest, maxConflictBackoff/2)
	require.Equal(t, backoffs(1), backoffs(1))
	require.NotEqual(t, backoffs(1), backoffs(2))
}

func TestTxnRunEndsAtItsDeadlineOrWhenCanceled(t *testing.T) {
	run := NewTxnRun(TxnSpec{Deadline: txnStart + 1})
	step := conflict(t, run)
	require.Equal(t, txnStart+1, step.Until)
	require.Equal(t, TxnDone, run.Begin(step.Until).Action)
	require.Equal(t, Failed, run.Result().Outcome)
	require.Equal(t, ReasonDeadline, run.Result().Err.Reason)

	run = NewTxnRun(TxnSpec{})
	conflict(t, run)
	require.Equal(t, TxnDone, run.Cancel().Action)
	require.Equal(t, Failed, run.Result().Outcome)
	require.Equal(t, ReasonCanceled, run.Result().Err.Reason)
	require.Panics(t, func() { run.Begin(txnStart) }, "the transaction has ended")
}
