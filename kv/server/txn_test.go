package server

import (
	"context"
	"fmt"
	"strconv"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/kv/client"
)

// Transfers between accounts in several partitions are applied once each, and every read of all
// accounts has the same sum, while a node is killed and comes back.
func TestTransfersKeepTheSum(t *testing.T) { inVirtualTime(t, testTransfersKeepTheSum) }

func testTransfersKeepTheSum(t *testing.T) {
	c := startCluster(t, 3, withPartitions(8))
	reader := c.patientClient()
	const accounts, clients, times, each = 6, 3, 12, 100
	account := func(i int) []byte { return fmt.Appendf(nil, "account%d", i%accounts) }
	var puts, gets []client.Item
	for i := range accounts {
		puts = append(puts, client.Item{Kind: client.KindPut, Key: account(i), Value: fmt.Append(nil, each)})
		gets = append(gets, client.Item{Kind: client.KindGet, Key: account(i)})
	}
	_, err := reader.TxnOnce(t.Context(), puts)
	require.NoError(t, err)

	transfer := func(cl *client.Client, from, to []byte, amount int) error {
		return cl.Txn(t.Context(), func(tx *client.Tx) error {
			values, err := tx.MultiGet([][]byte{from, to})
			if err != nil {
				return err
			}
			one, _ := strconv.Atoi(string(values[0]))
			two, _ := strconv.Atoi(string(values[1]))
			tx.Put(from, fmt.Append(nil, one-amount))
			tx.Put(to, fmt.Append(nil, two+amount))
			tx.Increment([]byte("transfers"), 1)
			return nil
		})
	}
	ctx, done := context.WithCancel(t.Context())
	var writers, readers sync.WaitGroup
	for i := range clients {
		cl := c.connect()
		writers.Go(func() {
			for n := range times {
				if err := transfer(cl, account(i+n), account(i+n+1+n%3), n); err != nil {
					t.Error(err)
				}
			}
		})
	}
	readers.Go(func() {
		for last := false; !last; {
			last = ctx.Err() != nil
			res, err := reader.Batch(t.Context(), gets)
			if err != nil {
				t.Error(err)
				return
			}
			sum := 0
			for _, it := range res.Items {
				n, _ := strconv.Atoi(string(it.Value))
				sum += n
			}
			if sum != accounts*each {
				t.Errorf("the sum is %d", sum)
			}
		}
	})
	c.kill(2)
	c.start(2, false)
	writers.Wait()
	done()
	readers.Wait()
	res, err := reader.Get(t.Context(), []byte("transfers"))
	require.NoError(t, err)
	require.Equal(t, strconv.Itoa(clients*times), string(res.Value))
}

// The guard of a lock works in a transaction with keys of other partitions.
func TestGuardedTransaction(t *testing.T) { inVirtualTime(t, testGuardedTransaction) }

func testGuardedTransaction(t *testing.T) {
	cl := startCluster(t, 1, withPartitions(8)).patientClient()
	l, err := cl.Lock(t.Context(), "job", client.LockOptions{TTL: hang})
	require.NoError(t, err)
	work := func(value string) error {
		return cl.Txn(t.Context(), func(tx *client.Tx) error {
			for i := range 4 {
				tx.Put(fmt.Append(nil, "result", i), []byte(value))
			}
			return tx.Require(l.Guard())
		})
	}
	require.NoError(t, work("held"))
	require.NoError(t, l.Unlock(t.Context()))
	require.ErrorIs(t, work("lost"), client.ErrConditionFailed)
	res, err := cl.Get(t.Context(), []byte("result3"))
	require.NoError(t, err)
	require.Equal(t, "held", string(res.Value))
}
