package redisclients

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"
	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/kv/server"
	"github.com/holdfastdb/holdfast/kv/server/servertest"
)

// hang is the time after which a wait is abandoned. It only ends tests that hang.
const hang = 5 * time.Minute

// serve returns the address of a new cluster with one node, which does not give up early, however
// busy the machine is.
func serve(t *testing.T) string {
	c := servertest.Start(t, 1, func(cfg *server.Config) {
		cfg.Partitions, cfg.Replicas, cfg.RedisAddress, cfg.RedisTimeout = 4, 1, "127.0.0.1:0", hang
	})
	return c.Running[1].RedisAddr()
}

// connect returns a client of a new cluster.
func connect(t *testing.T) *redis.Client { return newClient(t, serve(t)) }

// RCLI-1: commands of all kinds get the replies that go-redis expects.
func TestGoRedisWorks(t *testing.T) {
	c, ctx := connect(t), t.Context()
	require.NoError(t, c.Set(ctx, "user1", "john", time.Hour).Err())
	name, err := c.Get(ctx, "user1").Result()
	require.NoError(t, err)
	require.Equal(t, "john", name)
	require.ErrorIs(t, c.Get(ctx, "none").Err(), redis.Nil)
	first, err := c.SetNX(ctx, "user1", "jane", time.Hour).Result()
	require.NoError(t, err)
	require.False(t, first)
	require.ErrorContains(t, c.LPush(ctx, "jobs", 1).Err(), "unknown command")

	many, err := c.Pipelined(ctx, func(p redis.Pipeliner) error {
		for i := range 100 {
			p.Set(ctx, fmt.Sprint("key", i), i, 0)
			p.Incr(ctx, fmt.Sprint("key", i))
		}
		return nil
	})
	require.NoError(t, err)
	require.EqualValues(t, 100, many[199].(*redis.IntCmd).Val())
	found := 0
	for range c.Scan(ctx, 0, "key*", 10).Iterator().Vals(ctx) {
		found++
	}
	require.Equal(t, 100, found)
}

// A transaction with WATCH repeats what another one has disturbed, so that no change is lost.
func TestGoRedisTransactionsAddUp(t *testing.T) {
	c := connect(t)
	const clients, times = 4, 10
	add := func(ctx context.Context) error {
		return c.Watch(ctx, func(tx *redis.Tx) error {
			n, err := tx.Get(ctx, "sum").Int()
			if err != nil && !errors.Is(err, redis.Nil) {
				return err
			}
			_, err = tx.TxPipelined(ctx, func(p redis.Pipeliner) error {
				p.Set(ctx, "sum", n+1, 0)
				p.Incr(ctx, "count")
				return nil
			})
			return err
		}, "sum")
	}
	var all sync.WaitGroup
	for range clients {
		all.Go(func() {
			for done := 0; done < times; {
				switch err := add(t.Context()); {
				case err == nil:
					done++
				case !errors.Is(err, redis.TxFailedErr):
					t.Error(err)
					return
				}
			}
		})
	}
	all.Wait()
	sums, err := c.MGet(t.Context(), "sum", "count").Result()
	require.NoError(t, err)
	require.Equal(t, []any{fmt.Sprint(clients * times), fmt.Sprint(clients * times)}, sums)
}
