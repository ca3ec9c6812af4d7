package redisclients

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"
	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/checker"
	"github.com/holdfastdb/holdfast/internal/testport"
	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/grpcio/dial"
	"github.com/holdfastdb/holdfast/kv/server"
	"github.com/holdfastdb/holdfast/kv/server/servertest"
)

// trio is three nodes that can be cut off.
type trio struct {
	*servertest.Cluster
	// redis has the Redis port of each node. It stays open while the node is down, so that clients
	// wait instead of filling the history with failed writes.
	redis [3]*net.TCPListener
	// isolated is the node that reaches no other one, 0 for none.
	isolated atomic.Uint64
}

// newTrio starts nodes that give up on a command after timeout, or after their default if it is 0.
func newTrio(t *testing.T, timeout time.Duration) *trio {
	c := &trio{}
	for i := range c.redis {
		c.redis[i] = testport.Listen(t).(*net.TCPListener)
	}
	c.Cluster = servertest.Start(t, len(c.redis), func(cfg *server.Config) {
		id, members, port := cfg.Node, cfg.Members, c.redis[cfg.Node-1]
		cfg.Partitions, cfg.RedisAddress, cfg.RedisTimeout = 4, port.Addr().String(), timeout
		cfg.ElectionTimeout = 0 // The default is shorter, so that faults cause elections.
		cfg.Listen = func(network, address string) (net.Listener, error) {
			if address != port.Addr().String() {
				return net.Listen(network, address)
			}
			f, err := port.File()
			if err != nil {
				return nil, err
			}
			defer f.Close()
			return net.FileListener(f)
		}
		cfg.Dial = func(ctx context.Context, address string) (net.Conn, error) {
			conn, err := dial.TCP(ctx, address)
			if err != nil {
				return nil, err
			}
			return cuttable{conn, func() bool {
				alone := env.NodeID(c.isolated.Load())
				return (id == alone) != (address == members[alone])
			}}, nil
		}
	})
	return c
}

// cuttable is a connection that breaks when it is used across a partition.
type cuttable struct {
	net.Conn
	cut func() bool
}

func (c cuttable) Write(b []byte) (int, error) {
	if c.cut() {
		_ = c.Close()
	}
	return c.Conn.Write(b)
}

// outcome trusts UNAVAILABLE, so that a write that is applied after it is a violation.
func outcome(err error) error {
	if err != nil && strings.HasPrefix(err.Error(), "UNAVAILABLE ") {
		return checker.NotApplied(err)
	}
	return err
}

// operate records one random command on keys of a round, and reports whether it was answered.
func operate(h *checker.History, c *redis.Client, random *rand.Rand, round int64) bool {
	ctx, key, value := context.Background(), fmt.Sprint("k", round, "-", random.IntN(4)), fmt.Sprint(random.Uint64())
	var err error
	switch random.IntN(5) {
	case 0:
		put := h.Put(key, value)
		err = c.Set(ctx, key, value, redis.KeepTTL).Err()
		put.Done(outcome(err))
	case 1: // a transaction, mostly over two partitions
		other := fmt.Sprint("k", round, "-", random.IntN(4))
		first, second := h.Put(key, value), h.Put(other, value+"b")
		err = c.MSet(ctx, key, value, other, value+"b").Err()
		first.Done(outcome(err))
		second.Done(outcome(err))
	default:
		get := h.Get(key)
		if value, err = c.Get(ctx, key).Result(); errors.Is(err, redis.Nil) {
			get.Saw(nil, nil)
			return true
		}
		get.Saw(value, err)
	}
	return err == nil
}

// RCLI-3. Each node in turn is killed, and cut off with its clients; each fault lasts for a number
// of answers.
func TestGoRedisHistoriesAreLinearizable(t *testing.T) {
	c, h := newTrio(t, 0), checker.New(t)
	var answers, failures atomic.Int64
	var clients sync.WaitGroup
	ctx, stop := context.WithCancel(t.Context())
	defer clients.Wait()
	defer stop()
	for i := range 9 {
		clients.Go(func() {
			r := redis.NewClient(&redis.Options{Addr: c.redis[i%3].Addr().String(), MaxRetries: -1})
			defer r.Close()
			for random := rand.New(rand.NewPCG(1, uint64(i))); ctx.Err() == nil; time.Sleep(2 * time.Millisecond) {
				if operate(h, r, random, answers.Load()/1000) {
					answers.Add(1)
				} else {
					failures.Add(1)
				}
			}
		})
	}
	await := func(counter *atomic.Int64, more int64) {
		goal := counter.Load() + more
		require.Eventually(t, func() bool { return counter.Load() >= goal }, hang, time.Millisecond)
	}
	for _, node := range c.Running {
		require.Eventually(t, func() bool { // all partitions have begun on this node
			st, err := node.Status(ctx)
			return err == nil && len(st.Groups) == 5
		}, hang, 10*time.Millisecond)
	}
	for id := env.NodeID(1); id <= 3; id++ {
		await(&answers, 300)
		c.isolated.Store(uint64(id))
		await(&failures, 3)
		await(&answers, 300)
		c.isolated.Store(0)
		await(&answers, 300)
		c.Kill(id)
		await(&answers, 300)
		c.Start(id)
	}
	await(&answers, 300)
	t.Logf("%d answers, %d failures", answers.Load(), failures.Load())
}
