package stores

import (
	"context"
	"strconv"
	"time"

	"github.com/holdfastdb/holdfast/benchmarks/measure"
	"github.com/holdfastdb/holdfast/kv/client"
)

var _ measure.AppClient = holdfastClient{}

// List implements measure.AppClient.
func (c holdfastClient) List(ctx context.Context, prefix string) (int, error) {
	res, err := c.Client.List(ctx, client.ListSpec{Prefix: []byte(prefix)})
	return len(res.Pairs), err
}

// Scan implements measure.AppClient.
func (c holdfastClient) Scan(ctx context.Context, prefix string) (int, error) {
	n := 0
	for _, err := range c.Client.Scan(ctx, []byte(prefix)) {
		if err != nil {
			return 0, err
		}
		n++
	}
	return n, nil
}

// Transfer implements measure.AppClient.
func (c holdfastClient) Transfer(ctx context.Context, from, to string) error {
	keys := [][]byte{[]byte(from), []byte(to)}
	return c.Txn(ctx, func(tx *client.Tx) error {
		balances, err := tx.MultiGet(keys)
		if err != nil {
			return err
		}
		tx.Put(keys[0], []byte(add(string(balances[0]), -1)))
		tx.Put(keys[1], []byte(add(string(balances[1]), 1)))
		return nil
	})
}

// add changes a balance. An account that does not exist has the balance 0.
func add(balance string, amount int) string {
	n, _ := strconv.Atoi(balance)
	return strconv.Itoa(n + amount)
}

// PutWithTTL implements measure.AppClient.
func (c holdfastClient) PutWithTTL(ctx context.Context, key string, ttl time.Duration) error {
	_, err := c.Client.PutWithTTL(ctx, []byte(key), []byte("x"), ttl)
	return err
}

// Contender implements measure.AppClient.
func (c holdfastClient) Contender(context.Context) (measure.Contender, error) {
	return func(ctx context.Context, name string) error {
		l, err := c.Lock(ctx, name, client.LockOptions{})
		if err != nil {
			return err
		}
		return l.Unlock(ctx)
	}, nil
}
