package server

import (
	"context"
	"fmt"
	"strconv"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/kv/client"
)

// A transaction that only reads ends, with a consistent result, although its keys change during
// each attempt. The function itself makes those changes, so no reservation could help it.
func TestAReaderFinishesWhileItsKeysKeepChanging(t *testing.T) {
	t.Parallel()
	c := startCluster(t, 1, withPartitions(4))
	c.awaitLevel()
	cl := c.patientClient()
	ctx, cancel := context.WithTimeout(t.Context(), hang)
	defer cancel()

	orders, total := 0, []byte("total")
	addOrder := func() {
		orders++
		_, err := cl.Batch(ctx, []client.Item{
			{Kind: client.KindPut, Key: fmt.Appendf(nil, "order/%03d", orders), Value: []byte(strconv.Itoa(orders))},
			{Kind: client.KindIncrement, Key: total, Delta: 1},
		})
		require.NoError(t, err)
	}
	addOrder()
	prefix := []byte("order/")
	for name, count := range map[string]func(*client.Tx) (string, error){
		"count": func(tx *client.Tx) (string, error) {
			res, err := tx.List(client.ListSpec{Prefix: prefix, CountOnly: true})
			return strconv.Itoa(res.Count), err
		},
		"get the last key of a list": func(tx *client.Tx) (string, error) {
			res, err := tx.List(client.ListSpec{Prefix: prefix, Reverse: true, Limit: 1, KeysOnly: true})
			require.NoError(t, err)
			value, err := tx.Get(res.Pairs[0].Key)
			return string(value), err
		},
		"get with a TTL": func(tx *client.Tx) (string, error) {
			require.NoError(t, tx.PrefetchWithTTL([][]byte{total, []byte("absent")}))
			value, err := tx.Get(total)
			return string(value), err
		},
	} {
		attempts, counted, stored := 0, "", []byte(nil)
		require.NoError(t, cl.Txn(ctx, func(tx *client.Tx) (err error) {
			attempts++
			require.LessOrEqual(t, attempts, 2, name)
			if counted, err = count(tx); err == nil {
				addOrder()
				stored, err = tx.Get(total)
			}
			return err
		}))
		require.Equal(t, strconv.Itoa(orders-1), counted, name)
		require.Equal(t, counted, string(stored), name)
	}
}
