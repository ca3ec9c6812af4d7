package redisclients

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/bsm/redislock"
	"github.com/go-redis/redis_rate/v10"
	"github.com/go-redsync/redsync/v4"
	"github.com/go-redsync/redsync/v4/redis/goredis/v9"
	"github.com/redis/go-redis/v9"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// lockTTL is longer than any test, so that no lock expires because the machine is busy.
const lockTTL = 24 * time.Hour

// RCLI-5, RCLI-6: the lock and rate limiter libraries for Go work.
func TestGoLibrariesWork(t *testing.T) {
	t.Parallel()
	addresses := threeNodes(t)
	for name, test := range map[string]func(*testing.T, []*redis.Client){
		"redsync": testRedsync, "redislock": testRedislock, "redis_rate": testRedisRate,
	} {
		t.Run(name, func(t *testing.T) {
			var clients []*redis.Client
			for i := range 50 {
				clients = append(clients, newClient(t, addresses[i%len(addresses)]))
			}
			test(t, clients)
		})
	}
}

// requireExclusion lets each client increment a counter several times under a lock, with GET and
// SET. No two clients may hold the lock at the same time, and no increment may be lost.
func requireExclusion(t *testing.T, clients []*redis.Client, lock func(*redis.Client) (unlock func() error, err error)) {
	const times = 5
	ctx, counter := t.Context(), t.Name()
	require.NoError(t, clients[0].Set(ctx, counter, 0, 0).Err())
	var holders atomic.Int32
	var all sync.WaitGroup
	for _, c := range clients {
		all.Go(func() {
			for range times {
				unlock, err := lock(c)
				if !assert.NoError(t, err) {
					return
				}
				assert.EqualValues(t, 1, holders.Add(1), "clients that hold the lock")
				n, err := c.Get(ctx, counter).Int()
				assert.NoError(t, errors.Join(err, c.Set(ctx, counter, n+1, 0).Err()))
				holders.Add(-1)
				assert.NoError(t, unlock())
			}
		})
	}
	all.Wait()
	n, err := clients[0].Get(ctx, counter).Int()
	require.NoError(t, err)
	require.Equal(t, len(clients)*times, n)
}

func newMutex(c *redis.Client, name string, options ...redsync.Option) *redsync.Mutex {
	return redsync.New(goredis.NewPool(c)).NewMutex(name, append([]redsync.Option{redsync.WithExpiry(lockTTL)}, options...)...)
}

func testRedsync(t *testing.T, clients []*redis.Client) {
	ctx := t.Context()
	holder, other := newMutex(clients[0], "mutex"), newMutex(clients[1], "mutex")
	require.NoError(t, holder.Lock())
	require.ErrorAs(t, other.TryLock(), new(*redsync.ErrTaken))
	_, err := other.Extend()
	require.ErrorAs(t, err, new(*redsync.ErrTaken))
	_, err = other.Unlock()
	require.ErrorAs(t, err, new(*redsync.ErrTaken))

	// The holder may continue through another node.
	holder = newMutex(clients[2], "mutex", redsync.WithValue(holder.Value()), redsync.WithExpiry(2*lockTTL))
	extended, err := holder.Extend()
	require.NoError(t, err)
	require.True(t, extended)
	require.Greater(t, clients[1].PTTL(ctx, "mutex").Val(), lockTTL+time.Hour)
	released, err := holder.Unlock()
	require.NoError(t, err)
	require.True(t, released)
	_, err = holder.Unlock()
	require.ErrorIs(t, err, redsync.ErrLockAlreadyExpired)

	requireExclusion(t, clients[:6], func(c *redis.Client) (func() error, error) {
		m := newMutex(c, "mutex", redsync.WithTries(int(hang/retryDelay)), redsync.WithRetryDelay(retryDelay))
		return func() error {
			_, err := m.Unlock()
			return err
		}, m.Lock()
	})
}

// retryDelay is the time between two attempts to acquire a lock.
const retryDelay = 20 * time.Millisecond

func testRedislock(t *testing.T, clients []*redis.Client) {
	ctx := t.Context()
	waiting := &redislock.Options{RetryStrategy: redislock.LinearBackoff(retryDelay)}
	obtain := func(c *redis.Client, keys ...string) (*redislock.Lock, error) {
		ctx, cancel := context.WithTimeout(ctx, hang)
		defer cancel()
		return redislock.ObtainMulti(ctx, c, keys, lockTTL, waiting)
	}
	lock, err := redislock.Obtain(ctx, clients[0], "lock", lockTTL, &redislock.Options{Metadata: "first"})
	require.NoError(t, err)
	_, err = redislock.ObtainMulti(ctx, clients[1], []string{"free", "lock"}, lockTTL, nil)
	require.ErrorIs(t, err, redislock.ErrNotObtained)
	require.ErrorIs(t, clients[2].Get(ctx, "free").Err(), redis.Nil, "a failed attempt locks none of its keys")
	require.NoError(t, lock.Refresh(ctx, 2*lockTTL, nil))
	ttl, err := lock.TTL(ctx)
	require.NoError(t, err)
	require.InDelta(t, 2*lockTTL, ttl, float64(time.Hour))
	require.NoError(t, lock.Release(ctx))
	require.ErrorIs(t, lock.Release(ctx), redislock.ErrLockNotHeld)

	// A lock that has expired goes to the next client, and its former holder cannot disturb that
	// one.
	expired, err := obtain(clients[0], "lock")
	require.NoError(t, err)
	require.NoError(t, expired.Refresh(ctx, 50*time.Millisecond, nil))
	lock, err = obtain(clients[1], "lock")
	require.NoError(t, err)
	require.ErrorIs(t, expired.Refresh(ctx, lockTTL, nil), redislock.ErrNotObtained)
	require.ErrorIs(t, expired.Release(ctx), redislock.ErrLockNotHeld)
	require.NoError(t, lock.Release(ctx))

	requireExclusion(t, clients[:6], func(c *redis.Client) (func() error, error) {
		lock, err := obtain(c, "lock", "second lock", "third lock")
		return func() error { return lock.Release(ctx) }, err
	})
}

func testRedisRate(t *testing.T, clients []*redis.Client) {
	const burst, attempts = 120, 4
	// The limit replenishes one request a day, so none during the test.
	ctx, limit := t.Context(), redis_rate.Limit{Rate: 1, Period: 24 * time.Hour, Burst: burst}
	var admitted atomic.Int32
	var all sync.WaitGroup
	for _, c := range clients {
		all.Go(func() {
			for range attempts {
				if r, err := redis_rate.NewLimiter(c).Allow(ctx, "project", limit); assert.NoError(t, err) {
					admitted.Add(int32(r.Allowed))
				}
			}
		})
	}
	all.Wait()
	require.EqualValues(t, burst, admitted.Load())

	limiter := redis_rate.NewLimiter(clients[0])
	r, err := limiter.Allow(ctx, "project", limit)
	require.NoError(t, err)
	require.Zero(t, r.Allowed)
	require.InDelta(t, limit.Period, r.RetryAfter, float64(time.Hour))
	require.NoError(t, limiter.Reset(ctx, "project"))
	r, err = limiter.AllowN(ctx, "project", limit, 20)
	require.NoError(t, err)
	require.Equal(t, 20, r.Allowed)
	r, err = limiter.AllowAtMost(ctx, "project", limit, 2*burst)
	require.NoError(t, err)
	require.Equal(t, burst-20, r.Allowed)
}
