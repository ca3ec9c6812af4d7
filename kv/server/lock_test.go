package server

import (
	"context"
	"fmt"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/kv/client"
	"github.com/holdfastdb/holdfast/kv/client/core"
	"github.com/holdfastdb/holdfast/kv/secure"
)

// One client at a time holds a lock, their tokens ascend, and Guard refuses writes of a former
// holder. Method: clients that add to a value under the lock, in each kind of cluster.
func TestLocksExclude(t *testing.T) {
	t.Parallel()
	for name, tune := range map[string]func(*Config){
		"unsharded": func(*Config) {}, "partitions": func(cfg *Config) { cfg.Partitions = 8 },
		"key tags": func(cfg *Config) { cfg.Partitions, cfg.KeyTags = 8, true },
	} {
		runInVirtualTime(t, name, func(t *testing.T) {
			c := startCluster(t, 3, tune)
			c.awaitLevel()
			const clients, times = 3, 4
			var all sync.WaitGroup
			var last uint64 // only the holder uses it
			work := func(cl *client.Client) error {
				l, err := cl.Lock(t.Context(), "job", client.LockOptions{Value: []byte("worker")})
				if err != nil {
					return err
				}
				if l.Token() <= last {
					return fmt.Errorf("token %d after %d", l.Token(), last)
				}
				last = l.Token()
				if value, token, err := cl.Holder(t.Context(), "job"); err != nil || string(value) != "worker" || token != last {
					return fmt.Errorf("the holder is %q with token %d, not %d: %v", value, token, last, err)
				}
				res, err := cl.Batch(t.Context(), []client.Item{l.Guard()})
				if err != nil || res.ConditionFailed {
					return fmt.Errorf("the lock is not held: %v", err)
				}
				if err := l.Unlock(t.Context()); err != nil {
					return err
				}
				if res, err := cl.Batch(t.Context(), []client.Item{l.Guard()}); err != nil || !res.ConditionFailed {
					return fmt.Errorf("the lock is still held: %v", err)
				}
				return nil
			}
			for range clients {
				cl := c.connect()
				all.Go(func() {
					for range times {
						if err := work(cl); err != nil {
							t.Error(err)
						}
					}
				})
			}
			all.Wait()
		})
	}
}

// A lock passes on when its holder dies, a client may give up waiting, and a key whose lease does
// not exist, as after a restore, blocks nobody forever.
func TestLocksOfTheDeadPassOn(t *testing.T) { inVirtualTime(t, testLocksOfTheDeadPassOn) }

func testLocksOfTheDeadPassOn(t *testing.T) {
	c := startCluster(t, 1, nil)
	dead, alive := c.connect(), c.connect()
	o := client.LockOptions{TTL: time.Second}
	_, err := alive.Put(t.Context(), []byte("lock/{job}/restored"), []byte("8000000000000001 "))
	require.NoError(t, err)
	lock := func(cl *client.Client) *client.Lock {
		l, err := cl.Lock(t.Context(), "job", o)
		require.NoError(t, err)
		return l
	}
	first := lock(dead)
	ctx, cancel := context.WithTimeout(t.Context(), 100*time.Millisecond)
	defer cancel()
	_, err = alive.Lock(ctx, "job", o)
	require.ErrorIs(t, err, context.DeadlineExceeded)
	require.NoError(t, dead.Close())
	<-first.Lost()
	require.Greater(t, lock(alive).Token(), first.Token())
}

// queued waits until a lock's queue has n keys, and returns the newest one.
func queued(t *testing.T, cl *client.Client, name string, n int) (newest client.Pair) {
	eventually(t, func() bool {
		count := 0
		newest = client.Pair{}
		for p, err := range cl.Scan(t.Context(), core.QueueOf(name)) {
			require.NoError(t, err)
			count++
			if p.Version > newest.Version {
				newest = p
			}
		}
		return count == n
	})
	return newest
}

// lockLater waits for a lock in the background. The channel has nil if that fails.
func lockLater(t *testing.T, cl *client.Client, name string, o client.LockOptions) <-chan *client.Lock {
	got := make(chan *client.Lock, 1)
	go func() {
		l, err := cl.Lock(t.Context(), name, o)
		if err != nil {
			t.Error(err)
		}
		got <- l
	}()
	return got
}

