package client

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"
)

// number is the number under a key of a transaction, 0 if it is absent.
func number(tx *Tx, key []byte) int {
	value, err := tx.Get(key)
	if err != nil {
		return 0
	}
	n, _ := strconv.Atoi(string(value))
	return n
}

// Transfers between accounts in several partitions neither lose nor make money, and no transaction
// that only reads sees half of one.
func TestTransfersKeepTheSum(t *testing.T) {
	f := newFakeShards(t, 3, 3)
	var accounts [][]byte
	for p := 1; p <= 3; p++ {
		accounts = append(accounts, f.keyIn(p))
	}
	_, err := open(t, Config{}, f.nodes[0]).TxnOnce(patient(t), []Item{{Kind: KindPut, Key: accounts[0], Value: []byte("100")}, {Kind: KindDelete, Key: accounts[1]}})
	require.NoError(t, err)
	var wg sync.WaitGroup
	for i := range 3 {
		c := open(t, Config{}, f.nodes[i])
		wg.Go(func() {
			for n := range 20 {
				from, to := accounts[(i+n)%3], accounts[(i+n+1+n%2)%3]
				require.NoError(t, c.Txn(patient(t), func(tx *Tx) error {
					amount := number(tx, from) / 2
					tx.Put(from, fmt.Append(nil, number(tx, from)-amount))
					tx.Put(to, fmt.Append(nil, number(tx, to)+amount))
					return nil
				}))
				sum := 0
				require.NoError(t, c.Txn(patient(t), func(tx *Tx) error {
					sum = 0
					for _, account := range accounts {
						sum += number(tx, account)
					}
					return nil
				}))
				require.Equal(t, 100, sum)
			}
		})
	}
	wg.Wait()
	require.Empty(t, f.misplaced)
}

// CLNT-8: an attempt with inconsistent reads is retried, and its writes and its error are
// discarded.
func TestContradictingReadsDoNotCount(t *testing.T) {
	for _, writes := range []bool{false, true} {
		f := newFakeShards(t, 3, 3)
		c := open(t, Config{}, f.nodes[0])
		one, two := f.keyIn(1), f.keyIn(2)
		runs, reason := 0, errors.New("they differ")
		err := c.Txn(patient(t), func(tx *Tx) error {
			runs++
			first := number(tx, one)
			if runs == 1 {
				_, err := c.Batch(patient(t), []Item{{Kind: KindPut, Key: one, Value: []byte("5")}, {Kind: KindPut, Key: two, Value: []byte("5")}})
				require.NoError(t, err)
			}
			second := number(tx, two)
			switch {
			case writes:
				tx.Put([]byte("sum"), fmt.Append(nil, first+second))
			case first != second:
				return reason
			}
			return nil
		})
		require.NoError(t, err)
		require.Equal(t, 2, runs)
		if writes {
			res, err := c.Get(patient(t), []byte("sum"))
			require.NoError(t, err)
			require.Equal(t, "10", string(res.Value))
		}
	}
}

// A transaction that ends with an error of its function, or only reads, writes nothing.
func TestTransactionWithoutEffectWritesNothing(t *testing.T) {
	f := newFakeShards(t, 3, 3)
	c := open(t, Config{}, f.nodes[0])
	reason := errors.New("not today")
	for _, own := range []error{nil, reason} {
		err := c.Txn(patient(t), func(tx *Tx) error {
			if own != nil {
				tx.Put(f.keyIn(1), []byte("v"))
			}
			values, err := tx.MultiGet([][]byte{f.keyIn(1), f.keyIn(2), f.keyIn(3)})
			require.NoError(t, err)
			require.Equal(t, own != nil, values[0] != nil, "it sees its own write")
			return own
		})
		require.Equal(t, own, err)
	}
	require.Empty(t, f.writes)
}

// After an unknown outcome the function does not run again.
func TestUnknownOutcomeEndsATransaction(t *testing.T) {
	f := newFakeShards(t, 3, 3)
	f.silent = 2
	c := open(t, Config{}, f.nodes[0])
	ctx, cancel := context.WithCancel(patient(t))
	go func() {
		<-f.writes
		cancel()
	}()
	runs := 0
	err := c.Txn(ctx, func(tx *Tx) error {
		runs++
		tx.Put(f.keyIn(2), nil)
		tx.Put(f.keyIn(3), nil)
		return nil
	})
	require.ErrorIs(t, err, ErrOutcomeUnknown)
	require.ErrorIs(t, err, context.Canceled)
	require.Equal(t, 1, runs)
}

// Each way in which a transaction can fail has its error, and none has an effect.
func TestErrorsOfTransactions(t *testing.T) {
	f := newFakeShards(t, 3, 3)
	c := open(t, Config{}, f.nodes[0])
	one, two := f.keyIn(1), f.keyIn(2)
	res, err := c.Put(patient(t), one, []byte("text"))
	require.NoError(t, err)
	run := func(do func(tx *Tx) error) error {
		return c.Txn(patient(t), func(tx *Tx) error {
			tx.Put(two, []byte("v"))
			return do(tx)
		})
	}
	require.ErrorIs(t, run(func(tx *Tx) error {
		return tx.Require(Item{Kind: KindRequireVersion, Key: one, ExpectVersion: res.Version + 1})
	}), ErrConditionFailed)
	err = run(func(tx *Tx) error { tx.Increment(one, 1); return nil })
	require.ErrorIs(t, err, ErrInvalid)
	require.ErrorContains(t, err, "not a number")
	require.ErrorIs(t, run(func(tx *Tx) error { tx.Put(nil, nil); return nil }), ErrInvalid)
	require.ErrorIs(t, run(func(tx *Tx) error { _, _ = tx.Get(nil); return nil }), ErrInvalid, "a failed read is not forgotten")
	require.ErrorContains(t, run(func(tx *Tx) error { return tx.Require(Item{Kind: KindPut, Key: one}) }), "not a condition")

	ctx, cancel := context.WithCancel(patient(t))
	err = c.Txn(ctx, func(tx *Tx) error { // someone else is always faster
		n := number(tx, one)
		_, err := c.Put(patient(t), one, fmt.Append(nil, n+1))
		require.NoError(t, err)
		tx.Put(two, []byte("v"))
		if n == 3 {
			cancel()
		}
		return nil
	})
	require.ErrorIs(t, err, context.Canceled)
	require.NotErrorIs(t, err, ErrOutcomeUnknown)

	res, err = c.Get(patient(t), two)
	require.NoError(t, err)
	require.False(t, res.Found)
	require.NoError(t, run(func(tx *Tx) error {
		return tx.Require(Item{Kind: KindRequireValue, Key: one, ExpectValue: []byte("4")})
	}))
}