// A holder finds out when its key is removed in any way, and a waiter joins the queue again.
// Method: a TTL so long that only the watch can tell, and a user whose grant covers nothing but the
// locks.
func TestRemovedLockKeysAreNoticed(t *testing.T) {
	t.Parallel()
	ctx, o := t.Context(), client.LockOptions{TTL: 100 * hang}
	g := newGuarded(t, 3)
	cl := g.dial(g.keys.of(secure.User, "app"), "")
	for how, remove := range map[string]func(client.Pair) client.Op{
		"deleted":     func(p client.Pair) client.Op { return client.Op{Kind: client.KindErase, Key: p.Key} },
		"overwritten": func(p client.Pair) client.Op { return client.Op{Kind: client.KindPut, Key: p.Key, Value: p.Value} },
		"revoked": func(p client.Pair) client.Op {
			lease, _ := strconv.ParseUint(string(p.Value[:16]), 16, 64)
			return client.Op{Kind: client.KindEndLease, Key: p.Key, Lease: lease}
		},
	} {
		t.Run(how, func(t *testing.T) {
			name := "a/" + how
			holder, err := cl.Lock(ctx, name, o)
			require.NoError(t, err)
			holderKey := queued(t, cl, name, 1)
			retried, o := make(chan error, 1), o
			o.OnRetry = func(err error) { retried <- err }
			next := lockLater(t, cl, name, o)
			require.NoError(t, errOf(cl.Do(ctx, remove(queued(t, cl, name, 2)))))
			require.ErrorIs(t, <-retried, client.ErrLockKeyLost)
			require.NoError(t, holder.Err())

			require.NoError(t, errOf(cl.Do(ctx, remove(holderKey))))
			<-holder.Lost()
			require.ErrorIs(t, holder.Err(), client.ErrLockKeyLost)
			require.NoError(t, holder.Unlock(ctx))
			successor := <-next
			require.NotNil(t, successor)
			require.Greater(t, successor.Token(), holder.Token())
		})
	}
}

func TestTryLockDoesNotWait(t *testing.T) { inVirtualTime(t, testTryLockDoesNotWait) }

func testTryLockDoesNotWait(t *testing.T) {
	c := startCluster(t, 1, nil)
	ctx, cl, o := t.Context(), c.connect(), client.LockOptions{TTL: hang}
	require.NoError(t, errOf(cl.Put(ctx, []byte("lock/{job}/restored"), []byte("8000000000000001 "))))
	require.NoError(t, errOf(cl.TryLock(ctx, "job}/other", o)))
	held, err := cl.TryLock(ctx, "job", o)
	require.NoError(t, err, "neither a key without a lease nor a lock with a longer name is a holder")
	_, token, err := cl.Holder(ctx, "job")
	require.NoError(t, err)
	require.Equal(t, held.Token(), token)
	require.ErrorIs(t, errOf(cl.TryLock(ctx, "job", o)), client.ErrLocked)
	require.NoError(t, held.Unlock(ctx))
	require.NoError(t, held.Err())
	require.NoError(t, errOf(cl.TryLock(ctx, "job", o)), "the failed attempt has left the queue")
	require.ErrorIs(t, errOf(cl.TryLock(ctx, "", o)), client.ErrInvalid)
}

// A waiter whose lease ends during an outage gets the lock afterwards.
func TestWaitersOutliveAnOutage(t *testing.T) { inVirtualTime(t, testWaitersOutliveAnOutage) }

func testWaitersOutliveAnOutage(t *testing.T) {
	c := startCluster(t, 1, nil)
	cl := c.connect()
	holder, err := cl.Lock(t.Context(), "job", client.LockOptions{TTL: hang})
	require.NoError(t, err)
	var down atomic.Bool
	expired := make(chan struct{})
	once := sync.OnceFunc(func() { close(expired) })
	next := lockLater(t, cl, "job", client.LockOptions{TTL: time.Second, OnRetry: func(error) {
		if down.Load() {
			once()
		}
	}})
	queued(t, cl, "job", 2)
	down.Store(true)
	c.kill(1)
	<-expired
	c.start(1, false)
	require.NoError(t, holder.Unlock(t.Context()))
	require.NotNil(t, <-next)
}
